/** What a node tells of who takes its time, and to whom. */
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Metric, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { compute, simulated } from "../../../harness/simulated.ts"
import {
  Client,
  CloudNode,
  db,
  Diagnosis,
  Load,
  Prometheus,
  Query,
  Service
} from "../../src/index.ts"
import { as, Items, Me } from "../functions/liveCloud.ts"

class Spin extends Service.make("Spin", { user: Me, payload: Schema.Int }) {}
class Count extends Query.make("Count", { user: Me, payload: Schema.Int, success: Schema.Int }) {}

const start = Effect.gen(function* () {
  const lines: Array<string> = []
  const times = { activeMs: 0, cpuMs: 0, runnableMs: 0, gcMs: 0, resumes: 0 }
  /** The cause of what `Spin` takes: its own work, unless the test says otherwise. */
  const fate = { isPaused: false }
  const spin = Effect.fnUntraced(function* (ms: number) {
    times.activeMs += ms
    if (!fate.isPaused) times.cpuMs += ms
    yield* compute(ms)
    // The signal is heard after the timers that have come due.
    if (fate.isPaused)
      yield* Effect.forkDetach(
        Effect.delay(
          Effect.sync(() => times.resumes++),
          10
        )
      )
  })
  yield* CloudNode.layer(RpcGroup.make(Spin, Count), {
    listen: address(1),
    collections: [Items],
    database: () => true
  }).pipe(
    Layer.provide([Spin.toLayer(spin), Count.toLayer(() => db(Items).count())]),
    Layer.provide(Layer.succeed(Load, { ...(yield* Load), thread: () => ({ ...times }) })),
    Layer.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
    Layer.build
  )
  const client = yield* startClient([1], 1)
  const asOperator = Client.layer({ seeds: [address(1)], operator: true })
  const operator = Context.get(yield* Layer.build(asOperator), Client)
  const diagnose = Effect.delay(operator.call(Diagnosis, undefined), "1 second")
  return { client, diagnose, fate, lines }
})

const test = (name: string, body: () => Effect.fn.Return<void, unknown, any>) =>
  simulated(
    name,
    () =>
      Effect.gen(body).pipe(
        Effect.scoped,
        Effect.provide([Base, Layer.sync(Metric.MetricRegistry, () => new Map())])
      ) as never
  )

test("[OB16] names the handler that has blocked the thread, once a minute, and none for a pause", function* () {
  const { client, diagnose, fate, lines } = yield* start
  yield* client.call(Spin, 300).pipe(as("bob"))
  assert.isEmpty((yield* diagnose).stalls)
  for (const _ of [1, 2]) yield* Effect.andThen(client.call(Spin, 3000).pipe(as("eve")), diagnose)
  fate.isPaused = true
  yield* client.call(Spin, 2000).pipe(as("bob"))

  const { stalls, time } = yield* diagnose
  assert.closeTo(time!.parties.find(({ party }) => party === "user bob")!.ms, 300, 1)
  const eve = ["handler", "Spin", "user eve", 3000]
  assert.deepStrictEqual(
    stalls.map(({ cause, ms, party, service }) => [cause, service, party, Math.round(ms)]),
    [eve, eve, ["paused", undefined, undefined, 2000]]
  )
  const logged = lines.filter((line) => /the thread|the event loop stalled/.test(line))
  assert.lengthOf(logged, 2)
  assert.match(logged[0]!, /^Spin blocked the thread for 3\.0 s, for user eve\. /)
  assert.match(logged[1]!, /^the event loop stalled for at least 2\.0 s: the process was stopped/)
  assert.match(yield* Prometheus.text, /distri_node_stalled_seconds_total\{.*"handler".*\} 6/)
})

test("[OB17] [OB18] only the operator learns who takes the time and holds the subscriptions", function* () {
  const { client, diagnose } = yield* start
  yield* client.collection(Items).add({ _id: "a", count: 1, shelf: "top" })
  for (let tab = 0; tab < 30; tab++)
    yield* client.subscribe!(Count, tab, () => {}).pipe(as("mallory"))
  yield* client.subscribe!(Count, 0, () => {}).pipe(as("bob"))
  yield* client.call(Spin, 20).pipe(as("bob"))
  yield* client.call(Spin, 900).pipe(as("eve"))

  const { database, subscribers, time } = yield* diagnose
  assert.deepInclude(time!.parties[0], { party: "user eve", service: "Spin" })
  assert.deepInclude(time!.services[0], { party: "user eve", service: "Spin" })
  assert.deepStrictEqual(subscribers, [
    { party: "user mallory", subscriptions: 30 },
    { party: "user bob", subscriptions: 1 }
  ])
  assert.deepInclude(database!.largest[0], { name: Items.collection, documents: 1 })

  const forAnyone = yield* client.call(Diagnosis, undefined)
  assert.lengthOf(forAnyone.stalls, 1)
  assert.notInclude(JSON.stringify(forAnyone), Items.collection)
  for (const text of [JSON.stringify(forAnyone), yield* Prometheus.text])
    assert.notMatch(text, /\b(eve|bob|mallory)\b/)
})
