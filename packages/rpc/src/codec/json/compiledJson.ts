/** For the schemas that a node converts in each request. A page does not load the compiler. */
import { identity, memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaJITCompiler from "effect/schema/SchemaJITCompiler"
import * as SchemaAST from "effect/SchemaAST"
import { hasAmbiguity, strictAsCall } from "./exactJson.ts"
import { formatDate, withIsoDates } from "./isoDates.ts"
import { lengthAtLeast, mayBeIn } from "./jsonMarks.ts"
import { type JsonText, jsonText } from "./jsonText.ts"
import { isPlain, plainCopier } from "../values/plainCopier.ts"
import { unshared } from "../values/unshared.ts"

/**
 * Returns `jsonText(schema)`. From now on, that converts with generated code, several times as fast: also for the
 * clients in this process, which encode a user in each call.
 */
export const compiledJson = memoize((schema: Schema.Top): JsonText => {
  const { ast } = withIsoDates(Schema.toCodecJson(strictAsCall(unshared(schema))))
  SchemaJITCompiler.enable(ast)
  SchemaJITCompiler.enable(SchemaAST.flip(ast))
  const shared = jsonText(schema)
  if (hasAmbiguity(schema)) return shared
  const general = { ...shared }
  const [write, read] = [plainWriter(schema), plainReader(schema)]
  const encode: JsonText["encode"] = (value) => {
    const text = write(value)
    return text === undefined ? general.encode(value) : Result.succeed(text)
  }
  const encodeWithin: JsonText["encodeWithin"] = (value, lengthMax) => {
    const text = write(value, lengthMax)
    return text === undefined ? general.encodeWithin(value, lengthMax) : Result.succeed(text)
  }
  const decode: JsonText["decode"] = (text) => {
    const value = mayBeIn(text) ? undefined : read(text)
    return value === undefined ? general.decode(text) : Result.succeed(value)
  }
  return Object.assign(shared, { encode, encodeWithin, decode })
})

type Accepts = (json: unknown, value: unknown) => boolean

/**
 * Reads the JSON of a plain value that has no date. `fields` replace those of the text. Undefined if the general decoder
 * has to, which `accepts` may also decide.
 */
export const plainReader = memoize(
  (schema: Schema.Top): ((text: string, fields?: object, accepts?: Accepts) => unknown) => {
    if (!isPlain(schema.ast) || hasAmbiguity(schema)) return () => undefined
    const copy = plainCopier(schema.ast, identity)
    return (text, fields, accepts) => {
      if (fields && text === "{}") return copy(fields)
      try {
        const json: unknown = JSON.parse(text)
        const value = copy(fields && Predicate.isObject(json) ? { ...json, ...fields } : json)
        return value === undefined || accepts?.(json, value) === false ? undefined : value
      } catch {
        return undefined
      }
    }
  }
)

/**
 * Writes the JSON of a plain value (`plainCopier.ts`), without marks. Undefined if the general encoder has to, which
 * includes a text that is certain to exceed `lengthMax`.
 */
export const plainWriter = memoize(({ ast }: Schema.Top) => {
  const toJson = plainCopier(ast, formatDate)
  return (value: unknown, lengthMax?: number): string | undefined => {
    const json = toJson(value)
    if (lengthMax !== undefined && lengthAtLeast(json) > lengthMax) return undefined
    const text: string | undefined = JSON.stringify(json)
    // `JSON.stringify` escapes half of a character, which a call replaces.
    return text?.includes("\\ud") ? undefined : text
  }
})
