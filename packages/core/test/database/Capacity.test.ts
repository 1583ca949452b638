import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Diagnosis } from "@distri/features/monitoring/StatusServices"
import * as Capacity from "@distri/database/node/pure/Capacity"
import { Load } from "@distri/rpc/base/Load"
import { Base, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"

const mebibyte = 2 ** 20
const fixed = { maxBytes: 2 ** 30, maxDocuments: 1_000_000, memory: Infinity }
const byHeap = { maxBytes: Infinity, maxDocuments: Infinity, memory: 400 * mebibyte }

it.each<[string, Parameters<typeof Capacity.ofNode>, Capacity.Amounts]>([
  ["a known heap", [{}, false, 1032 * mebibyte], byHeap],
  ["an unknown heap", [{}, false], fixed],
  ["an option", [{ maxDocuments: 5 }, false, 1032 * mebibyte], { ...byHeap, maxDocuments: 5 }],
  ["an engine and an unknown heap", [{}, true], { ...byHeap, memory: Infinity }]
])("[FL8] the limits of a node with %s", (_, given, expected) => {
  assert.deepEqual(Capacity.ofNode(...given), expected)
})

it("[FL9] each limit of a cloud is the lowest of its nodes", () => {
  const configured = { node: "configured", limits: fixed }
  const small = { node: "small", limits: { ...byHeap, memory: mebibyte } }
  assert.deepEqual(
    Capacity.ofCloud(byHeap, [configured, small, { node: "same", limits: byHeap }]),
    {
      ...fixed,
      memory: mebibyte,
      setBy: { maxBytes: configured, maxDocuments: configured, memory: small }
    }
  )
})

const withHeap = (mebibytes: number) => {
  const spare = { bytes: Infinity }
  return Effect.provideService(Load, {
    sample: Effect.succeed({ eventLoopP99Ms: 0, heapRatio: 0 }),
    cores: 1,
    memory: { heapBytes: mebibytes * mebibyte, spare: () => spare, collect: () => {} }
  })
}

simulated("[FL9] all nodes refuse what the smallest cannot hold, until that has more memory", () =>
  Effect.gen(function* () {
    const { start } = yield* makeNetwork
    const ports = [1, 2, 3]
    const large = [yield* withHeap(1024)(start(1, []))]
    large.push(yield* withHeap(1024)(start(2, [1])))
    // Its database may take 1 MiB.
    const small = yield* withHeap(16)(start(3, [1]))
    yield* Effect.sleep("10 seconds")
    assert.notEqual(yield* leaderOf([...large, small]), small)
    const client = yield* startClient(ports, 3)
    const { count, execute } = client.documents
    yield* execute({ _tag: "CreateCollection", collection: "a" })
    const document = { text: "x".repeat(30_000) }
    const add = execute({ _tag: "AddDocument", collection: "a", document })
    assert.equal(
      (yield* Effect.flip(Effect.replicateEffect(add, 50, { discard: true })))._tag,
      "DatabaseFull"
    )
    assert.equal(yield* count("a"), 35)

    const follower = large.find((node) => node.port === 2)!
    const { database } = yield* client.call(Diagnosis, undefined, { node: follower.node.address })
    assert.isTrue(database!.isFull)
    assert.include(database!.cure, "127.0.0.1:3 has the least")

    yield* small.stop
    yield* withHeap(1024)(start(3, [1]))
    yield* Effect.sleep("5 seconds")
    yield* add
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[FL9] a small compute-only node lowers no limit, and takes those of the others", () =>
  Effect.gen(function* () {
    const { start } = yield* makeNetwork
    const large = yield* withHeap(1024)(start(1, []))
    const small = yield* withHeap(16)(start(2, [1], { voter: false }))
    yield* Effect.sleep("5 seconds")
    const { call, documents } = yield* startClient([1, 2], 2)
    yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
    const document = { text: "x".repeat(30_000) }
    const add = documents.execute({ _tag: "AddDocument", collection: "a", document })
    yield* Effect.replicateEffect(add, 50, { discard: true })
    for (const { node } of [large, small])
      assert.isFalse((yield* call(Diagnosis, undefined, { node: node.address })).database!.isFull)
  }).pipe(Effect.scoped, Effect.provide(Base))
)
