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
  // The defaults apply only if the scan finds no error.
  const { position, expected = "JSON" } = (yield* scan(text, () => false)) ?? { position: 0 }
  let [line, lineStart] = [1, 0]
  for (let at = 0; at < position; at++) {
    if (text[at] !== "\n" && (text[at] !== "\r" || text[at + 1] === "\n")) continue
    line++
    lineStart = at + 1
  }
  const location = `line ${line}, column ${position - lineStart + 1}`
  return `the data is not JSON: at ${location}, expected ${expected}, found ${excerpt(text, position)}`
}

/** The numbers in `json` with a magnitude of 2^53 or more, where doubles cannot represent every integer. */
export const largeNumbers = (json: unknown): ReadonlySet<number> => {
  const large = new Set<number>()
  const unvisited = [json]
  while (unvisited.length > 0) {
    const value = unvisited.pop()
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) large.add(value)
    else if (typeof value === "object" && value !== null)
      for (const member of Array.isArray(value) ? value : Object.values(value))
        unvisited.push(member)
  }
  return large
}

/** Describes the first number in `text` that was rounded to a member of `large`: its path, and the fix. */
export function* roundingIssue(
  text: string,
  large: ReadonlySet<number>
): Steps<string | undefined> {
  if (large.size === 0) return undefined
  const result = yield* scan(text, (literal) => large.has(Number(literal)) && isRounded(literal))
  if (result === undefined) return undefined
  const literal = text.slice(result.position, endOf(numberToken, text, result.position))
  const segments = result.path.map((segment) =>
    typeof segment === "number" ? `[${segment}]` : `.${segment}`
  )
  const path =
    segments.length === 0 ? "" : `${truncate(segments.join("").replace(/^\./, ""), 200)}: `
  const shortLiteral = truncate(literal, 48)
  return `${path}${shortLiteral} would become ${Number(literal)}, since whole numbers are exact only up to 2^53; write it as text: "${shortLiteral}"`
}

/**
 * Whether parsing changes the digits of a literal that spells out all its integer digits. False for the
 * output of `JSON.stringify`, and for approximations such as `6.0221407599999999e23`.
 */
export const isRounded = (literal: string): boolean => {
  const [mantissa = "", exponent = "0"] = literal.split(/e/i)
  const decimals = mantissa.split(".")[1]?.length ?? 0
  const omitsIntegerDigits = Number(exponent) > decimals
  if (omitsIntegerDigits) return false
  const sourceDigits = mantissa.replace(/^[-0.]+|\./g, "")
  const parsedDigits = Number(literal)
    .toExponential()
    .replace(/e.*|[-.]/g, "")
  return sourceDigits !== parsedDigits.padEnd(sourceDigits.length, "0")
}

/** Cuts a long text one code point before `max`, so that it does not end in half a surrogate pair. */
const truncate = (text: string, max: number) =>
  text.length > max ? `${Array.from(text.slice(0, max)).slice(0, -1).join("")}...` : text

/** Quotes the input at `position` for an error message. Shows an invisible character as its code point. */
const excerpt = (text: string, position: number): string => {
  if (position >= text.length) return "the end of the data"
  const end = endOf(/[^\p{C}\p{Z}][^\p{C}]{0,19}/uy, text, position)
  if (end > position) return `\`${text.slice(position, end)}\``
  if (text[position] === "\n" || text[position] === "\r") return "a line break"
  return `the character U+${text.codePointAt(position)!.toString(16).toUpperCase().padStart(4, "0")}`
}

const spaceToken = /[ \t\n\r]+/y
const numberToken = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const keywordToken = /true|false|null/y
/** A run of characters other than quotes, backslashes and control characters, or one escape sequence. */
const stringSegment = /[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}/y

/** Returns the end of the match that starts at `position`, or `position` if there is no match. */
const endOf = (token: RegExp, text: string, position: number): number => {
  token.lastIndex = position
  return token.test(text) ? token.lastIndex : position
}

/** Where `scan` stopped. */
interface ScanResult {
  readonly position: number
  /** The property names and array indexes that lead to `position`. */
  readonly path: ReadonlyArray<string | number>
  /** What JSON requires at `position`. Absent if the scan stopped at a number instead of a syntax error. */
  readonly expected?: string
}

/**
 * Scans to the first syntax error, or the first number for which `shouldStopAt` returns true. Does not
 * recurse, so deep nesting cannot overflow the stack: `path` has one segment for each open object or array.
 * Each inner `scan...` function returns undefined unless the scan must stop.
 */
function* scan(
  text: string,
  shouldStopAt: (literal: string) => boolean
): Steps<ScanResult | undefined> {
  const path: Array<string | number> = []
  let position = 0
  const syntaxError = (expected: string): ScanResult => ({ position, path, expected })
  /** Advances past `token` if it is next. Returns whether the position has moved. */
  const skip = (token: RegExp) => {
    const from = position
    position = endOf(token, text, from)
    return position > from
  }
  /** Skips white space, and then `char` if it is next. Returns whether it was. */
  const consume = (char: string) => {
    const mayBeSpace = text.charCodeAt(position) <= 32
    if (mayBeSpace) skip(spaceToken)
    const isNext = text[position] === char
    if (isNext) position++
    return isNext
  }
  const scanRestOfString = () => {
    while (skip(stringSegment));
    if (text[position] === '"') {
      position++
      return undefined
    }
    return syntaxError(
      text[position] === "\\" ? "an escape such as \\\\ or \\n" : "a closing quote"
    )
  }
  const scanName = () => {
    if (!consume('"')) return syntaxError("a field name in double quotes")
    const from = position
    const result = scanRestOfString()
    path.push(text.slice(from, position - 1))
    return result ?? (consume(":") ? undefined : syntaxError("a colon"))
  }
  /** Consumes closing brackets, and advances to the next member. */
  const scanAfterValue = () => {
    for (let segment = path.pop(); segment !== undefined; segment = path.pop()) {
      if (consume(","))
        return typeof segment === "number" ? void path.push(segment + 1) : scanName()
      const close = typeof segment === "number" ? "]" : "}"
      if (!consume(close)) return syntaxError(`a comma or ${close}`)
    }
    skip(spaceToken)
    return position < text.length ? syntaxError("the end, since a call takes one value") : undefined
  }
  /** Consumes a scalar, or opens an object or array. Either way, advances to the next value. */
  const scanValue = (): ScanResult | undefined => {
    if (consume("{")) return consume("}") ? scanAfterValue() : scanName()
    if (consume("[")) return consume("]") ? scanAfterValue() : void path.push(0)
    if (consume('"')) return scanRestOfString() ?? scanAfterValue()
    const from = position
    if (skip(numberToken))
      return shouldStopAt(text.slice(from, position)) ? { position: from, path } : scanAfterValue()
    return skip(keywordToken) ? scanAfterValue() : syntaxError("a value")
  }
  let result = scanValue()
  for (let values = 1; result === undefined && path.length > 0; values++) {
    if (values % valuesPerStep === 0) yield
    result = scanValue()
  }
  return result
}
