/**
 * Reports what `JSON.parse` does not: the position of a syntax error, and which integer was rounded.
 *
 * Both checks scan the JSON a second time, so they run only after a parse error or an unsafe integer is
 * found.
 */

/** A scan that yields periodically, so that a long input does not block the event loop. */
export type Steps<A> = Generator<void, A, void>
const valuesPerStep = 20_000

/** Describes the position and cause of the first syntax error in `text`. */
export function* syntaxIssue(text: string): Steps<string> {
  if (text.trim() === "") return "the data is empty, and has to be JSON"
  const { at, expected = "JSON" } = (yield* walk(text, () => false)) ?? { at: 0 }
  const lines = text.slice(0, at).split(/\r\n?|\n/)
  const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`
  return `the data is not JSON: at ${place}, expected ${expected}, found ${excerpt(text, at)}`
}

/** The numbers in `json` with a magnitude of 2^53 or more, where doubles cannot represent every integer. */
export const largeNumbers = (json: unknown): ReadonlySet<number> => {
  const large = new Set<number>()
  const left = [json]
  while (left.length > 0) {
    const value = left.pop()
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) large.add(value)
    else if (typeof value === "object" && value !== null)
      for (const member of Array.isArray(value) ? value : Object.values(value)) left.push(member)
  }
  return large
}

/** Describes the first number in `text` that was rounded to a member of `large`: its path, and the fix. */
export function* roundingIssue(
  text: string,
  large: ReadonlySet<number>
): Steps<string | undefined> {
  if (large.size === 0) return undefined
  const stop = yield* walk(text, (literal) => large.has(Number(literal)) && isRounded(literal))
  if (stop === undefined) return undefined
  const literal = text.slice(stop.at, endOf(number, text, stop.at))
  const steps = stop.path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`))
  const path = steps.length === 0 ? "" : `${truncate(steps.join("").replace(/^\./, ""), 200)}: `
  const short = truncate(literal, 48)
  return `${path}${short} would become ${Number(literal)}, since whole numbers are exact only up to 2^53; write it as text: "${short}"`
}

/**
 * Whether parsing changes the digits of a literal that spells out all its integer digits. False for the
 * output of `JSON.stringify`, and for approximations such as `6.0221407599999999e23`.
 */
const isRounded = (literal: string): boolean => {
  const [mantissa = "", exponent = "0"] = literal.split(/e/i)
  const decimals = mantissa.split(".")[1]?.length ?? 0
  if (Number(exponent) > decimals) return false
  const written = mantissa.replace(/^[-0.]+|\./g, "")
  const read = Number(literal)
    .toExponential()
    .replace(/e.*|[-.]/g, "")
  return written !== read.padEnd(written.length, "0")
}

const truncate = (text: string, max: number) =>
  text.length > max ? `${Array.from(text.slice(0, max)).slice(0, -1).join("")}...` : text

/** Quotes the input at `at` for an error message. An invisible character is shown as its code point. */
const excerpt = (text: string, at: number): string => {
  if (at >= text.length) return "the end of the data"
  const end = endOf(/[^\p{C}\p{Z}][^\p{C}]{0,19}/uy, text, at)
  if (end > at) return `\`${text.slice(at, end)}\``
  if (text[at] === "\n" || text[at] === "\r") return "a line break"
  return `the character U+${text.codePointAt(at)!.toString(16).toUpperCase().padStart(4, "0")}`
}

const space = /[ \t\n\r]+/y
const number = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const word = /true|false|null/y
const pieceOfText = /[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}/y

/** Returns the end of the match that starts at `at`, or `at` if there is no match. */
const endOf = (token: RegExp, text: string, at: number): number => {
  token.lastIndex = at
  return token.test(text) ? token.lastIndex : at
}

interface Stop {
  readonly at: number
  /** The property names and array indexes that lead to `at`. */
  readonly path: ReadonlyArray<string | number>
  /** Absent if the scan stopped at a wanted number instead of a syntax error. */
  readonly expected?: string
}

/** Scans to the first syntax error or the first number that `isWanted`. Iterative, so any depth is safe. */
function* walk(text: string, isWanted: (literal: string) => boolean): Steps<Stop | undefined> {
  const path: Array<string | number> = []
  let at = 0
  const expect = (expected: string): Stop => ({ at, path, expected })
  const skip = (token: RegExp) => at < (at = endOf(token, text, at))
  const consume = (sign: string) => {
    if (text.charCodeAt(at) <= 32) skip(space)
    const isNext = text[at] === sign
    if (isNext) at++
    return isNext
  }
  const restOfText = () => {
    while (skip(pieceOfText));
    if (text[at] === '"') return void at++
    return expect(text[at] === "\\" ? "an escape such as \\\\ or \\n" : "a closing quote")
  }
  const name = () => {
    if (!consume('"')) return expect("a field name in double quotes")
    const from = at
    const stop = restOfText()
    path.push(text.slice(from, at - 1))
    return stop ?? (consume(":") ? undefined : expect("a colon"))
  }
  /** Consumes closing brackets, and advances to the next member. */
  const afterValue = () => {
    for (let step = path.pop(); step !== undefined; step = path.pop()) {
      if (consume(",")) return typeof step === "number" ? void path.push(step + 1) : name()
      const close = typeof step === "number" ? "]" : "}"
      if (!consume(close)) return expect(`a comma or ${close}`)
    }
    skip(space)
    return at < text.length ? expect("the end, since a call takes one value") : undefined
  }
  const value = (): Stop | undefined => {
    if (consume("{")) return consume("}") ? afterValue() : name()
    if (consume("[")) return consume("]") ? afterValue() : void path.push(0)
    if (consume('"')) return restOfText() ?? afterValue()
    const from = at
    if (skip(number)) return isWanted(text.slice(from, at)) ? { at: from, path } : afterValue()
    return skip(word) ? afterValue() : expect("a value")
  }
  let stop = value()
  for (let values = 1; stop === undefined && path.length > 0; values++) {
    if (values % valuesPerStep === 0) yield
    stop = value()
  }
  return stop
}
