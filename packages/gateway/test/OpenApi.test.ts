import { Collection, Service } from "@distri/core"
import { assert } from "@effect/vitest"
import { Validator } from "@seriousme/openapi-schema-validator"
import { Effect, Schema } from "effect"
import { long } from "../../harness/tags.ts"
import { Buy, byToken, Count, Echo, Hold, Notes, start, Sum, test } from "./support.ts"

interface Tree {
  readonly children: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({
  children: Schema.Array(Schema.suspend(() => Tree))
})
/** Has the name of one of the gateway's own schemas. */
class Problem extends Schema.Class<Problem>("Problem")({ _id: Schema.String, tree: Tree }) {}
const Grow = Service.make("shop/Grow {it}", { payload: Tree, success: Schema.Option(Problem) })
const Problems = Collection.make("problems", { document: Problem as never })

long(test)(
  "[GW11] a validator accepts the OpenAPI document, which has the schemas of the routes",
  function* () {
    const { send } = yield* start({
      ...byToken,
      services: [Buy, Count, Echo, Grow, Hold, Sum],
      collections: [Notes, Problems]
    })
    const { json } = yield* send("GET /openapi.json")
    assert.deepStrictEqual(yield* Effect.promise(() => new Validator().validate(json)), {
      valid: true
    })
    const buy = json.paths["/call/Buy"].post
    assert.deepStrictEqual(Object.keys(buy.responses), [
      "200",
      "400",
      "401",
      "402",
      "422",
      "default"
    ])
    assert.deepStrictEqual(buy.requestBody.content["application/json"].schema.properties, {
      item: { type: "string" }
    })
    assert.deepStrictEqual(
      [buy.security, json.paths["/health/live"].get.security],
      [[{ bearer: [] }], []]
    )
    assert.deepStrictEqual(
      json.paths["/collections/notes"].post.requestBody.content["application/json"].schema.required,
      ["text"]
    )
  }
)

const bodyOf = (operation: any) => operation.requestBody.content["application/json"].schema

test("[GW11] the routes accept what the document allows, and its example", function* () {
  const document = Schema.Struct({
    _id: Schema.String,
    at: Schema.optionalKey(Schema.Date),
    size: Schema.optional(Schema.Number.check(Schema.isGreaterThan(5))),
    title: Schema.optional(Schema.String)
  })
  const { send } = yield* start({ collections: [Collection.make("notes", { document })] })
  const { paths } = (yield* send("GET /openapi.json")).json
  const { properties } = bodyOf(paths["/collections/notes"].post)
  assert.strictEqual(properties.at.format, "date-time")
  assert.notMatch(JSON.stringify(properties), /null|NaN/)
  const [example] = bodyOf(paths["/collections/notes/{id}"].patch).examples
  yield* send("PUT /collections/notes/a", {})
  assert.strictEqual((yield* send("PATCH /collections/notes/a", example)).json.modified, 1)
})

long(test)(
  "[GW11] the page embeds its script, may load from no other host, and can be removed",
  function* () {
    const title = "</script><b>shop"
    const { headers, text } = yield* (yield* start({ docs: { title } })).send("GET /docs")
    assert.include(headers["content-security-policy"], "default-src 'self'")
    assert.deepStrictEqual(
      [text.includes("/call/Buy"), text.includes(title), text.length > 1e6],
      [true, false, true]
    )
    const { refuses } = yield* start({ docs: false })
    for (const path of ["/docs", "/openapi.json"]) yield* refuses(404, "no route", `GET ${path}`)
  }
)
