/** Finds the name that a user meant. */

/**
 * The name in `known` that differs from `name` only in case, separators, plural, a unit at its end, or the
 * order of its words. Failing that, and unless `typos` is false, the nearest one that differs by a typo.
 */
export const similarName = (
  name: string,
  known: ReadonlyArray<string>,
  { typos = true } = {}
): string | undefined => {
  const [letters, words] = [lettersOf(name), wordsOf(name)]
  const variant =
    known.find((other) => lettersOf(other) === letters) ??
    known.find((other) => wordsOf(other) === words)
  if (variant !== undefined || !typos) return variant
  for (const edits of [1, 2]) {
    const near = known.find((other) => isTypo(letters, lettersOf(other), edits))
    if (near !== undefined) return near
  }
  return undefined
}

const lettersOf = (name: string) => name.toLowerCase().replaceAll(/[\s$_-]/g, "")

const wordsOf = (name: string) =>
  name
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ")
    .toLowerCase()
    .replace(/[ _-](ms|millis|seconds|secs?)$/, "")
    .split(/[\s$_-]+/)
    .map((word) => word.replace(/ies$/, "y").replace(/(?<=..)(es|s|e)$/, ""))
    .toSorted()
    .join(" ")

/** Short words are near each other by chance, as `game` and `name` are, so they are allowed less. */
const isTypo = (a: string, b: string, edits: number) => {
  const length = Math.max(a.length, b.length)
  if (length < (edits === 1 ? 3 : 8) || Math.abs(a.length - b.length) > edits) return false
  if (a[0] !== b[0] && a.length === b.length && length < 5 && a[0] !== b[1]) return false
  return isWithin(a, b, edits)
}

/** Whether at most `edits` insertions, deletions, replacements or swaps of neighbours turn `a` into `b`. */
const isWithin = (a: string, b: string, edits: number): boolean => {
  if (a === b) return true
  if (edits === 0) return false
  let at = 0
  while (a[at] === b[at]) at += 1
  const skipping = (inA: number, inB: number) =>
    isWithin(a.slice(at + inA), b.slice(at + inB), edits - 1)
  const isSwap = a[at] === b[at + 1] && a[at + 1] === b[at]
  return skipping(1, 0) || skipping(0, 1) || skipping(1, 1) || (isSwap && skipping(2, 2))
}
