/** Calls that ask a node for the JSON of their result. */
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { CloudNode, Service } from "../../../src/index.ts"
import { callOptionsOf, JsonResult } from "@distri/rpc/wire/JsonResult"
import { address, Base, startClient } from "../../../../harness/cloud.ts"
import { simulated } from "../../../../harness/simulated.ts"

class Gone extends Schema.TaggedError<Gone>()("Gone", {}) {}
const epoch = DateTime.toDateUtc(DateTime.makeUnsafe(0))
const fields = { name: Schema.String, at: Schema.Date }
const definition = { payload: Schema.String, error: Gone }
class Show extends Service.make("Show", { ...definition, success: Schema.Struct(fields) }) {}

const start = Effect.gen(function* () {
  const runs: Array<string> = []
  const handler = Show.toLayer((name) => {
    runs.push(name)
    const at = name === "invalid" ? (0 as never) : epoch
    return name === "gone" ? new Gone() : Effect.succeed({ name, at, secret: "not in the schema" })
  })
  yield* CloudNode.layer(RpcGroup.make(Show), { listen: address(1) }).pipe(
    Layer.provide([handler, Logger.layer([])]),
    Layer.build
  )
  const client = yield* startClient([1])
  const callerOf = (service: typeof Show) => {
    const options = callOptionsOf(service)
    return (name: string) => client.call(service, name, { ...options, timeout: "5 seconds" })
  }
  return { callerOf, runs }
})

simulated("a node answers with the JSON of its schema's fields, and with its errors as ever", () =>
  Effect.gen(function* () {
    const call = (yield* start).callerOf(Show)
    const result: unknown = yield* call("Åsa")
    assert.instanceOf(result, JsonResult)
    assert.equal(
      new TextDecoder().decode(result.bytes),
      '{"name":"Åsa","at":"1970-01-01T00:00:00.000Z"}'
    )
    assert.instanceOf(yield* Effect.flip(call("gone")), Gone)
    assert.equal((yield* Effect.flip(call("invalid")))._tag, "ServiceFailed")
  }).pipe(Effect.provide(Base))
)

simulated("a caller with other schemas gets the result as its own schema reads it", () =>
  Effect.gen(function* () {
    const { callerOf, runs } = yield* start
    const Narrow = Service.make("Show", {
      ...definition,
      success: Schema.Struct({ at: fields.at })
    })
    const call = callerOf(Narrow as never)
    const results = yield* Effect.all([call("a"), call("b")], { concurrency: 2 })
    for (const result of [...results, yield* call("c")])
      assert.deepEqual<unknown>(result, { at: epoch })
    assert.deepEqual(runs, ["a", "b", "c"])
  }).pipe(Effect.provide(Base))
)

it("a result with an untyped part is not asked for as JSON", () => {
  const Untyped = Service.make("Untyped", { success: Schema.Array(Schema.Unknown) })
  assert.isEmpty(Object.getOwnPropertySymbols(callOptionsOf(Untyped)))
})
