/**
 * Encodes the payloads and results of calls for a reader whose schema differs from that of the writer.
 *
 * The encoding is self-describing: it includes the type of every value and the name of every field. The
 * reader parses the bytes without a schema, then decodes the value with its own schema.
 *
 * Effect's `SchemaBinary` of the service's schema is not enough: it cannot read a type that became a union,
 * and drops unknown union members. JSON would turn `undefined` into `null`.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { declarationName } from "../Shape.ts"
import {
  type Codec,
  excessError,
  orderedBinary,
  schemaBinary,
  withValueChecks
} from "../binary/CompactCodec.ts"
import type { RefusalOf } from "./JsonCodec.ts"
import { hasRecord } from "../values/keyOrder.ts"
import { unshared } from "../values/unshared.ts"
import { mismatchOf, type ValueMismatch } from "../values/ValueMismatch.ts"
import { declaredLinkOf, isUntyped } from "../values/Parts.ts"
import { mapChildren } from "../../base/effectInternals.ts"
import { excessOfEncoded, profileOf } from "../values/ValueLimits.ts"

/** Every value that the encoding can represent. The `SchemaBinary` of this schema is a wire format. */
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

/** `part` is the first segment of the path in errors, such as `payload`. */
export const tolerant = (
  schema: Schema.Top,
  part: string,
  refusalOf?: RefusalOf<ValueMismatch>
): Codec<Schema.SchemaError | ValueMismatch> => {
  // Each struct is a record here. Its order matters only if the schema has parts that do not list their keys.
  const isOrdered = hasRecord(schema.ast) || profileOf(schema.ast).canBeDeep
  const valueCodec = isOrdered ? orderedBinary(Value) : schemaBinary(Value)
  const valueSchema = toValueSchema(unshared(schema).ast)
  const [toValue, fromValue] = [Schema.encodeEffect(valueSchema), Schema.decodeEffect(valueSchema)]
  const { parsesNumbers } = profileOf(schema.ast)
  return withValueChecks(schema, {
    encode: (value) => Effect.flatMap(toValue(value), valueCodec.encode),
    decode: (bytes) =>
      Effect.flatMap(
        valueCodec.decode(bytes),
        (value): Effect.Effect<unknown, Schema.SchemaError | ValueMismatch> => {
          const excess = parsesNumbers ? excessOfEncoded(value) : undefined
          if (excess !== undefined) return Effect.fail(excessError(excess))
          return Effect.matchEffect(fromValue(value), {
            onFailure: (error) => Effect.fail(mismatchOf(part, error, value)),
            onSuccess: (decoded) =>
              refusalOf?.(valueSchema, value, decoded) ?? Effect.succeed(decoded)
          })
        }
      )
  })
}

const schemaOf = (ast: SchemaAST.AST) => Schema.make<Schema.Codec<unknown>>(ast)

/** The same schema, with a `Value` as its encoded side. */
const toValueSchema = (ast: SchemaAST.AST): Schema.Codec<unknown> =>
  schemaOf(toValueAst(SchemaAST.toEncoded(ast))).pipe(Schema.decodeTo(schemaOf(ast)))

const toValueAst: (encoded: SchemaAST.AST) => SchemaAST.AST = memoize((ast: SchemaAST.AST) => {
  if (isUntyped(ast)) return schemaOf(ast).pipe(Schema.encode(throughJson)).ast
  if (ast._tag === "Declaration") return declarationToValueAst(ast)
  const isSymbol = ast._tag === "Symbol" || ast._tag === "UniqueSymbol"
  return isSymbol ? Schema.toCodecJson(schemaOf(ast)).ast : mapChildren(ast, toValueAst)
})

/**
 * Serializes a declaration (an opaque type, such as `URL` or `Option`) as its annotations specify. What it
 * contains becomes a `Value`, not JSON: a `Date` inside an `Option` stays a `Date`.
 */
const declarationToValueAst = (ast: SchemaAST.Declaration): SchemaAST.AST => {
  const name = declarationName(ast)
  // These two are members of `Value`.
  if (name === "Date" || name === "Uint8Array") return ast
  const link = declaredLinkOf(ast)
  if (link === undefined) return ast
  // Wrap the value in an object, so that a union can distinguish a URL from a string.
  const key = `@${name}`
  const wrapperSchema = Schema.Struct({ [key]: toValueSchema(link.to) }).pipe(
    Schema.decodeTo(Schema.Unknown, {
      decode: SchemaGetter.transform((wrapper) => wrapper[key]),
      encode: SchemaGetter.transform((value) => ({ [key]: value }))
    }),
    Schema.decodeTo(schemaOf(ast), link.transformation as never)
  )
  return (SchemaAST.isOptional(ast) ? Schema.optionalKey(wrapperSchema) : wrapperSchema).ast
}

/**
 * Reduces a value that has no schema type to what JSON preserves, so that it is a `Value`. The object around
 * it lets `undefined` pass.
 */
export const throughJson = {
  decode: SchemaGetter.passthrough<unknown>(),
  encode: SchemaGetter.transform(
    (value: unknown): unknown => JSON.parse(JSON.stringify({ value })).value
  )
}
