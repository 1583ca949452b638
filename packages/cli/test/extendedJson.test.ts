import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { parse } from "../src/values/extendedJson.ts"

it.effect("keeps field names with an escape, and those that look like its own encoding", () =>
  Effect.gen(function* () {
    for (const document of [{ "a\nb": 1 }, { "$hex:6100": 1 }])
      assert.deepStrictEqual(yield* parse(JSON.stringify(document)), document)
  })
)

it.effect("names a field with an escape in an error", () =>
  Effect.gen(function* () {
    const error = yield* Effect.flip(parse(JSON.stringify({ 'a"b': { $date: "never" } })))
    assert.match(error, /^a"b: /)
  })
)
