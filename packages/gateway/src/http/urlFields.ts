/**
 * Turns the parameters of a path, a query string or a form into the fields of a JSON payload.
 *
 * A text becomes a number or a boolean only if its field takes one, and no text. What fits nothing stays text,
 * so that the payload's schema reports it like a mistake in a body.
 */
import { withIsoDates } from "@distri/rpc/codec/json/isoDates"
import { isRounded } from "@distri/rpc/codec/json/jsonDiagnostics"
import { similarName } from "@distri/rpc/base/similarName"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type { Parameter } from "./urlEncoded.ts"

/** The fields of a payload as JSON has them, by name. */
export type Fields = ReadonlyMap<string, SchemaAST.AST>

/** Stands for the names of a record or an index signature, in `Fields` and `Blanks`. */
export const anyName = "[any name]"

const entriesOf = ({ indexSignatures, propertySignatures }: SchemaAST.Objects) => [
  ...propertySignatures.map(({ name, type }) => [String(name), type] as const),
  ...indexSignatures.map(({ type }) => [anyName, type] as const)
]

/** Undefined if the payload is not an object. */
export const fieldsOf = (payload: Schema.Top): Fields | undefined => {
  const ast = SchemaAST.toEncoded(withIsoDates(Schema.toCodecJson(payload)).ast)
  return ast._tag === "Objects" ? new Map(entriesOf(ast)) : undefined
}

const membersOf: (ast: SchemaAST.AST) => ReadonlyArray<SchemaAST.AST> = memoize(
  (ast: SchemaAST.AST) => (ast._tag === "Union" ? ast.types.flatMap(membersOf) : [ast])
)

const listOf = (ast: SchemaAST.AST) => membersOf(ast).find(SchemaAST.isArrays)

const isScalar = (ast: SchemaAST.AST) =>
  membersOf(ast).some(({ _tag }) => !["Arrays", "Objects", "Suspend", "Null"].includes(_tag))

/** Whether a field takes a text, a number, a boolean, or a list of them. */
export const fitsUrl = (ast: SchemaAST.AST): boolean => {
  const list = listOf(ast)
  return list ? [...list.elements, ...list.rest].every(isScalar) : isScalar(ast)
}

const numeral = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i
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

/** What an empty input means, by field, and under `NAME[]` as an item of a list. Elsewhere it is left out. */
export type Blanks = ReadonlyMap<string, unknown>

/** It asks the decoded types, because a date or a `NumberFromString` is a text in JSON too. */
export const blanksOf = (payload: Schema.Top, withOptional: boolean): Blanks => {
  let { ast } = payload
  // A class has its fields behind an encoding.
  while (ast._tag !== "Objects" && ast.encoding) ast = ast.encoding[0].to
  const blanks = new Map<string, unknown>()
  for (const [name, type] of ast._tag === "Objects" ? entriesOf(ast) : []) {
    const [sent, decoded] = [SchemaAST.toEncoded(type), SchemaAST.toType(type)]
    const isRequired = !SchemaAST.isOptional(sent)
    if (!isRequired && !withOptional) continue
    const list = listOf(decoded)
    if (list && (list.rest[0] === undefined || accepts(list.rest[0], "")))
      blanks.set(`${name}[]`, "")
    const candidates = [
      ["", decoded],
      [[], decoded],
      [null, sent]
    ] as const
    const blank = candidates.find(([value, side]) => accepts(side, value) && accepts(sent, value))
    if (blank) blanks.set(name, blank[0])
    // Its schema then says why it must not be empty.
    else if (isRequired && decoded._tag === "String") blanks.set(name, "")
  }
  return blanks
}

/** A program's own check may throw. */
const accepts = (ast: SchemaAST.AST, value: unknown) =>
  Result.getOrElse(
    Result.try(() => Schema.is(Schema.make<Schema.Top>(ast))(value)),
    () => false
  )

export interface Mistake {
  readonly name: string
  readonly message: string
}

const isInexact = (value: unknown, text: string) =>
  typeof value === "number" &&
  Math.abs(value) > Number.MAX_SAFE_INTEGER &&
  (!Number.isFinite(value) || isRounded(text.replace(/^\+/, "")))

/** A list has one text for each item: `?tag=a&tag=b`. */
export const valueOf = (
  fields: Fields,
  name: string,
  texts: ReadonlyArray<string>
): Result.Result<unknown, Mistake> => {
  const ast = fields.get(name) ?? fields.get(anyName)!
  const list = listOf(ast)
  if (!list && texts.length > 1) return Result.fail({ name, message: "is given twice" })
  const items = texts.map((text, at) =>
    scalarOf(list ? (list.elements[at] ?? list.rest[0]) : ast, text)
  )
  return items.some((item, at) => isInexact(item, texts[at]!))
    ? Result.fail({
        name,
        message: "would be rounded, since whole numbers are exact only up to 2^53"
      })
    : Result.succeed(list ? items : items[0])
}

const isCheckbox = (ast: SchemaAST.AST | undefined) =>
  ast !== undefined &&
  membersOf(ast).some(SchemaAST.isBoolean) &&
  membersOf(ast).every(({ _tag }) => _tag === "Boolean" || _tag === "Null")

/** A form leaves out a checkbox that is not checked. */
export const uncheckedOf = (fields: Fields): Record<string, boolean> =>
  Object.fromEntries(
    [...fields]
      .filter(([name, ast]) => name !== anyName && isCheckbox(ast) && !SchemaAST.isOptional(ast))
      .map(([name]) => [name, false])
  )

/** A hidden input before or after a checkbox sends "off", whether that is checked or not. */
const withoutHidden = (texts: ReadonlyArray<string>) => {
  const checked = texts.filter((text) => booleans.get(text.toLowerCase()) !== false)
  return checked.length > 0 ? checked : texts
}

export interface Sources {
  readonly form: ReadonlyArray<Parameter>
  readonly query: ReadonlyArray<Parameter>
  /** If so, the query string adds nothing to a record, over which a sender may have computed a signature. */
  readonly hasBody: boolean
  /** The fields that the path gives. */
  readonly inPath: ReadonlyArray<string>
  /** Whether a third party chooses the names. */
  readonly isForeign: boolean
  /** Whether every name must be that of a field (SC5). */
  readonly isStrict?: boolean
}

/** Finding a similar name is slow, and only a courtesy. */
const unknownNamesMax = 8

/**
 * The query string wins over the form. A name that the payload lacks is dropped, unless `isStrict`, or
 * it looks like a misspelled field or like a part of one: ignoring a filter would give a wrong result.
 */
export const fromParameters = (
  fields: Fields,
  blanks: Blanks,
  { form, hasBody, inPath, isForeign, isStrict, query }: Sources
): Result.Result<Record<string, unknown>, Mistake> => {
  const given = new Map<string, ReadonlyArray<string>>()
  const isOpen = fields.has(anyName)
  const fieldOf = (name: string) => (isOpen && !fields.has(name) ? anyName : name)
  for (const source of form.length === 0 ? [query] : [form, query]) {
    const own = new Map<string, Array<string>>()
    for (const [key, text] of source) {
      const bare = fields.has(key) ? key : key.replace(/\[\]$/, "")
      const isOfRecord = fieldOf(bare) === anyName
      if (isOfRecord && hasBody && source === query) continue
      const name = isOfRecord ? key : bare
      const texts = own.get(name) ?? own.set(name, []).get(name)!
      texts.push(text)
    }
    for (const [name, all] of own) {
      const field = fieldOf(name)
      let texts: ReadonlyArray<string> =
        all.length > 1 && blanks.has(`${field}[]`) ? all : all.filter(Boolean)
      if (source === form && isCheckbox(fields.get(field))) texts = withoutHidden(texts)
      if (texts.length > 0 || blanks.has(field)) given.set(name, texts)
    }
  }
  const values: Array<[string, unknown]> = []
  let unknownNames = 0
  for (const [name, texts] of given) {
    if (isOpen || fields.has(name)) {
      const value =
        texts.length > 0 ? valueOf(fields, name, texts) : Result.succeed(blanks.get(fieldOf(name)))
      if (Result.isFailure(value)) return Result.fail(value.failure)
      values.push([name, value.success])
      continue
    }
    const root = rootOf(name)
    if (fields.has(root))
      return Result.fail({
        name: root,
        message: `takes no index or key; write a list as ${root}=a&${root}=b, and send an object as JSON`
      })
    const isChecked = !isForeign && unknownNames++ < unknownNamesMax && name.length < 64
    const meant = isChecked && similarName(name, [...fields.keys()])
    if (meant && !given.has(meant) && !inPath.includes(meant))
      return Result.fail({ name, message: `is not a parameter; did you mean "${meant}"?` })
    if (isStrict)
      return Result.fail({ name, message: "is not a parameter; leave it out, or declare it" })
  }
  return Result.succeed(Object.fromEntries(values))
}

/** The field of a name such as `ids[0]` or `size.width`. */
export const rootOf = (name: string) => name.split(/[[.]/, 1)[0]!
