/**
 * Encodes a live result as its difference from the previous one. This is a wire format (FN63).
 *
 * ```
 * ~[inserted, offset, copied, inserted, offset, copied, …]literals
 * ```
 *
 * Each triple takes `inserted` characters from the literals, and then `copied` characters from `offset` in the previous
 * text. The remaining literals come last. Lengths are in UTF-16 code units. No JSON text begins with `~`.
 */

/** The header with which the caller of a live stream announces that it reads patches. Its value is "1". */
export const header = "distri-patches"

export const isPatch = (text: string): boolean => text.startsWith("~")

export const apply = (previous: string, patch: string): string => {
  let literalAt = patch.indexOf("]") + 1
  const numbers: ReadonlyArray<number> = JSON.parse(patch.slice(1, literalAt))
  const parts: Array<string> = []
  for (let at = 0; at < numbers.length; at += 3) {
    parts.push(patch.slice(literalAt, (literalAt += numbers[at]!)))
    parts.push(previous.slice(numbers[at + 1], numbers[at + 1]! + numbers[at + 2]!))
  }
  parts.push(patch.slice(literalAt))
  // Unlike `+`, `join` creates a contiguous string, which does not keep `previous` alive.
  return parts.join("")
}

/** A shorter text is sent whole. */
const textMinLength = 256
/** A match begins with this many equal characters. */
const probeLength = 24
/** The searches may read the previous text this many times in total, which keeps `diff` linear. */
const scansMax = 16

/** Returns a patch that turns `previous` into `next`, or undefined if it would not save half. */
export const diff = (previous: string, next: string): string | undefined => {
  if (next.length < textMinLength) return undefined
  const numbers: Array<number> = []
  let literals = ""
  // `next` is encoded up to `done`, and the last copy has ended at `expected` in `previous`.
  let [done, expected] = [0, 0]
  let budget = scansMax * previous.length
  for (let at = 0, stride = probeLength; at + probeLength <= next.length && budget > 0;) {
    const probe = next.slice(at, at + probeLength)
    const ahead = previous.indexOf(probe, expected)
    const offset = ahead < 0 ? previous.indexOf(probe) : ahead
    budget -= ahead < 0 ? 2 * previous.length : ahead - expected
    if (offset < 0) {
      // A long insertion takes few probes. The next match extends backwards over what they have skipped.
      at += stride
      stride *= 2
      continue
    }
    const [start, end] = extend(previous, next, offset - at, at, done)
    numbers.push(start - done, start + offset - at, end - start)
    literals += next.slice(done, start)
    expected = end + offset - at
    at = done = end
    stride = probeLength
  }
  const suffix =
    next.length - extend(previous, next, previous.length - next.length, next.length, done)[0]
  literals += next.slice(done, next.length - suffix)
  if (suffix > 0) numbers.push(next.length - suffix - done, previous.length - suffix, suffix)
  const patch = `~[${numbers.join()}]${literals}`
  return 2 * patch.length <= next.length ? patch : undefined
}

/**
 * The longest range of `next` around `at`, from `from` on, that `previous` has `shift` characters further. It splits
 * no surrogate pair, because UTF-8 cannot carry half of one.
 */
const extend = (previous: string, next: string, shift: number, at: number, from: number) => {
  let [start, end] = [at, at]
  while (start > from && next.charCodeAt(start - 1) === previous.charCodeAt(start - 1 + shift))
    start -= 1
  const endMax = Math.min(next.length, previous.length - shift)
  while (end < endMax && next.charCodeAt(end) === previous.charCodeAt(end + shift)) end += 1
  if (isLowSurrogate(next.charCodeAt(start))) start += 1
  if (isLowSurrogate(next.charCodeAt(end))) end -= 1
  return [start, end] as const
}

const isLowSurrogate = (unit: number) => (unit & 0xfc00) === 0xdc00
