/**
 * Writes JSON for readers that have no schema: clients of plain HTTP, and callers by name (FN33). It fits the
 * OpenAPI document, and has no marks.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Context from "effect/Context"
import { reasonFor } from "../../request/refusedValues.ts"
import { shownToCaller } from "../../request/RequestContext.ts"
import { exactJson, strictAsCall } from "./exactJson.ts"
import { withIsoDates } from "./isoDates.ts"
import { lengthAtLeast } from "./jsonMarks.ts"
import { Load } from "../../base/Load.ts"
import { memoryBudgets } from "../../base/memoryBudgets.ts"
import { mapChildren, withEncoding } from "../../base/effectInternals.ts"
import { rewriteSchema } from "../values/rewriteSchema.ts"

/** Returns a function from a value to its text. `prepare` gets the codec, to compile it. */
export const plainJson = (
  schema: Schema.Top,
  prepare?: (codec: Schema.Top) => void
): ((value: unknown) => Effect.Effect<string, Schema.SchemaError>) => {
  const codec = keepingUndefined(withIsoDates(Schema.toCodecJson(strictAsCall(schema))))
  prepare?.(codec)
  const encode = Schema.encodeUnknownEffect(codec as Schema.Codec<unknown, unknown>)
  const write = (value: unknown) => Effect.flatMapEager(encode(value), stringify)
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

/** A text up to this length fits in any heap. */
export const shortLengthMax = 2 ** 20

/** Unlike a binary reply, the text is built in the heap, where a long one would crash the process (GW85). */
const stringify = (json: unknown): Effect.Effect<string> => {
  const length = lengthAtLeast(json)
  if (length <= shortLengthMax) return Effect.succeed(JSON.stringify(json ?? null))
  return Effect.withFiber(({ context }) => {
    const load = Context.getOrUndefined(context, Load)
    const bytesMax = load ? memoryBudgets(load.memory?.heapBytes).decoded : Infinity
    if (length <= bytesMax) return Effect.succeed(JSON.stringify(json))
    const message = `a result has at least ${length} characters of JSON, and this heap allows ${bytesMax}; return one page, or stream the result`
    return Effect.die(Object.assign(new Error(message), { [shownToCaller]: reasonFor("TooLarge") }))
  })
}

/** An optional field that is `undefined` stays so, and `JSON.stringify` leaves it out. */
const keepingUndefined = rewriteSchema((ast) =>
  SchemaAST.isOptional(ast) ? keepUndefined(ast) : ast
)

const keepUndefined = (ast: SchemaAST.AST): SchemaAST.AST => {
  if (ast._tag === "Undefined" || ast._tag === "Void") return withEncoding(ast, undefined)
  return ast._tag === "Union" && ast.encoding === undefined ? mapChildren(ast, keepUndefined) : ast
}
