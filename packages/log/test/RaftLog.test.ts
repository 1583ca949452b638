/** Tests behaviour that is specific to RaftLog. The contract tests of all logs are in packages/simulation. */
import { assert, describe } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { ClusterId, entryMaxBytes, LogIndex, WrongCluster } from "../src/protocol/ReplicatedLog.ts"
import { AppendEntry, JoinLog } from "../src/protocol/LogServices.ts"
import { simulated } from "../../harness/simulated.ts"
import { cluster, leaderOf, makeNetwork, type Running } from "../../harness/log/raftNodes.ts"
import { long } from "../../harness/tags.ts"
import { append, bytes, commands, soon, until } from "./commands.ts"

const names = ["a", "b", "c"]
const entry = (id: string, data = bytes(id)) => ({ id, data })

describe("RaftLog", () => {
  simulated("[RL15] nodes of two clouds never share a log, though they know each other", () =>
    Effect.gen(function* () {
      const { caller, start } = yield* makeNetwork
      const ours = yield* start("a", [])
      yield* leaderOf([ours])
      const theirs = ClusterId.make("theirs")
      const other = yield* start("b", ["a"], { cluster: theirs })
      yield* Effect.sleep("10 seconds")
      assert.strictEqual((yield* Effect.flip(other.log.identity)).reason, "Joining")
      const data = new Uint8Array(1)
      for (const request of [
        caller("a")(JoinLog, { cluster: theirs, id: "b/1", durability: "memory" }),
        caller("a")(AppendEntry, { cluster: theirs, id: "1", data, deadlineMs: 1000 })
      ]) {
        const error = yield* Effect.flip(request as Effect.Effect<unknown, { _tag: string }>)
        assert.deepStrictEqual(error, new WrongCluster({ ours: theirs, theirs: cluster }))
      }
      assert.deepStrictEqual(yield* commands(ours), [])
    })
  )

  simulated("[LM2] a node that discovers two logs joins the one that has a leader", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      // Once the first node is gone, the log of the second has no leader.
      const dead = yield* start("a", ["b"], { membership: { votersMax: 1 } })
      const second = yield* start("b", ["a"])
      yield* leaderOf([dead])
      assert.strictEqual(yield* dead.log.identity, yield* until(second.log.identity))
      const alone = yield* start("c", [])
      yield* leaderOf([alone])
      yield* dead.stop
      yield* Effect.sleep("10 seconds")
      const joins = yield* start("d", ["b", "c"])
      assert.strictEqual(yield* until(joins.log.identity), yield* alone.log.identity)
    })
  )

  simulated("the stream of members starts at once on an idle log, and then follows changes", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const { log } = yield* leaderOf([yield* start("a", [])])
      yield* Effect.sleep("10 seconds")
      const seen: Array<ReadonlyArray<string>> = []
      yield* Effect.forkChild(
        Stream.runForEach(log.members, ({ learners, voters }) =>
          Effect.sync(() => seen.push([...voters, ...learners]))
        )
      )
      yield* Effect.sleep("1 second")
      assert.deepStrictEqual(seen, [["a"]])
      yield* start("b", names)
      yield* start("c", names)
      yield* Effect.sleep("1 minute")
      assert.sameMembers([...seen.at(-1)!], names)
    })
  )

  long(simulated)("[LM1] no cloud is founded while a known node is silent", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const early = [yield* start("a", names), yield* start("b", names)]
      yield* Effect.sleep("1 minute")
      for (const { log } of early)
        assert.strictEqual((yield* Effect.flip(log.identity)).reason, "Joining")
      const all = [...early, yield* start("c", names)]
      const leader = yield* leaderOf(all)
      for (const { log } of all) assert.strictEqual(yield* log.identity, yield* leader.log.identity)
    })
  )

  simulated("[RL2] entries appended together keep their order, and each gets its own result", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      const leader = yield* leaderOf(nodes)
      const other = nodes.find((node) => node !== leader)!
      assert.isUndefined(other.log.appendAll!([entry("x")], "1 second"))
      const large = entry("large", new Uint8Array(entryMaxBytes + 1))
      const all = [entry("1"), large, entry("2"), entry("3")]
      const [first, refused, ...rest] = yield* leader.log.appendAll!(all, "5 seconds")!
      assert.strictEqual((refused as { readonly _tag?: string })._tag, "TooLarge")
      assert.deepStrictEqual(rest as ReadonlyArray<unknown>, [
        (first as number) + 1,
        (first as number) + 2
      ])
      assert.deepStrictEqual(yield* commands(leader), ["1", "2", "3"])
    })
  )

  long(simulated)("[RL2] acknowledged entries survive repeated leader changes", () =>
    Effect.gen(function* () {
      const { cut, startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      const appended: Array<string> = []
      for (let round = 0; round < 10; round += 1) {
        const leader = yield* leaderOf(nodes)
        for (let at = 0; at < 5; at += 1) {
          const word = `${round}.${at}`
          yield* append(leader, word)
          appended.push(word)
        }
        yield* cut((from, to) => (from === leader.name) !== (to === leader.name))
        // An entry that the leader accepts now must appear on all nodes or on none.
        const lost = yield* Effect.forkChild(
          Effect.result(leader.log.append(bytes("?"), { id: "?", deadline: "3 seconds" }))
        )
        yield* leaderOf(nodes.filter((node) => node !== leader))
        yield* Fiber.join(lost)
        yield* cut(() => false)
      }
      yield* leaderOf(nodes)
      const all = yield* Effect.forEach(nodes, commands)
      for (const found of all)
        assert.deepStrictEqual(
          found.filter((word) => word !== "?"),
          appended
        )
      assert.deepStrictEqual(all[1], all[0])
      assert.deepStrictEqual(all[2], all[0])
    })
  )

  simulated(
    "[RL9] [LM11] a partitioned leader rejects appends, and the rejected entries never appear",
    () =>
      Effect.gen(function* () {
        const { cut, startAll } = yield* makeNetwork
        const nodes = yield* startAll(names)
        const leader = yield* leaderOf(nodes)
        yield* append(leader, "before")
        yield* cut((from, to) => (from === leader.name) !== (to === leader.name))
        const startedMs = yield* Clock.currentTimeMillis
        yield* Effect.repeat(leader.member.status, {
          until: ({ role }) => role !== "leader",
          schedule: Schedule.spaced("10 millis")
        })
        // The leader steps down within the election timeout of the other nodes.
        assert.isAtMost((yield* Clock.currentTimeMillis) - startedMs, 3000)
        const write = leader.log.append(bytes("refused"), { id: "1" })
        assert.deepInclude(yield* Effect.flip(write), { _tag: "Unavailable", reason: "NoLeader" })
        assert.strictEqual((yield* Effect.flip(leader.log.barrier))._tag, "Unavailable")
        yield* cut(() => false)
        yield* append(yield* leaderOf(nodes), "after")
        for (const node of nodes) assert.deepStrictEqual(yield* commands(node), ["before", "after"])
      })
  )

  simulated("[RL9] an oversized entry fails with TooLarge even without a leader", () =>
    Effect.gen(function* () {
      const { cut, startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      yield* leaderOf(nodes)
      yield* cut(() => true)
      for (const { log } of nodes) {
        const error = yield* Effect.flip(log.append(new Uint8Array(entryMaxBytes + 1), { id: "1" }))
        assert.deepInclude(error, { _tag: "TooLarge", maxBytes: entryMaxBytes })
      }
    })
  )

  simulated("[LM16] a replica pulls entries from any live member", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeNetwork
      const nodes = yield* startAll(["a", "b", "c", "d"])
      const leader = yield* leaderOf(nodes)
      const replica = nodes[3]!
      assert.strictEqual((yield* replica.member.status).role, "replica")
      yield* append(replica, "one")
      assert.deepStrictEqual(yield* commands(replica), ["one"])
      yield* leader.stop
      const left = nodes.filter((node) => node !== leader)
      yield* leaderOf(left)
      yield* append(replica, "two")
      assert.deepStrictEqual(yield* commands(replica), ["one", "two"])
    })
  )

  long(simulated)("[LM8] a node that left is not re-added, and keeps following the log", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      const leaver = yield* leaderOf(nodes)
      yield* leaver.member.leave
      yield* leaderOf(nodes.filter((node) => node !== leaver))
      for (const word of ["one", "two"]) {
        // Longer than the autopilot remembers a node that left.
        yield* Effect.sleep("70 seconds")
        assert.strictEqual((yield* leaver.member.status).role, "replica")
        yield* append(leaver, word)
      }
      assert.deepStrictEqual(yield* commands(leaver), ["one", "two"])
    })
  )

  simulated("[LM8] the last voter cannot leave, and remains a voter when other nodes join", () =>
    Effect.gen(function* () {
      const { start, startAll } = yield* makeNetwork
      const [first, ...gone] = yield* startAll(names)
      yield* Effect.forEach([first!, ...gone], ({ member }) => member.awaitRole)
      for (const { member, stop } of gone) yield* Effect.andThen(member.leave, stop)
      yield* voting(first!, 1)
      const refused = yield* Effect.flip(first!.member.leave)
      assert.strictEqual(refused.reason, "NoQuorum")
      const nodes = [first!, yield* start("b", names), yield* start("c", names)]
      yield* voting(first!, 3)
      yield* first!.member.transferLeadership
      yield* Effect.sleep("10 seconds")
      const { voters } = yield* (yield* leaderOf(nodes)).member.status
      assert.deepStrictEqual(voters.toSorted(), names)
    })
  )

  simulated("[LM8] a node that reached no peer while leaving remains a voter", () =>
    Effect.gen(function* () {
      const { cut, startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      const leader = yield* leaderOf(nodes)
      const stays = nodes.find((node) => node !== leader)!
      yield* Effect.forEach(nodes, ({ member }) => member.awaitRole)
      yield* cut((from, to) => (from === stays.name) !== (to === stays.name))
      assert.strictEqual((yield* Effect.flip(stays.member.leave))._tag, "Unavailable")
      yield* cut(() => false)
      // Longer than the autopilot remembers a leaving node.
      yield* Effect.sleep("70 seconds")
      const { voters } = yield* (yield* leaderOf(nodes)).member.status
      assert.deepStrictEqual(voters.toSorted(), names)
    })
  )

  long(simulated)(
    "[LM8] a node whose leave failed remains a voter, even once leaving becomes possible",
    () =>
      Effect.gen(function* () {
        const { cut, startAll } = yield* makeNetwork
        const nodes = yield* startAll(names)
        const leader = yield* leaderOf(nodes)
        const [stays, away] = nodes.filter((node) => node !== leader)
        yield* Effect.forEach(nodes, ({ member }) => member.awaitRole)
        yield* cut((from, to) => (from === away!.name) !== (to === away!.name))
        yield* Effect.sleep("5 seconds")
        assert.strictEqual((yield* Effect.flip(stays!.member.leave))._tag, "Unavailable")
        yield* cut(() => false)
        for (let look = 0; look < 50; look += 1) {
          yield* Effect.sleep("500 millis")
          const { voters } = yield* (yield* leaderOf(nodes)).member.status
          assert.deepStrictEqual(voters.toSorted(), names)
        }
      })
  )

  simulated("[LM15] a snapshot download from a hung leader switches to the next leader", () =>
    Effect.gen(function* () {
      const { cut, freeze, startAll } = yield* makeNetwork
      const nodes = yield* startAll(names)
      yield* Effect.forEach(nodes, ({ member }) => member.awaitRole)
      const leader = yield* leaderOf(nodes)
      const [next, behind] = nodes.filter((node) => node !== leader)
      yield* cut((from, to) => (from === behind!.name) !== (to === behind!.name))
      for (const word of ["one", "two"]) yield* append(leader, word)
      const last = yield* next!.log.barrier
      for (const { log } of [leader, next!]) {
        yield* log.snapshots.write(last, Stream.make(bytes("state")))
        yield* log.trim(last)
      }
      // The first leader's offer arrives, but none of its chunks do.
      yield* cut((from, to, way) =>
        [from, to].includes(behind!.name)
          ? way === "call" || [from, to].includes(next!.name)
          : false
      )
      yield* Effect.sleep("1 second")
      yield* freeze(leader.name)
      yield* cut(() => false)
      const frozenMs = yield* Clock.currentTimeMillis
      yield* until(next!.log.append(bytes("three"), { id: "three", deadline: "1 second" }))
      assert.isBelow((yield* Clock.currentTimeMillis) - frozenMs, 20_000)
    })
  )

  simulated(
    "[RL10] [LM15] a snapshot of compacted entries is written once another node needs it",
    () =>
      Effect.gen(function* () {
        const { cut, startAll } = yield* makeNetwork
        const nodes = yield* startAll(names)
        const leader = yield* leaderOf(nodes)
        yield* Effect.forEach(nodes, ({ member }) => member.awaitRole)
        // Wait until the leader knows that all nodes have the initial entries.
        yield* Effect.sleep("1 second")
        const behind = nodes.find((node) => node !== leader)!
        const others = nodes.filter((node) => node !== behind)
        yield* cut((from, to) => (from === behind.name) !== (to === behind.name))
        for (const word of ["one", "two"]) yield* append(leader, word)
        const last = yield* leader.log.barrier
        const written: Array<string> = []
        for (const { log, name } of others) {
          const write = Effect.andThen(
            log.snapshots.write(last, Stream.make(bytes("state"))),
            Effect.sync(() => {
              written.push(name)
              // As under load, entries are compacted up to the snapshot's index before it is offered.
              log.forget!(last)
            })
          )
          yield* Effect.forkChild(Effect.andThen(log.wanted!, write), { startImmediately: true })
          log.forget!(LogIndex.make(last - 1))
        }
        yield* append(leader, "three")
        assert.deepStrictEqual(written, [])
        // Until the outbox has dropped the entries that waited in it.
        yield* Effect.sleep("100 millis")
        yield* cut(() => false)
        const gone = yield* until(Effect.flip(Stream.runHead(behind.log.entries(last))))
        assert.strictEqual(gone._tag, "Compacted")
        if (gone._tag !== "Compacted") return
        assert.deepStrictEqual(written, [leader.name])
        assert.strictEqual(gone.snapshot.index, last)
        const read = yield* Stream.runCollect(behind.log.snapshots.read(gone.snapshot))
        assert.deepStrictEqual(read, [bytes("state")])
        const next = yield* Stream.runHead(behind.log.entries(LogIndex.make(last + 1)))
        assert.deepStrictEqual(Option.getOrThrow(next).data, bytes("three"))
      })
  )

  simulated("[RL13] a full leader signals `full` locally, whichever node sent the append", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeNetwork
      const nodes = yield* startAll(names, () => ({ retainedMaxBytes: 8192 }))
      const leader = yield* leaderOf(nodes)
      const other = nodes.find((node) => node !== leader)!
      const [full, none] = yield* Effect.forEach([leader, other], ({ log }) =>
        Effect.forkChild(log.full, { startImmediately: true })
      )
      const refused = yield* Effect.flip(
        Effect.repeat(append(other, "x".repeat(1000)), { times: 100 })
      )
      assert.strictEqual(refused._tag, "Overloaded")
      yield* Fiber.join(full!)
      assert.isUndefined(none!.pollUnsafe())
    })
  )

  simulated("[RL13] a follower that drops entries for lack of room signals `full`", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeNetwork
      const nodes = yield* startAll(names, () => ({ retainedMaxBytes: 8192 }))
      const leader = yield* leaderOf(nodes)
      let last = LogIndex.make(0)
      for (const { log } of nodes)
        yield* Effect.forkChild(Effect.forever(Effect.map(log.full, () => log.forget!(last))))
      for (let count = 0; count < 40; count++) {
        last = yield* append(leader, "x".repeat(1000))
        yield* Effect.sleep(50)
        leader.log.forget!(last)
      }
      assert.isAtLeast(last, 40)
    })
  )

  simulated("[RL13] a leader that is only busy does not signal `full`", () =>
    Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const node = yield* start("a", [], { raft: { uncommittedMaxBytes: 2000 } })
      yield* leaderOf([node])
      const full = yield* Effect.forkChild(node.log.full, { startImmediately: true })
      const some = Array.from({ length: 10 }, () =>
        node.log.append(new Uint8Array(1000), { id: "" })
      )
      const answers = yield* Effect.forEach(some, Effect.exit, { concurrency: "unbounded" })
      assert.isTrue(answers.some(Exit.isFailure))
      yield* Effect.sleep("1 second")
      assert.isUndefined(full.pollUnsafe())
    })
  )

  simulated(
    "[LM12] an append to a hung leader fails with Ambiguous once a new leader is elected",
    () =>
      Effect.gen(function* () {
        const { freeze, startAll } = yield* makeNetwork
        const nodes = yield* startAll(names)
        const leader = yield* leaderOf(nodes)
        const [other, third] = nodes.filter((node) => node !== leader)
        yield* Effect.forEach(nodes, ({ member }) => member.awaitRole)
        yield* freeze(leader.name)
        const write = other!.log.append(bytes("?"), { id: "?", deadline: "30 days" })
        const error = yield* Effect.flip(write)
        assert.strictEqual(error._tag, "Ambiguous")
        yield* leaderOf([other!, third!])
      })
  )
})

/** Waits until `node` reports the given number of voters. */
const voting = ({ member }: Running, count: number) =>
  Effect.repeat(member.status, { until: ({ voters }) => voters.length === count, ...soon })
