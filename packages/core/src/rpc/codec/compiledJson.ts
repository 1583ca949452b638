/** For the schemas that a node converts in each request. A page does not load the compiler. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaJITCompiler from "effect/schema/SchemaJITCompiler"
import * as SchemaAST from "effect/SchemaAST"
import { strictAsCall } from "./exactJson.ts"
import { withIsoDates } from "./isoDates.ts"
import { type JsonText, jsonText } from "./jsonText.ts"

/** Like `jsonText`. From now on, generated code converts between `schema` and JSON, several times as fast. */
export const compiledJson = memoize((schema: Schema.Top): JsonText => {
  const { ast } = withIsoDates(Schema.toCodecJson(strictAsCall(schema)))
  SchemaJITCompiler.enable(ast)
  SchemaJITCompiler.enable(SchemaAST.flip(ast))
  return jsonText(schema)
})
