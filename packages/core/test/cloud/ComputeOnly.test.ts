/** Nodes with `voter: false`. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Cause, Clock, Effect, Fiber, Stream } from "effect"
import { address, Base, Length, startClient, startNode } from "../../../harness/cloud.ts"
import { makeNetwork, type Running } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { GetDocument } from "@distri/database/node/DatabaseServices"
import { TakeBackup } from "../../src/index.ts"
import { Disk } from "@distri/log/storage/Disk"
import { bodyOf, Items, items, tagOf, test } from "../functions/mutations.ts"

const computeOnly = { voter: false }
const onDisk = (port: number) => ({ data: `/${port}`, log: { segmentBytes: 65_536 } })
const roleOf = ({ node }: Running) => Effect.map(node.stats, ({ role }) => role)

const onNetwork = (
  name: string,
  body: (network: Effect.Success<typeof makeNetwork>) => Generator<any, void, any>
) =>
  simulated(
    name,
    () =>
      Effect.flatMap(makeNetwork, (network) => Effect.gen(() => body(network))).pipe(
        Effect.scoped,
        Effect.provide(Base),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      ) as Effect.Effect<void>
  )

test("[LM28] they join, serve, stop and crash, and the members stay the same", function* (cloud) {
  // With one more node that counts, this replica would get a vote.
  yield* cloud.start(7402)
  cloud.takeLog()
  const startedMs = yield* Clock.currentTimeMillis
  const one = yield* cloud.start(7301, computeOnly)
  const other = yield* cloud.start(7302, computeOnly)
  yield* cloud.run(bodyOf(items.add({ _id: "a", count: 1 })), { node: address(7301) })
  assert.equal(yield* cloud.countOf("a"), 1)
  yield* one.stop
  assert.isBelow((yield* Clock.currentTimeMillis) - startedMs, 2000)
  yield* Effect.sleep("2 seconds")
  assert.equal(yield* roleOf(other), "replica")
  assert.isTrue((yield* (yield* startClient([7401])).collectStats).has(address(7302)))
  yield* other.crash
  yield* Effect.sleep("12 seconds")
  assert.deepEqual((yield* cloud.leader.node.stats).voters, [address(7401)])
  assert.notMatch(cloud.takeLog(), /membership change|730\d/)
})

onNetwork("[LM28] it joins voters on disk, and can be the seed of another", function* ({ start }) {
  yield* start(7401, [], onDisk(7401))
  yield* start(7301, [7401], computeOnly)
  const { node } = yield* start(7402, [7301], onDisk(7402))
  assert.equal((yield* node.stats).leader, address(7401))
  const withFolder = start(7302, [7401], { ...computeOnly, ...onDisk(7302) })
  yield* (yield* withFolder).stop
  assert.deepInclude(yield* (yield* withFolder).node.stats, {
    role: "replica",
    leader: address(7401)
  })
})

onNetwork(
  "[LM29] the others bootstrap, though it sorts first and is their seed",
  function* ({ start }) {
    const ports = [7301, 7401, 7402, 7403]
    const nodes = yield* Effect.forEach(
      ports,
      (port) => start(port, ports, port === 7301 ? computeOnly : onDisk(port)),
      { concurrency: "unbounded" }
    )
    for (const { node } of nodes)
      assert.sameMembers([...(yield* node.stats).voters], ports.slice(1).map(address))
  }
)

onNetwork("[LM29] a bootstrap does not wait for one that has come and gone", function* ({ start }) {
  const first = yield* Effect.forkChild(start(7401, [7402]))
  yield* Effect.timeoutOption(Effect.scoped(startNode(7301, [7401], computeOnly)), "1500 millis")
  yield* start(7402, [7401])
  assert.equal(yield* roleOf(yield* Fiber.join(first)), "leader")
})

const refusal = (seeds: ReadonlyArray<number>, options = {}) =>
  startNode(7401, seeds, { ...computeOnly, ...options }).pipe(
    Effect.scoped,
    Effect.sandbox,
    Effect.flip,
    Effect.map(Cause.pretty)
  )

onNetwork("[LM30] what cannot work is refused", function* ({ start }) {
  for (const seeds of [[], [7401]]) assert.include(yield* refusal(seeds), "add one to seeds")
  assert.include(yield* refusal([7402], { restore: "/backup" }), "cannot restore a backup")
  yield* (yield* start(7401, [], onDisk(7401))).stop
  assert.include(yield* refusal([7402], onDisk(7401)), "is that of a voter")
  assert.equal(yield* roleOf(yield* start(7401, [], onDisk(7401))), "leader")
})

onNetwork(
  "[LM31] it does not open the database that the others keep closed",
  function* ({ start }) {
    yield* start(7401, [], { database: "nodes" })
    yield* start(7301, [7401], computeOnly)
    const client = yield* startClient([7301])
    const [read, there] = [{ collection: "a", id: "a" }, { node: address(7301) }]
    assert.deepEqual(yield* client.call(Length, { text: "ab" }, there), { length: 2 })
    assert.equal(yield* tagOf(client.call(GetDocument, read, there)), "ServiceNotFound")
    assert.equal(yield* tagOf(client.call(GetDocument, read)), "NotAuthorized")
    assert.equal(
      yield* tagOf(Stream.runDrain(client.stream(TakeBackup, {}, there))),
      "ServiceNotFound"
    )
  }
)

for (const collections of [[], [Items]])
  test(`[LM31] clients of an open cloud pass one with ${collections.length} collections by`, function* (cloud) {
    yield* cloud.start(7301, { ...computeOnly, collections, capacity: 1000 })
    const client = yield* startClient([7301], 1)
    const stored = client.collection(Items)
    for (const _id of ["a", "b", "c"]) {
      assert.isDefined(yield* client.documents.describe!(Items.collection))
      const change = yield* Effect.forkChild(Stream.runHead(stored.watch()))
      yield* Effect.sleep("100 millis")
      yield* client.transaction((tx) => tx.collection(Items).add({ _id, count: 1 }))
      assert.equal((yield* stored.get(_id))._tag, "Some")
      yield* Fiber.join(change)
    }
    yield* Stream.runDrain(client.stream(TakeBackup, {}))
  })
