/**
 * Reads from source text what becomes of the value of a call (FN48).
 *
 * At run time, an effect that was forgotten looks like one that waits in `Effect.when` for a case that does not
 * come. The source tells them apart. This is no parser: it walks back from the call to the start of its
 * expression, and answers `kept` wherever it is not sure.
 */

/** `returned`: the caller of the enclosing function decides. */
export type Fate = "dropped" | "returned" | "kept"

interface Token {
  readonly text: string
  readonly offset: number
}

type Tokens = ReadonlyArray<Token>

/** `line` and `column` begin at 1, and are those of the call in a stack trace. */
export const fateOfCall = (source: string, line: number, column: number): Fate => {
  const linesBefore = source.split("\n").slice(0, line - 1)
  const offset = linesBefore.reduce((sum, { length }) => sum + length + 1, column - 1)
  const tokens = tokensOf(source)
  const call = tokens.findIndex((token) => token.offset === offset)
  // `write.pipe(Effect.runFork)` is a statement, and runs.
  const mayBeStarted = /\brun(Fork|Promise|Sync|Callback)/.test(source.slice(offset, offset + 300))
  return call < 0 || mayBeStarted ? "kept" : fateOfExpression(source, tokens, call)
}

/** `first` is the leftmost token so far of the expression that holds the value. */
const fateOfExpression = (source: string, tokens: Tokens, call: number): Fate => {
  let colons = 0
  for (let first = call; first > 0; first -= 1) {
    const { offset, text } = tokens[first - 1]!
    const word = tokens[first - 2]?.text === "." ? "property" : text
    if (word === "yield") return "kept"
    if (word === "await" || word === "void" || word === "case") return "dropped"
    if (word === "=>") return "returned"
    if (word === "return")
      return source.slice(offset, tokens[first]!.offset).includes("\n") ? "dropped" : "returned"
    if (word === "=") return isUnusedVariable(tokens, first - 2, call) ? "dropped" : "kept"
    if (word === ":" || word === "?") colons += word === ":" ? 1 : -1
    const isStatement =
      word === ";" || word === "{" || (endsValue(word) && isName(tokens[first]!.text))
    // A colon without a question mark is that of a property.
    if (isStatement) return colons > 0 ? "kept" : "dropped"
    if (closers.has(word)) first = openerBefore(tokens, first - 1) + 1
    else if (word === "," || word === "(" || word === "[") {
      first = openerBefore(tokens, first) + 1
      if (!passesOn(tokens, first - 1)) return "kept"
    }
  }
  return "kept"
}

/** Whether the bracket at `opener` gives its content no other use than its own value has. */
const passesOn = (tokens: Tokens, opener: number): boolean => {
  const textAt = (at: number) => tokens[at]?.text ?? ""
  if (textAt(opener) !== "(") return textAt(opener) === "["
  const before = textAt(opener - 1)
  if (before === ")") return /^(as|tryAs)$/.test(textAt(openerBefore(tokens, opener - 1) - 1))
  const callee = textAt(opener - 3) + textAt(opener - 2) + before
  const isGrouping = !endsValue(before) && before !== ">"
  return (
    isGrouping || /^(asSystem|pipe)$/.test(before) || /^(Effect\.(?!run)|Promise\.)/.test(callee)
  )
}

/** Whether the token at `name` declares a constant that the rest of its block does not mention. */
const isUnusedVariable = (tokens: Tokens, name: number, call: number): boolean => {
  if (tokens[name - 1]?.text !== "const" || tokens[name - 2]?.text === "export") return false
  let depth = 0
  for (const { text } of tokens.slice(call)) {
    if (text === tokens[name]!.text) return false
    if (text === "{") depth += 1
    if (text === "}" && --depth < 0) return true
  }
  return false
}

const openers = new Set(["(", "[", "{"])
const closers = new Set([")", "]", "}"])

/** The bracket that is open at the token `inside`, or -1. */
const openerBefore = (tokens: Tokens, inside: number): number => {
  let depth = 0
  for (let at = inside - 1; at >= 0; at -= 1) {
    if (closers.has(tokens[at]!.text)) depth += 1
    if (openers.has(tokens[at]!.text) && --depth < 0) return at
  }
  return -1
}

const operators = /^(as|satisfies|in|of|instanceof|typeof|new|yield|await|void|return|throw)$/

const isName = (text: string) => /^[\p{L}_$#]/u.test(text) && !operators.test(text)

const endsValue = (text: string) =>
  isName(text) || closers.has(text) || /^(["'`\d]|\/.|\+\+|--)/.test(text)

const token = new RegExp(
  [
    /\/\/.*|\/\*[^]*?\*\//, // a comment
    /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\[^]|[^`\\])*`/, // a text
    /\/(?<=[(,=:!&|?>]\s*\/)(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\[\n])+\//, // a regular expression
    /[\p{L}\d_$#]+|=>|[=!<>]==?|\?\?|\?\.|\+\+|--|\S/u
  ]
    .map(({ source }) => source)
    .join("|"),
  "gu"
)

const tokensOf = (source: string): Tokens =>
  Array.from(source.matchAll(token), ({ 0: text, index: offset }) => ({ text, offset })).filter(
    ({ text }) => !/^\/[/*]/.test(text)
  )
