/** Clouds that start, grow, shrink, and admit nodes that are far behind. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { AddDocument, GetDocument } from "@distri/database/node/DatabaseServices"
import { simulated } from "../../../harness/simulated.ts"
import { address, Base, startClient, startNode } from "../../../harness/cloud.ts"
import { countUp, leaderOf, makeNetwork, until } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"

const three = [7401, 7402, 7403]
const others = (port: number) => three.filter((other) => other !== port)
const create = { _tag: "CreateCollection", collection: "a" } as const

describe("a starting cloud", () => {
  simulated("[LM1] is founded once all nodes are up, and elects one leader", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const early = yield* Effect.forkChild(
        Effect.forEach([7401, 7402], (port) => start(port, others(port)), { concurrency: 2 })
      )
      // A node answers clients even without a log.
      const client = yield* startClient([7401])
      const local = { collection: "a", id: "1", consistency: "local" } as const
      const error = yield* Effect.flip(
        client.call(GetDocument, local, { node: address(7401), timeout: "1 second" })
      )
      assert.notStrictEqual(error._tag, "CollectionNotFound")
      assert.isUndefined(early.pollUnsafe())
      const last = yield* start(7403, others(7403))
      const nodes = [...(yield* Fiber.join(early)), last]
      yield* leaderOf(nodes)
      for (const node of nodes) {
        const { voters } = yield* until(node, ({ leader }) => leader !== undefined)
        assert.deepStrictEqual(voters.toSorted(), three.map(address))
      }
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated(
    "[LM2] a node joins a single-node cloud in its seeds, even if its own address sorts first",
    () =>
      Effect.gen(function* () {
        yield* startNode(7402)
        const client = yield* startClient([7402])
        yield* client.documents.execute(create)
        yield* client.call(AddDocument, { collection: "a", document: { _id: "1" } })
        const second = yield* startNode(7401, [7402])
        assert.strictEqual((yield* second.stats).role, "replica")
        const here = { node: address(7401) }
        const { found } = yield* client.call(GetDocument, { collection: "a", id: "1" }, here)
        assert.deepStrictEqual(found?.document, { _id: "1" })
        yield* client.call(AddDocument, { collection: "a", document: { _id: "2" } }, here)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)("[LM3] [LM4] ends up with three voters when nodes join one by one", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const first = yield* start(7401, [])
      const load = yield* countUp(yield* startClient(three, 3), 4)
      yield* start(7402, [7401])
      yield* load.goesOn(20)
      yield* start(7403, [7401])
      yield* until(first, ({ voters }) => voters.length === 3)
      yield* load.goesOn(20)
      const { acknowledged, there } = yield* load.finish
      assert.deepStrictEqual(there, acknowledged)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})

describe("a cloud under load", () => {
  long(simulated)(
    "[LM3] [LM8] grows from three to seven nodes and shrinks to three others unnoticed",
    () =>
      Effect.gen(function* () {
        const { start, startAll } = yield* makeNetwork
        const begun = yield* startAll(three)
        const load = yield* countUp(yield* startClient(three, 4), 4)
        const added = yield* Effect.forEach([7404, 7405, 7406, 7407], (port) => start(port, three))
        yield* until(added[3]!, ({ voters }) => voters.length === 5)
        yield* load.goesOn(30)
        for (const { stop } of [...begun, added[0]!]) {
          yield* stop
          yield* load.goesOn(30)
        }
        const left = added.slice(1)
        // If a node times out while leaving, the leader removes it a little later.
        const stay: ReadonlyArray<string> = [7405, 7406, 7407].map(address)
        yield* until(
          yield* leaderOf(left),
          ({ voters }) => voters.length === 3 && voters.every((voter) => stay.includes(voter))
        )
        yield* load.goesOn(30)
        const { acknowledged, there } = yield* load.finish
        assert.deepStrictEqual(there, acknowledged)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)(
    "[LM24] of two nodes each can be stopped and started again, one after the other",
    () =>
      Effect.gen(function* () {
        const { start, startAll } = yield* makeNetwork
        const ports = [7401, 7402]
        let nodes = yield* startAll(ports)
        const load = yield* countUp(yield* startClient(ports, 2), 4)
        for (const port of [...ports, 7401]) {
          yield* load.goesOn(20)
          yield* nodes.find((node) => node.port === port)!.stop
          yield* load.goesOn(20)
          const back = yield* start(port, ports)
          nodes = [...nodes.filter((node) => node.port !== port), back]
        }
        const { acknowledged, there } = yield* load.finish
        assert.deepStrictEqual(there, acknowledged)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)(
    "[LM8] a node that has left the log keeps serving, and no longer counts for the quorum",
    () =>
      Effect.gen(function* () {
        const { startAll } = yield* makeNetwork
        const nodes = yield* startAll([7401, 7402, 7403, 7404], { leaveOnStop: false })
        const load = yield* countUp(yield* startClient(three, 3), 4)
        const leaver = yield* leaderOf(nodes)
        yield* leaver.node.leave
        const others = nodes.filter((node) => node !== leaver)
        const leader = yield* leaderOf(others)
        const { voters } = yield* until(leader, (stats) => stats.voters.length === 3)
        assert.notInclude(voters, address(leaver.port))
        assert.strictEqual((yield* leaver.node.stats).role, "replica")
        yield* load.goesOn(30)
        yield* leaver.crash
        yield* load.goesOn(30)
        const { acknowledged, there } = yield* load.finish
        assert.deepStrictEqual(there, acknowledged)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)(
    "[RL6] [LM15] a node that was away for long is given a snapshot, while writes go on",
    () =>
      Effect.gen(function* () {
        const { block, startAll } = yield* makeNetwork
        // Small enough that the entries written meanwhile are compacted.
        const nodes = yield* startAll(three, { log: { retainedMaxBytes: 64 * 1024 } })
        const leader = yield* leaderOf(nodes)
        const away = nodes.find((node) => node !== leader)!
        const load = yield* countUp(yield* startClient(three, 3), 4)
        yield* block((from, to) => (from === away.port) !== (to === away.port))
        const { documents } = yield* startClient([leader.port])
        yield* documents.execute(create)
        const text = "x".repeat(1000)
        for (let at = 0; at < 300; at += 1)
          yield* documents.execute({
            _tag: "UpdateDocument",
            collection: "a",
            id: `${at % 10}`,
            replace: { at, text },
            upsert: true
          })
        yield* block(() => false)
        const reader = yield* startClient([away.port])
        const here = { node: address(away.port) }
        const read = { collection: "a", id: "9" }
        const { found } = yield* reader.call(GetDocument, read, here)
        assert.deepInclude(found?.document, { at: 299 })
        yield* load.goesOn(30)
        const { acknowledged, there } = yield* load.finish
        assert.deepStrictEqual(there, acknowledged)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
