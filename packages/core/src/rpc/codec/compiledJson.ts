/** For the schemas that a node converts in each request. A page does not load the compiler. */
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaJITCompiler from "effect/schema/SchemaJITCompiler"
import * as SchemaAST from "effect/SchemaAST"
import { hasAmbiguity, strictAsCall } from "./exactJson.ts"
import { formatDate, withIsoDates } from "./isoDates.ts"
import { type JsonText, jsonText } from "./jsonText.ts"
import { plainCopier } from "./plainCopier.ts"

/** Like `jsonText`. From now on, generated code converts between `schema` and JSON, several times as fast. */
export const compiledJson = memoize((schema: Schema.Top): JsonText => {
  const { ast } = withIsoDates(Schema.toCodecJson(strictAsCall(schema)))
  SchemaJITCompiler.enable(ast)
  SchemaJITCompiler.enable(SchemaAST.flip(ast))
  const general = jsonText(schema)
  if (hasAmbiguity(schema)) return general
  const write = plainWriter(schema)
  const encode: JsonText["encode"] = (value) => {
    const text = write(value)
    return text === undefined ? general.encode(value) : Result.succeed(text)
  }
  return { ...general, encode }
})

/** Writes the JSON of a plain value (`plainCopier.ts`), without marks. Undefined if the general encoder has to. */
export const plainWriter = memoize(({ ast }: Schema.Top) => {
  const toJson = plainCopier(ast, formatDate)
  return (value: unknown): string | undefined => {
    const text: string | undefined = JSON.stringify(toJson(value))
    // `JSON.stringify` escapes half of a character, which a call replaces.
    return text?.includes("\\ud") ? undefined : text
  }
})
