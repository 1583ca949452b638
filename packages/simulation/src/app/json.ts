/** Converts between the values of a schema and the JSON of a script, and draws such JSON. */
import { jsonText } from "@distri/core/rpc/codec/jsonText"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"

/** None if `value` does not fit. */
export const encode = (schema: Schema.Top, value: unknown): Option.Option<unknown> =>
  Option.map(Result.getSuccess(jsonText(schema).encode(value)), (text) => JSON.parse(text))

export const decode = (schema: Schema.Top, json: unknown): Option.Option<unknown> =>
  Result.getSuccess(jsonText(schema).decode(JSON.stringify(json ?? null)))

const arbitraryOf = memoize((schema: Schema.Top) => Arbitrary.schema(schema))

/** None if Effect cannot generate a value of the schema. */
export const sample = (schema: Schema.Top, size: number, seed: number): Option.Option<unknown> => {
  const exit = Effect.runSyncExit(
    Effect.suspend(() => Arbitrary.sampleEffect(arbitraryOf(schema), { count: 1, size, seed }))
  )
  return Exit.isSuccess(exit) ? encode(schema, exit.value[0]) : Option.none()
}
