/**
 * Converts values to JSON text with marks (`exactJson.ts`) and back, synchronously. A reader drops the fields that
 * it does not know.
 */
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { exactJsonWith } from "./exactJson.ts"
import { withIsoDates } from "./isoDates.ts"
import * as JsonMarks from "./jsonMarks.ts"
import { unshared } from "../values/unshared.ts"
import * as ValueLimits from "../values/ValueLimits.ts"

/** The functions fail with a message. The caller limits the length of the text. */
export interface JsonText {
  readonly encode: (value: unknown) => Result.Result<string, string>
  /** Fails with a lower bound of the text's length, without building it, if that bound exceeds `lengthMax`. */
  readonly encodeWithin: (
    value: unknown,
    lengthMax: number
  ) => Result.Result<string, string | number>
  readonly decode: (text: string) => Result.Result<unknown, string>
  /** Without the checks of `ValueLimits.ts`, which an earlier release did not have. */
  readonly decodeStored: JsonText["decode"]
}

export const jsonText = memoize((schema: Schema.Top): JsonText => {
  const codec = exactJsonWith(schema, withIsoDates)
  const encode = Schema.encodeUnknownResult(codec)
  const decodeMarked = Schema.decodeUnknownResult(codec)
  const decodePlain = Schema.decodeUnknownResult(
    withIsoDates(Schema.toCodecJson(unshared(schema))) as Schema.Codec<unknown, unknown>
  )
  const profile = ValueLimits.profileOf(schema.ast)
  const decodeStored: JsonText["decode"] = (text) =>
    Result.flatMap(parse(text), (json) =>
      Result.mapError((JsonMarks.mayBeIn(text) ? decodeMarked : decodePlain)(json), messageOf)
    )
  const toJson = (value: unknown) => {
    const canExceed = profile.canBeDeep || profile.hasBigNumbers
    const excess = canExceed ? ValueLimits.excessOf(value) : undefined
    if (excess !== undefined) return Result.fail(excess)
    return Result.mapBoth(encode(value), {
      onSuccess: (json) => json ?? null,
      onFailure: messageOf
    })
  }
  return {
    encode: (value) => Result.map(toJson(value), JsonMarks.stringify),
    encodeWithin: (value, lengthMax) =>
      Result.flatMap(toJson(value), (json) => {
        const length = JsonMarks.lengthAtLeast(json)
        return length > lengthMax ? Result.fail(length) : Result.succeed(JsonMarks.stringify(json))
      }),
    decode: (text) => {
      // The search for marks also enters the fields that the schema drops.
      const measured =
        profile.canBeDeep || JsonMarks.mayBeIn(text) ? ValueLimits.measureJson(text, profile) : 0
      if (typeof measured === "string") return Result.fail(measured)
      if (!profile.hasBigNumbers) return decodeStored(text)
      return parse(text).pipe(
        Result.flatMap(() => unless(ValueLimits.excessOfEncoded(JSON.parse(text)), text)),
        Result.flatMap(decodeStored),
        Result.flatMap((value) => unless(ValueLimits.excessOf(value), value))
      )
    },
    decodeStored
  }
})

const unless = <A>(excess: string | undefined, value: A) =>
  excess === undefined ? Result.succeed(value) : Result.fail(excess)

const parse = (text: string) =>
  Result.try({ try: () => JsonMarks.parse(text), catch: () => "it is not JSON" })

/** Truncated, because a message may quote the whole value. */
const messageOf = ({ message }: { readonly message: string }) => message.slice(0, 2000)
