import * as Service from "@distri/core/rpc/Service"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { emptyObject, payloadDecoder } from "../src/internal/routes/payload.ts"

const payload = Schema.Struct({ text: Schema.String, count: Schema.Number })
const decode = payloadDecoder(Service.make("Count", { payload }))
const bytesOf = (text: string) => Buffer.from(text, "latin1")

it.effect("[GW20] the fields of a URL replace those of a short body, and others are dropped", () =>
  Effect.gen(function* () {
    const body = bytesOf('{"text":"body","count":1,"admin":true}')
    assert.deepEqual(yield* decode(body, { text: "url" }), { text: "url", count: 1 })
    assert.deepEqual(yield* decode(emptyObject, { text: "", count: 2 }), { text: "", count: 2 })
  })
)

it.effect.each([
  { body: '{"text":"","count":9007199254740993}', issue: "would become" },
  { body: '{"text":"","count":90071992.54740993e8}', issue: "would become" },
  { body: '{"text":"caf\xe9","count":1}', issue: "UTF-8" }
])("a short body is refused if reading would change it: $body", ({ body, issue }) =>
  Effect.map(Effect.flip(decode(bytesOf(body))), ({ json }) => assert.include(json, issue))
)
