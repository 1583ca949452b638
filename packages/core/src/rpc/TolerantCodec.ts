/**
 * Encodes typed bodies for a reader whose schema differs from that of the writer.
 *
 * Every value travels with its type, and every field with its name, so the bytes are read without a schema.
 * The reader then decodes the value with its own. The general form would not do: it cannot read a type that
 * became a union, and drops members of a union that it does not know. JSON would turn `undefined` into `null`.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import { declaredAs } from "../service/Shape.ts"
import { type Codec, general } from "./CompactCodec.ts"
import { isOpen, mapParts } from "./internal/schemaParts.ts"

/** The reader's schema does not take the value that was written at `path`. @category errors */
export class Misfit extends Data.TaggedError("Misfit")<{
  readonly path: string
  readonly written: string
  readonly read: string
}> {}

const Value: Schema.Codec<unknown> = Schema.Union([
  Schema.Undefined,
  Schema.Null,
  Schema.Boolean,
  Schema.Number,
  Schema.BigInt,
  Schema.String,
  Schema.Date,
  Schema.Uint8Array,
  Schema.Array(Schema.suspend(() => Value)),
  Schema.Record(
    Schema.String,
    Schema.suspend(() => Value)
  )
])

/** `part`: how the paths of misfits begin. @category constructors */
export const tolerant = (schema: Schema.Top, part: string): Codec<Schema.SchemaError | Misfit> => {
  const values = general(Value)
  const own = schemaOf(lowered(Schema.toEncoded(schema).ast)).pipe(
    Schema.decodeTo(schema as Schema.Codec<unknown>)
  )
  const [toValue, fromValue] = [Schema.encodeEffect(own), Schema.decodeEffect(own)]
  return {
    encode: (value) => Effect.flatMap(toValue(value), values.encode),
    decode: (bytes) =>
      Effect.flatMap(values.decode(bytes), (value) =>
        Effect.mapError(fromValue(value), (error) => misfitOf(part, value, error))
      )
  }
}

const schemaOf = (ast: SchemaAST.AST) => Schema.make<Schema.Codec<unknown>>(ast)

/** Encodes as JSON the parts of an encoded side that are no `Value`. */
const lowered: (ast: SchemaAST.AST) => SchemaAST.AST = memoize((ast: SchemaAST.AST) => {
  if (isOpen(ast)) return schemaOf(ast).pipe(Schema.encode(throughJson)).ast
  const isValue =
    ast._tag === "Declaration"
      ? ["Date", "Uint8Array"].includes(declaredAs(ast))
      : ast._tag !== "Symbol" && ast._tag !== "UniqueSymbol"
  return isValue ? mapParts(ast, lowered) : Schema.toCodecJson(schemaOf(ast)).ast
})

const throughJson = {
  decode: SchemaGetter.passthrough<unknown>(),
  encode: SchemaGetter.transform(
    (value: unknown): unknown => JSON.parse(JSON.stringify({ value })).value
  )
}

const format = SchemaIssue.makeFormatterStandardSchemaV1()

const misfitOf = (part: string, whole: unknown, { issue }: Schema.SchemaError): Misfit => {
  const { message, path = [] } = format(issue).issues[0]!
  const keys = path as ReadonlyArray<PropertyKey>
  const value = keys.reduce(
    (at, key) => (Predicate.hasProperty(at, key) ? at[key] : undefined),
    whole
  )
  const steps = keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`))
  const read = message
    .replace(/^Missing key$/, "a required field")
    .replace(/^Expected never$/, "nothing")
    .replace(/^Expected /, "")
    .replaceAll(/readonly "(\w+)"|, \.\.\./g, "$1")
  return new Misfit({ path: part + steps.join(""), written: describe(value, read), read })
}

/** A text may be a secret. It is shown only where the reader wants one of a few literals. */
const describe = (value: unknown, read: string): string => {
  if (value === undefined) return "nothing"
  if (typeof value === "string") return read.startsWith('"') ? JSON.stringify(value) : "string"
  if (typeof value !== "object" || value === null) return String(value)
  const tag = /^\{ (\w+):/.exec(read)?.[1] ?? "_tag"
  if (Predicate.hasProperty(value, tag) && typeof value[tag] === "string")
    return `{ ${tag}: ${JSON.stringify(value[tag])} }`
  return Object.prototype.toString.call(value).slice("[object ".length, -1)
}
