/**
 * Says what `JSON.parse` does not: where a text stops being JSON, and which whole number it has rounded.
 *
 * Both walk the text again, and run only once something is suspect.
 */

/** A walk that pauses now and then, so that a long text does not hold up the node. */
export type Steps<A> = Generator<void, A, void>
const valuesPerStep = 20_000

/** Where `text` breaks the grammar of JSON, and how. */
export function* syntaxIssue(text: string): Steps<string> {
  if (text.trim() === "") return "the data is empty, and has to be JSON"
  const { at, expected = "JSON" } = (yield* walk(text, () => false)) ?? { at: 0 }
  const lines = text.slice(0, at).split(/\r\n?|\n/)
  const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`
  return `the data is not JSON: at ${place}, expected ${expected}, found ${shown(text, at)}`
}

/** The numbers in `json` from 2^53 on, where one double stands for several whole numbers. */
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

/** The first number of `text` that was rounded to one of `large`, with its path and the cure. */
export function* roundingIssue(
  text: string,
  large: ReadonlySet<number>
): Steps<string | undefined> {
  if (large.size === 0) return undefined
  const stop = yield* walk(text, (literal) => large.has(Number(literal)) && isRounded(literal))
  if (stop === undefined) return undefined
  const literal = text.slice(stop.at, endOf(number, text, stop.at))
  const steps = stop.path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`))
  const path = steps.length === 0 ? "" : `${cut(steps.join("").replace(/^\./, ""), 200)}: `
  const short = cut(literal, 48)
  return `${path}${short} would become ${Number(literal)}, since whole numbers are exact only up to 2^53; write it as text: "${short}"`
}

/**
 * Whether a number that is written down to its units would be read back with other digits. What
 * `JSON.stringify` wrote never is, and `6.0221407599999999e23` does not claim to be exact.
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

const cut = (text: string, max: number) =>
  text.length > max ? `${Array.from(text.slice(0, max)).slice(0, -1).join("")}...` : text

/** What an editor would not show is named by its code. */
const shown = (text: string, at: number): string => {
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

/** Where the match at `at` ends: at `at`, if there is none. */
const endOf = (token: RegExp, text: string, at: number): number => {
  token.lastIndex = at
  return token.test(text) ? token.lastIndex : at
}

interface Stop {
  readonly at: number
  /** The names and positions that lead there. */
  readonly path: ReadonlyArray<string | number>
  /** Absent: it is the number that was looked for. */
  readonly expected?: string
}

/** Reads `text` up to its first mistake, or the first number that `isWanted`. No recursion: any depth is safe. */
function* walk(text: string, isWanted: (literal: string) => boolean): Steps<Stop | undefined> {
  const path: Array<string | number> = []
  let at = 0
  const expect = (expected: string): Stop => ({ at, path, expected })
  const skips = (token: RegExp) => at < (at = endOf(token, text, at))
  const takes = (sign: string) => {
    if (text.charCodeAt(at) <= 32) skips(space)
    const isNext = text[at] === sign
    if (isNext) at++
    return isNext
  }
  const restOfText = () => {
    while (skips(pieceOfText));
    if (text[at] === '"') return void at++
    return expect(text[at] === "\\" ? "an escape such as \\\\ or \\n" : "a closing quote")
  }
  const name = () => {
    if (!takes('"')) return expect("a field name in double quotes")
    const from = at
    const stop = restOfText()
    path.push(text.slice(from, at - 1))
    return stop ?? (takes(":") ? undefined : expect("a colon"))
  }
  /** Closes what ends here, and goes on to the next member. */
  const afterValue = () => {
    for (let step = path.pop(); step !== undefined; step = path.pop()) {
      if (takes(",")) return typeof step === "number" ? void path.push(step + 1) : name()
      const close = typeof step === "number" ? "]" : "}"
      if (!takes(close)) return expect(`a comma or ${close}`)
    }
    skips(space)
    return at < text.length ? expect("the end, since a call takes one value") : undefined
  }
  const value = (): Stop | undefined => {
    if (takes("{")) return takes("}") ? afterValue() : name()
    if (takes("[")) return takes("]") ? afterValue() : void path.push(0)
    if (takes('"')) return restOfText() ?? afterValue()
    const from = at
    if (skips(number)) return isWanted(text.slice(from, at)) ? { at: from, path } : afterValue()
    return skips(word) ? afterValue() : expect("a value")
  }
  let stop = value()
  for (let values = 1; stop === undefined && path.length > 0; values++) {
    if (values % valuesPerStep === 0) yield
    stop = value()
  }
  return stop
}
