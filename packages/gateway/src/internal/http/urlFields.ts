/**
 * Turns the parameters of a path, a query string or a form into the fields of a JSON payload.
 *
 * A text becomes a number or a boolean only if its field takes one, and no text. What fits nothing stays text,
 * so that the payload's schema reports it like a mistake in a body.
 */
import { withIsoDates } from "@distri/core/rpc/codec/isoDates"
import { similarName } from "@distri/core/similarName"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"

/** The fields of a payload as JSON has them, by name. */
export type Fields = ReadonlyMap<string, SchemaAST.AST>

/** Undefined if the payload is not an object with named fields. */
export const fieldsOf = (payload: Schema.Top): Fields | undefined => {
  const ast = SchemaAST.toEncoded(withIsoDates(Schema.toCodecJson(payload)).ast)
  return ast._tag === "Objects" && ast.indexSignatures.length === 0
    ? new Map(ast.propertySignatures.map(({ name, type }) => [String(name), type]))
    : undefined
}

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  ast._tag === "Union" ? ast.types.flatMap(membersOf) : [ast]

const listOf = (ast: SchemaAST.AST) => membersOf(ast).find(SchemaAST.isArrays)

const isScalar = (ast: SchemaAST.AST) =>
  membersOf(ast).some(({ _tag }) => !["Arrays", "Objects", "Suspend", "Null"].includes(_tag))

/** Whether a field takes a text, a number, a boolean, or a list of them. */
export const fitsUrl = (ast: SchemaAST.AST): boolean => {
  const list = listOf(ast)
  return list ? [...list.elements, ...list.rest].every(isScalar) : isScalar(ast)
}

const numeral = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i
/** A checkbox sends `on`. */
const booleans = new Map([
  ...["true", "1", "on"].map((text) => [text, true] as const),
  ...["false", "0", "off"].map((text) => [text, false] as const)
])

const scalarOf = (ast: SchemaAST.AST | undefined, text: string): unknown => {
  const members = ast === undefined ? [] : membersOf(ast)
  if (members.some(SchemaAST.isString)) return text
  for (const member of members) {
    const values =
      member._tag === "Enum"
        ? member.enums.map(([, value]) => value)
        : member._tag === "Literal"
          ? [member.literal]
          : []
    const exact = values.find((value) => String(value) === text)
    if (exact !== undefined) return exact
  }
  if (members.some(SchemaAST.isNumber) && numeral.test(text)) return Number(text)
  if (members.some(SchemaAST.isBoolean)) return booleans.get(text.toLowerCase()) ?? text
  return text
}

/** A list has one text for each item: `?tag=a&tag=b`. Undefined if there are too many for the field. */
export const valueOf = (ast: SchemaAST.AST, texts: ReadonlyArray<string>): unknown => {
  const list = listOf(ast)
  if (list) return texts.map((text, index) => scalarOf(list.elements[index] ?? list.rest[0], text))
  return texts.length === 1 ? scalarOf(ast, texts[0]!) : undefined
}

/** Finding a similar name is slow, and only a courtesy. */
const unknownNamesMax = 8

/**
 * Reads `text`, which has the format of a query string. An empty value counts as absent. A name that the
 * payload lacks is dropped, as in a body, unless it looks like a misspelled field: ignoring a filter would
 * give a wrong result.
 */
export const fromQuery = (
  fields: Fields,
  text: string
): Result.Result<Record<string, unknown>, { readonly name: string; readonly message: string }> => {
  const given = new Map<string, Array<string>>()
  for (const [key, value] of new URLSearchParams(text)) {
    const name = key.replace(/\[\]$/, "")
    if (value !== "") (given.get(name) ?? given.set(name, []).get(name)!).push(value)
  }
  const values: Array<[string, unknown]> = []
  let unknownNames = 0
  for (const [name, texts] of given) {
    const field = fields.get(name)
    if (field === undefined) {
      const isChecked = unknownNames++ < unknownNamesMax && name.length < 64
      const meant = isChecked && similarName(name, [...fields.keys()])
      if (!meant || given.has(meant)) continue
      return Result.fail({ name, message: `is not a parameter; did you mean "${meant}"?` })
    }
    const value = valueOf(field, texts)
    if (value === undefined) return Result.fail({ name, message: "is given twice" })
    values.push([name, value])
  }
  return Result.succeed(Object.fromEntries(values))
}
