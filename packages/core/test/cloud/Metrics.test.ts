import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Metric from "effect/Metric"
import { Diagnosis } from "@distri/features/monitoring/StatusServices"
import * as Prometheus from "@distri/features/monitoring/Prometheus"
import { Transport } from "@distri/rpc/transport/Transport"
import { Client } from "../../src/Client.ts"
import { simulated } from "../../../harness/simulated.ts"
import {
  address,
  Base,
  Broken,
  Gate,
  Held,
  Length,
  startClient,
  startNode
} from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"

const Isolated = Layer.merge(
  Base,
  Layer.sync(Metric.MetricRegistry, () => new Map())
)

/** Returns a function that finds the values of the series whose lines contain all `parts`. */
const scrape = Effect.map(
  Prometheus.text,
  (text) =>
    (...parts: ReadonlyArray<string>) =>
      text
        .split("\n")
        .filter((line) => !line.startsWith("#") && parts.every((part) => line.includes(part)))
        .map((line) => Number(line.split(" ").at(-1)))
)

const create = { _tag: "CreateCollection", collection: "notes" } as const
const add = { _tag: "AddDocument", collection: "notes", document: {} } as const

simulated("[OB7][OB8] counts and times requests by service and error", () =>
  Effect.gen(function* () {
    const node = yield* startNode(1)
    const Timed = Client.layer({ seeds: [address(1)], timeCalls: true })
    const { call, sendData } = Context.get(yield* Layer.build(Timed), Client)
    for (const text of ["a", "b", ""]) yield* Effect.ignore(call(Length, { text }))
    yield* Effect.ignore(call(Broken, undefined))
    yield* Effect.ignore(sendData(new Uint8Array(), "Typo", { node: address(1) }))
    yield* Effect.forkScoped(Effect.delay(Deferred.succeed((yield* Gate).open, undefined), 400))
    yield* call(Held, undefined)

    const values = yield* scrape
    for (const side of ["client", "server"]) {
      const name = `rpc_${side}_call_duration_seconds`
      assert.deepStrictEqual(values(`${name}_count`, "Length"), [2, 1])
      assert.deepStrictEqual(values(`${name}_count`, 'error_type="NoGood"'), [1])
      assert.deepStrictEqual(values(`${name}_count`, "Broken", "ServiceFailed"), [1])
      assert.deepStrictEqual(values(name, "Held", 'le="0.25"'), [0])
      assert.deepStrictEqual(values(name, "Held", 'le="0.5"'), [1])
      assert.closeTo(values(`${name}_sum`, "Held")[0]!, 0.4, 0.03)
    }
    assert.deepInclude(yield* node.stats, { completed: 4, failed: 1 })
    assert.deepStrictEqual(values("distri_requests_ended_total"), [4, 1, 0, 0])
    assert.deepStrictEqual(values("distri_requests_refused_total", "ServiceNotFound"), [1])
    assert.deepStrictEqual(values("distri_client_failed_attempts_total", "ServiceNotFound"), [1])
    assert.deepStrictEqual(values("_count", 'rpc_method="_OTHER"'), [1])
    assert.isEmpty(values("Typo"))
  }).pipe(Effect.scoped, Effect.provide(Isolated))
)

long(simulated)(
  "[OB7] shows the leader, the database's size and a node that lags, until the nodes stop",
  () =>
    Effect.gen(function* () {
      const transport = yield* Transport
      let dropsEntries = false
      const [logKind, reportKinds] = [9, [8, 10]]
      const reported = Latch.makeUnsafe()
      const dial: typeof transport.dial = (to) =>
        Effect.map(transport.dial(to), ({ close, receive, remote, send }) => ({
          close,
          receive,
          remote,
          send: (head, body) => {
            if (to !== address(3)) return send(head, body)
            if (reportKinds.includes(head[0]!)) reported.openUnsafe()
            return dropsEntries && head[0] === logKind ? Effect.void : send(head, body)
          }
        }))
      const leader = startNode(1, [], { databaseLimits: { maxDocuments: 4 } })
      yield* Effect.provideService(leader, Transport, { ...transport, dial })
      for (const port of [2, 3]) yield* startNode(port, [1])
      const { documents } = yield* startClient([1], 1)
      yield* documents.execute(create)
      yield* Effect.sleep(2000)
      assert.deepStrictEqual((yield* scrape)("distri_log_lag"), [0, 0, 0])
      // The leader reports its version once a second, and the follower must get a report before it campaigns.
      yield* reported.close
      yield* Effect.andThen(reported.await, Effect.sleep(500))
      dropsEntries = true
      for (let n = 0; n < 3; n++) yield* documents.execute(add)
      yield* Effect.sleep(600)

      const values = yield* scrape
      dropsEntries = false
      assert.deepStrictEqual(values("distri_log_is_leader"), [1, 0, 0])
      assert.deepStrictEqual(values("distri_log_has_leader"), [1, 1, 1])
      assert.deepStrictEqual(values("distri_database_documents"), [3, 3, 0])
      assert.deepStrictEqual(values("distri_log_lag"), [0, 0, 3])
      assert.strictEqual(values("distri_database_utilization")[0], 0.75)
      assert.isAbove(values("distri_database_size_bytes")[0]!, 0)
      assert.isEmpty([...values("NaN"), ...values("JoinLog"), ...values("rpc_client")])
    }).pipe(
      Effect.scoped,
      Effect.andThen(Effect.map(scrape, (values) => assert.isEmpty(values("distri_node=")))),
      Effect.provide(Isolated)
    )
)

long(simulated)("[OB7] a node that is left without a majority reports no leader", () =>
  Effect.gen(function* () {
    const nodes = yield* (yield* makeNetwork).startAll([1, 2, 3])
    const leader = yield* leaderOf(nodes)
    const [first, second] = nodes.filter((node) => node !== leader)
    yield* Effect.andThen(first!.crash, Effect.sleep(3000))
    assert.deepStrictEqual((yield* scrape)("fault_tolerance", leader.node.node), [0])
    yield* Effect.andThen(leader.crash, Effect.sleep(3000))
    assert.deepStrictEqual((yield* scrape)("has_leader", second!.node.node), [0])
  }).pipe(Effect.scoped, Effect.provide(Isolated))
)

simulated("[OB9] adds each suffix once, also to the application's metrics", () =>
  Effect.gen(function* () {
    for (const name of ["a.sent", "b_sent_total", "c.sent.bytes"])
      yield* Metric.update(Metric.counter(name, { attributes: { unit: "By" } }), 1)
    assert.deepStrictEqual((yield* scrape)("_sent_bytes_total "), [1, 1, 1])
  }).pipe(Effect.provide(Isolated))
)

simulated("[FL7] a node forecasts its growth in its log, its stats and its metrics", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    yield* Effect.provide(startNode(1, [], { databaseLimits: { maxDocuments: 2000 } }), logger)
    const { call, documents } = yield* startClient([1], 1)
    yield* documents.execute(create)
    assert.deepEqual((yield* scrape)("distri_database_time_to_full_seconds"), [365 * 86_400])
    yield* Effect.replicateEffect(Effect.delay(documents.execute(add), "10 seconds"), 33)

    const warnings = lines.filter((line) => line.includes("at the current rate"))
    assert.lengthOf(warnings, 1)
    assert.match(
      warnings[0]!,
      /full in [56] hours.*notes grows fastest.*option keep.*maxDocuments.*distri engine move/
    )
    const { forecast } = (yield* call(Diagnosis, undefined)).database!
    assert.closeTo(forecast!.fullInMs / 1000, 19_670, 700)
    // This client is not the operator.
    assert.hasAllKeys(forecast, ["fullInMs", "isSoon"])
    assert.closeTo((yield* scrape)("distri_database_time_to_full_seconds")[0]!, 19_670, 700)
    assert.deepEqual((yield* scrape)("distri_database_fastest_growing", '"notes"'), [1])
  }).pipe(Effect.scoped, Effect.provide(Isolated))
)
