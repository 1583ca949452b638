/** The lookup of a user, which ends sessions. */
import { assert } from "@effect/vitest"
import { DateTime, Effect, Fiber, Layer, Option, Stream } from "effect"
import { sessionEnded } from "@distri/rpc/request/denial"
import { address, startClient } from "../../../harness/cloud.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { settle } from "./liveCloud.ts"
import { once } from "./mutations.ts"
import {
  Cached,
  Endless,
  Guarded,
  inOrgs,
  Look,
  lookup,
  Me,
  OfNobody,
  Plain,
  Public,
  Quick,
  refusalOf,
  Run,
  seats,
  sessions,
  start,
  test,
  Tickets
} from "./tenants.ts"

const hi = Effect.succeed("hi")
const refused = "NotAuthorized"
const rules = Tickets.rules(Me, { read: inOrgs })

test("[AC1] [AC2] a logout ends each kind of call, live query and stream, on all nodes", function* (takeLog) {
  const { call, client, live, payloadOf, store } = yield* start(undefined, { size: 3 })
  const views = [yield* live(Look, hi), yield* live(Guarded, hi), yield* live(Guarded, hi, "amy")]
  const stream = yield* Stream.runDrain(client.stream(Endless, undefined)).pipe(
    Me.as({ id: "ada" }),
    Effect.flip,
    Effect.forkChild
  )
  const services = [Look, Run, Guarded, Quick, Plain, Public, Cached]
  const results = Effect.forEach([7401, 7402, 7403], (port) =>
    Effect.forEach(services, (service) => call(service, hi, "ada", { node: address(port) }))
  ).pipe(Effect.map((all) => [...new Set(all.flat())]))
  assert.deepEqual(yield* results, ["hi", "cached"])
  yield* Effect.sleep("2 seconds")
  assert.isUndefined(stream.pollUnsafe())

  yield* store(sessions.delete("ada"))
  assert.deepEqual(yield* results, [refused])
  assert.include((yield* Effect.timeout(Fiber.join(stream), "2 seconds")).toString(), sessionEnded)
  assert.equal(yield* call(OfNobody, Me.as({ id: "ada" })(Look.run(payloadOf(hi)))), refused)
  assert.equal(yield* client.call(Public, payloadOf(hi)), "hi")
  yield* Effect.andThen(store(sessions.add({ _id: "ada" })), settle)
  assert.deepEqual(views, [["hi", refused, "hi"], ["hi", refused, "hi"], ["hi"]])
  assert.notInclude(takeLog(), "failed (")
})

test("[AC1] a session that expires ends a live query", function* () {
  const { live, store } = yield* start()
  const until = DateTime.toDate(DateTime.add(yield* DateTime.now, { seconds: 2 }))
  yield* store(sessions.update("ada", { set: { until } }))
  const seen = yield* live(Guarded, hi)
  yield* Effect.sleep("4 seconds")
  assert.deepEqual(seen, ["hi", refused])
})

onPostgres(test)(
  "[AC1] [AC2] a logout ends calls on all nodes, a live query and a stream",
  function* () {
    const { call, client, live, store } = yield* start(undefined, { size: 3 })
    const seen = yield* live(Guarded, hi)
    const stream = yield* Stream.runDrain(client.stream(Endless, undefined)).pipe(
      Me.as({ id: "ada" }),
      Effect.flip,
      Effect.forkChild
    )
    yield* Effect.all([client.synced!, store(sessions.delete("ada")), client.synced!])
    assert.deepEqual(seen, ["hi", refused])
    for (const port of [7401, 7402, 7403])
      for (const service of [Look, Run, Quick, Plain])
        assert.equal(yield* call(service, hi, "ada", { node: address(port) }), refused)
    assert.include(String(yield* Fiber.join(stream)), sessionEnded)
  }
)

onPostgres(test)(
  "[AC1] a mutation does not commit after a logout that has overtaken it",
  function* () {
    const { call, store } = yield* start()
    const logout = yield* once(store(sessions.delete("ada")))
    assert.equal(yield* call(Run, Effect.andThen(logout, seats.delete("ada"))), refused)
    assert.equal(yield* store(seats.count()), 3)
  }
)

onPostgres(test)(
  "[AC1] the retry of a logout gets its result, and a refused key works after a login",
  function* () {
    const { call, store } = yield* start()
    const logout = call(Run, Effect.as(sessions.delete("ada"), "bye"), "ada", {
      idempotencyKey: "1"
    })
    const greet = call(Run, hi, "ada", { idempotencyKey: "2" })
    assert.deepEqual(yield* Effect.all([logout, logout, greet]), ["bye", "bye", refused])
    yield* store(sessions.add({ _id: "ada" }))
    assert.equal(yield* greet, "hi")
  }
)

onPostgres(test)("[AC1] a node that has not heard of a login does not refuse it", function* () {
  const { call, payloadOf } = yield* start(undefined, { size: 3 })
  const other = yield* startClient([7401, 7402, 7403], 3)
  for (const service of [Quick, Run])
    for (const port of [7401, 7402, 7403]) {
      const _id = `${service._tag} ${port}`
      yield* other.call(OfNobody, payloadOf(sessions.add({ _id })))
      assert.equal(yield* call(service, hi, _id, { node: address(port) }), "hi")
    }
})

test("[AC1] all lookups run, and only a plain yes admits", function* (takeLog) {
  let value: unknown = true
  const { call } = yield* start(
    Layer.mergeAll(
      lookup,
      rules,
      Me.toLayer(() => Effect.succeed(value))
    )
  )
  assert.deepEqual([yield* call(Look, hi), yield* call(Look, hi, "eve")], ["hi", refused])
  for (value of [undefined, false, null, Option.none(), [], 0])
    assert.equal(yield* call(Look, hi), refused)
  value = sessions.getOrFail("ada")
  assert.equal(yield* call(Look, hi), "ServiceFailed")
  assert.include(takeLog(), "the lookup of Me returned an Effect that was not yielded")
})

test("[AC9] a node that was not given the lookup does not start", function* () {
  assert.include(yield* refusalOf(start(rules)), "provide Me.toLayer(...) to the layer of the node")
})
