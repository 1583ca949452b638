/**
 * Writes JSON for readers that have no schema: clients of plain HTTP, and callers by name (FN33). It fits the
 * OpenAPI document, and has no marks.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { exactJson, strictAsCall } from "./exactJson.ts"
import { withIsoDates } from "./isoDates.ts"
import { mapChildren } from "./Parts.ts"
import { rewriteSchema, withEncoding } from "./rewriteSchema.ts"

/** Returns a function from a value to its text. `prepare` gets the codec, to compile it. */
export const plainJson = (
  schema: Schema.Top,
  prepare?: (codec: Schema.Top) => void
): ((value: unknown) => Effect.Effect<string, Schema.SchemaError>) => {
  const codec = keepingUndefined(withIsoDates(Schema.toCodecJson(strictAsCall(schema))))
  prepare?.(codec)
  const encode = Schema.encodeUnknownEffect(codec as Schema.Codec<unknown, unknown>)
  const write = (value: unknown) =>
    Effect.mapEager(encode(value), (json) => JSON.stringify(json ?? null))
  const asInCall = (value: unknown) => {
    const exact = exactJson(schema)
    return Effect.flatMap(Schema.encodeEffect(exact)(value), Schema.decodeEffect(exact))
  }
  // `JSON.stringify` escapes half of a character, which a call replaces.
  return (value) =>
    Effect.flatMapEager(write(value), (text) =>
      text.includes("\\ud") ? Effect.flatMap(asInCall(value), write) : Effect.succeed(text)
    )
}

/** An optional field that is `undefined` stays so, and `JSON.stringify` leaves it out. */
const keepingUndefined = rewriteSchema((ast) =>
  SchemaAST.isOptional(ast) ? keepUndefined(ast) : ast
)

const keepUndefined = (ast: SchemaAST.AST): SchemaAST.AST => {
  if (ast._tag === "Undefined" || ast._tag === "Void") return withEncoding(ast, undefined)
  return ast._tag === "Union" && ast.encoding === undefined ? mapChildren(ast, keepUndefined) : ast
}
