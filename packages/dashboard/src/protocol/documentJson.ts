/** Documents and filters as the page writes them: JSON, with a date as `{"$date":"2026-01-31T12:00:00.000Z"}`. */
import { jsonOf } from "@distri/rpc/codec/json/JsonCodec"
import { parseDate } from "@distri/gateway/Http"
import { isObject } from "@distri/store/value/Compare"
import { fromJson, toJson } from "@distri/store/value/Json"
import type { Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"

export const stringify = (value: Value) =>
  JSON.stringify(toJson(value), (name, member) =>
    name === "$date" ? new Date(member).toISOString() : member
  )

/** Fails with the reason. */
export const parseObject = Effect.fnUntraced(function* (text: string) {
  // The pattern cannot match inside a JSON string, where the quotes would be escaped. An invalid date
  // becomes null, which `fromJson` rejects.
  const withMillis = text.replaceAll(
    /\{\s*"\$date"\s*:\s*"([^"]*)"/g,
    (_, date: string) => `{"$date":${parseDate(date)?.getTime() ?? null}`
  )
  const parsed = fromJson(yield* jsonOf(withMillis))
  if (parsed._tag !== "Value") return yield* Effect.fail(parsed.issue)
  return isObject(parsed.value) ? parsed.value : yield* Effect.fail("it is not an object")
})
