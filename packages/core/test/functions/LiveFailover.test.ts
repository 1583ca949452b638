/** Live queries while nodes fail, fall behind, drain and are replaced. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Result from "effect/Result"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Stream from "effect/Stream"
import * as LiveGroups from "../../src/client/live/LiveGroups.ts"
import { MemoryTransport, type Query } from "../../src/index.ts"
import { Transport } from "@distri/rpc/transport/Transport"
import { address, NodeServices } from "../../../harness/cloud.ts"
import { leaderOf, until } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"
import {
  Behind,
  type Cloud,
  connect,
  Count,
  follow,
  Items,
  scrape,
  settle,
  shown,
  test,
  Top,
  Totals
} from "./liveCloud.ts"

const three = { ports: [1, 2, 3] }
const x = { id: "x", ms: 0 }
const nowMs = Clock.currentTimeMillis

/** A client whose stream will be on a follower, and a writer that uses only the leader. */
const onFollower = Effect.fnUntraced(function* ({ nodes }: Pick<Cloud, "nodes">) {
  yield* Effect.forEach(nodes, (node) =>
    until(node, ({ role }) => role === "leader" || role === "voter")
  )
  const leader = yield* leaderOf(nodes)
  const follower = nodes.find((node) => node !== leader)!
  const [reader, writer] = yield* Effect.all([connect([follower.port]), connect([leader.port])])
  const stored = writer.collection(Items)
  const set = (count: number) =>
    stored.update("x", { set: { count, shelf: "a" } }, { upsert: true })
  return { follower, leader, reader, set, stored }
})

const offering = (...queries: ReadonlyArray<Query.Any>) =>
  Effect.provideService(NodeServices, RpcGroup.make(...queries) as never)

const isolate = ({ network }: Pick<Cloud, "network">, port: number) =>
  network.block((from, to) => from === port || to === port)

test("[FN7][FN15] after a reconnect, results are held back until all are answered", function* ({
  client,
  set
}) {
  const screens: Array<string> = []
  const onChange = () => screens.push(all.map(({ current }) => shown(current())).join())
  const all: Array<Query.Subscription<unknown, unknown>> = yield* Effect.all([
    client.subscribe(Count, x, onChange),
    client.subscribe(Behind, "x", onChange).pipe(RpcClient.withHeaders({ wait: "500" }))
  ])
  yield* client.synced
  yield* (yield* MemoryTransport.MemoryNetwork).cut(address(1))
  yield* set("x", 1)
  const synced = yield* Effect.forkChild(client.synced)
  yield* Effect.sleep(400)
  assert.deepEqual([screens.at(-1), synced.pollUnsafe()], ["0,x", undefined])
  yield* Fiber.join(synced)
  assert.equal(screens.at(-1), "1,x")
})

long(test)(
  "[FN10][FN15] a client leaves a node that is cut off",
  function* (cloud) {
    const { follower, reader, set } = yield* onFollower(cloud)
    const seen = yield* follow(reader, Count, x)
    yield* reader.synced
    yield* isolate(cloud, follower.port)
    yield* Effect.andThen(set(1), Effect.sleep("7 seconds"))
    assert.deepEqual(seen, [0, 1])
    yield* Effect.andThen(set(2), reader.synced)
    assert.deepEqual(seen, [0, 1, 2])
    yield* cloud.network.block(() => false)
  },
  three
)

long(test)(
  "[FN7][FN15] neither a first result nor synced comes from a node that is behind",
  function* (cloud) {
    const { follower, reader, set } = yield* onFollower(cloud)
    const old = yield* follow(reader, Count, x)
    const newcomer = yield* connect([follower.port])
    yield* reader.synced
    yield* Effect.andThen(isolate(cloud, follower.port), set(1))
    const first = yield* follow(newcomer, Count, x)
    yield* reader.synced
    assert.deepEqual(old, [0, 1])
    yield* newcomer.synced
    assert.deepEqual(first, [1])
    yield* cloud.network.block(() => false)
  },
  three
)

long(test)(
  "[LM26] a follower with subscribers hears of each commit at once",
  function* (cloud) {
    const { reader, stored } = yield* onFollower(cloud)
    let seenAtMs = 0
    const clock = yield* Clock.Clock
    yield* reader.subscribe(Totals, "count", () => (seenAtMs = clock.currentTimeMillisUnsafe()))
    // Eight entries at once are a burst, after which the leader would delay its commit index by 20 ms.
    const burst = Effect.replicateEffect(stored.add({ shelf: "a", count: 0 }), 8, {
      concurrency: 8
    })
    const delays = []
    for (let at = 0; at < 30; at += 1) {
      const writtenAtMs = yield* Effect.andThen(burst, nowMs)
      yield* settle
      delays.push(seenAtMs - writtenAtMs)
    }
    assert.isBelow(Math.max(...delays.slice(2)), 15)
  },
  { ...three, tick: 100 }
)

long(test)(
  "[FN7] a drain waits a second for its streams, whose clients miss nothing",
  function* (cloud) {
    const { follower, reader, set } = yield* onFollower(cloud)
    const seen = yield* follow(reader, Count, x)
    yield* reader.synced
    const stop = yield* Effect.forkChild(Effect.timeout(follower.stop, "1500 millis"))
    for (let count = 1; count <= 20; count += 1) yield* Effect.andThen(set(count), settle)
    yield* Fiber.join(stop)
    assert.deepEqual(
      seen,
      seen.toSorted((a, b) => Number(a) - Number(b))
    )
    assert.equal(seen.at(-1), 20)
  },
  three
)

long(test)(
  "[FN8] a node that restores a snapshot repeats its runs",
  function* ({ network, probe }) {
    const nodes = yield* network.startAll([11, 12, 13], {
      database: () => true,
      cluster: "small",
      log: { retainedMaxBytes: 2 ** 20 }
    })
    const { follower, reader, set, stored } = yield* onFollower({ nodes })
    yield* stored.create
    const seen = yield* Effect.all([follow(reader, Count, x), follow(reader, Top, "empty")])
    yield* reader.synced
    yield* isolate({ network }, follower.port)
    yield* set(1)
    for (let at = 0; at < 25; at += 1)
      yield* stored.update(
        "big",
        { set: { shelf: "b".repeat(50_000), count: at } },
        { upsert: true }
      )
    yield* Effect.andThen(
      network.block(() => false),
      Effect.sleep("2 seconds")
    )
    assert.deepEqual(
      [seen, probe.runs],
      [
        [[0, 1], [[]]],
        ["count x", "top", "count x", "top"]
      ]
    )
    assert.deepEqual(yield* scrape("distri_live_streams", `:${follower.port}`), [1])
  }
)

long(test)(
  "[FN7] a stream moves to a node that has its query, or waits for one",
  function* ({ network }) {
    const options = { cluster: "rolling" }
    yield* network.start(11, [], options).pipe(offering())
    const client = yield* connect([11])
    const top = yield* follow(client, Top, "a")
    yield* client.synced
    assert.deepEqual(top, ["ServiceNotFound"])
    yield* network.start(12, [11], options).pipe(offering(Top))
    yield* Effect.sleep("5 seconds")
    const count = yield* follow(client, Count, x)
    yield* client.synced
    yield* network.start(13, [11], options).pipe(offering(Top, Count))
    yield* Effect.sleep("5 seconds")
    yield* network.start(14, [11], options).pipe(offering(Top, Count, Totals))
    yield* Effect.sleep("15 seconds")
    const totals = yield* follow(client, Totals, "count")
    yield* client.synced
    assert.deepEqual([top, count, totals], [["ServiceNotFound", []], ["ServiceNotFound", 0], [0]])
  }
)

test("[FN7] results follow a cloud that has started a new log", function* ({
  client,
  network,
  nodes,
  set
}) {
  for (let count = 1; count <= 20; count += 1) yield* set("x", count)
  const results: Array<Query.Result<number>> = []
  yield* client.subscribe(Count, x, (result) => results.push(Result.getOrThrow(result)))
  yield* client.synced
  yield* Effect.andThen(nodes[0]!.crash, network.start(1, [], { database: () => true }))
  yield* client.synced
  assert.deepEqual(
    results.map(({ value }) => value),
    [20, 0]
  )
  assert.isBelow(results[1]!.version, results[0]!.version)
})

test("without a cloud, a new subscription says why, and an old one keeps its result", function* ({
  client,
  nodes
}) {
  const old = yield* follow(client, Count, x)
  yield* Effect.andThen(client.synced, nodes[0]!.crash)
  const error = yield* client
    .live(Top, "a")
    .pipe(Stream.runDrain, Effect.flip, Effect.timeout("62 seconds"))
  assert.deepEqual([error._tag, old], ["CloudUnreachable", [0]])
})

long(test)(
  "the streams of many groups spread over the nodes",
  function* () {
    const client = yield* connect([1], /* warm */ 3)
    yield* Effect.sleep("5 seconds")
    const open = yield* LiveGroups.make(client, { spread: true, filledAt: 1 })
    for (let at = 0; at < 6; at += 1) open(() => {}).subscribe({ query: "Top", payload: '"a"' }, at)
    yield* Effect.sleep(500)
    assert.deepEqual(yield* scrape("distri_live_streams"), [2, 2, 2])
  },
  three
)

long(test)(
  "[FN7] a client that cannot reach the node with its query keeps its other results",
  function* ({ network, runsOf }) {
    const options = { cluster: "rolling" }
    yield* network.start(11, [], options).pipe(offering(Top))
    yield* network.start(12, [11], options).pipe(offering(Top, Count))
    const transport = yield* Transport
    const client = yield* Effect.provideService(connect([11]), Transport, {
      ...transport,
      dial: (to) => transport.dial(to === address(11) ? to : address(99))
    })
    yield* Effect.sleep("3 seconds")
    const seen = yield* Effect.all([follow(client, Top, "a"), follow(client, Count, x)])
    yield* Effect.timeout(client.synced, "2 seconds")
    assert.deepEqual(seen, [[[]], ["ServiceNotFound"]])
    // Each attempt to move would subscribe anew.
    const runs = runsOf("top")
    yield* Effect.sleep("20 seconds")
    assert.equal(runsOf("top"), runs)
  }
)
