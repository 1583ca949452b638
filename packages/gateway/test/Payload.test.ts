import * as Service from "@distri/rpc/service/Service"
import * as Query from "@distri/functions/Query"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { emptyObject, payloadDecoder, urlDecoder } from "../src/routes/payload.ts"

const payload = Schema.Struct({ text: Schema.String, count: Schema.Number })
const decode = payloadDecoder(Service.make("Count", { payload }))
const bytesOf = (text: string) => Buffer.from(text, "latin1")

it.effect("[GW20] the fields of a URL replace those of a short body", () =>
  Effect.gen(function* () {
    const body = bytesOf('{"text":"body","count":1}')
    assert.deepEqual(yield* decode(body, { text: "url" }), { text: "url", count: 1 })
    assert.deepEqual(yield* decode(emptyObject, { text: "", count: 2 }), { text: "", count: 2 })
  })
)

it.effect.each([0, 300])(
  "[SC5] only a query drops an unknown field of a body of %i letters",
  (length) =>
    Effect.gen(function* () {
      const known = { text: "a".repeat(length), count: 1 }
      const body = bytesOf(JSON.stringify({ ...known, dryRun: true }))
      assert.include((yield* Effect.flip(decode(body))).json, '"path":["dryRun"]')
      assert.deepEqual(yield* payloadDecoder(Query.make("Count", { payload }))(body), known)
    })
)

it("[SC5] an unknown parameter is refused, except in a GET and beside a form", () => {
  const service = Service.make("Count", { payload })
  const accepts = (method: "DELETE" | "GET" | "POST", form?: []) =>
    urlDecoder(
      service,
      { method, path: "/a", parameters: [] },
      new Map(),
      false
    )({ path: "/a", search: "dryRun=true" } as never, form)._tag === "Success"
  assert.deepEqual(
    [accepts("DELETE"), accepts("POST"), accepts("POST", []), accepts("GET")],
    [false, false, true, true]
  )
})

it.effect.each([
  { body: '{"text":"","count":9007199254740993}', issue: "would become" },
  { body: '{"text":"","count":90071992.54740993e8}', issue: "would become" },
  { body: '{"text":"caf\xe9","count":1}', issue: "UTF-8" }
])("a short body is refused if reading would change it: $body", ({ body, issue }) =>
  Effect.map(Effect.flip(decode(bytesOf(body))), ({ json }) => assert.include(json, issue))
)
