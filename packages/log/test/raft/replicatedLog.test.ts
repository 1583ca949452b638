import { assert, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import type { Target, LogClient } from "../../src/raft/logClient.ts"
import * as Log from "../../src/raft/replicatedLog.ts"
import {
  LogEntry,
  LogIndex,
  LogTime,
  type ReplicatedLog
} from "../../src/protocol/ReplicatedLog.ts"

const at = LogIndex.make(1)

it.effect("[LM20] entries are discarded if their log is abandoned during the request", () =>
  Effect.gen(function* () {
    const { log, next, old, theirs } = yield* make
    const read = yield* Effect.forkChild(Stream.runHead(log.entries(at)))
    yield* settle
    next()
    yield* Deferred.succeed(theirs, [entry("old")])
    const found = Option.getOrThrow(yield* Fiber.join(read))
    assert.strictEqual(new TextDecoder().decode(found.data), "new")
    assert.isFalse(old.isCopied)
  })
)

it.effect("[LM20] a snapshot is discarded if its log is abandoned during the request", () =>
  Effect.gen(function* () {
    const { latest, log, next, old } = yield* make
    const read = yield* Effect.forkChild(Effect.flip(log.snapshots.latest))
    yield* settle
    next()
    yield* Deferred.succeed(latest, Option.some({ id: "1-b", index: at, bytes: 1 }))
    assert.deepInclude(yield* Fiber.join(read), { _tag: "Unavailable", reason: "NoLeader" })
    assert.isFalse(old.isCopied)
  })
)

it.effect(
  "[LM22] a removed member forwards to the leader that its peers name, not its last own leader",
  () =>
    Effect.gen(function* () {
      const { appended, log, remembers } = yield* make
      remembers("c/1")
      yield* Effect.ignore(log.append(new Uint8Array(), { id: "x" }))
      assert.deepStrictEqual(appended, ["b"])
    })
)

it.effect("[LM16] a removed member immediately continues reading from other members", () =>
  Effect.gen(function* () {
    const { log, member, theirs } = yield* make
    const committed = member()
    const read: Array<string> = []
    const take = (entries: ReadonlyArray<LogEntry>) =>
      void read.push(...entries.map(({ data }) => new TextDecoder().decode(data)))
    yield* Effect.forkChild(log.consume!(at, take))
    yield* settle
    // The entry that removes the node is the last one that the leader sends to it.
    committed("out")
    yield* Deferred.succeed(theirs, [entry("theirs")])
    yield* settle
    assert.deepStrictEqual(read.slice(0, 3), ["first", "out", "theirs"])
  })
)

const settle = Effect.repeat(Effect.yieldNow, { times: 20 })

const entry = (word: string) =>
  LogEntry.make({
    index: at,
    time: LogTime.make(0),
    kind: "command",
    data: new TextEncoder().encode(word)
  })

/** A node with an empty log that reads from a peer, until it switches to the `next` log. */
const make = Effect.gen(function* () {
  const theirs = yield* Deferred.make<ReadonlyArray<LogEntry>>()
  const latest = yield* Deferred.make<Option.Option<unknown>>()
  const old = {
    log: "old",
    isMemberWithLeader: false,
    isCopied: false,
    markHasReplicaData: () => void (old.isCopied = true),
    latestSnapshot: undefined,
    committed: { firstIndex: 1, lastIndex: 0, changed: Effect.never }
  }
  const next = {
    ...old,
    log: "new",
    committed: { firstIndex: 1, lastIndex: 1, read: () => [entry("new")], changed: Effect.never }
  }
  let raftNode: unknown = old
  const appended: Array<string> = []
  const log = Log.make({
    id: "a/1",
    local: { snapshots: { latest: Effect.succeedNone } } as unknown as ReplicatedLog["Service"],
    remote: {
      entries: () => Deferred.await(theirs),
      latestSnapshot: () => Deferred.await(latest),
      append: ({ node }: Target) => {
        appended.push(node)
        return Effect.never
      }
    } as unknown as LogClient,
    raftNode: () => raftNode as RaftNode,
    discovery: () => ({ leader: "b", members: ["b/1"], isNeeded: undefined, unreachable: [] }),
    isClosed: () => false,
    started: Effect.void,
    random: yield* Random.Random
  })
  /** Sets the stale leader that the node remembers. */
  const remembers = (leader: string) =>
    void (raftNode = { ...old, view: { leader }, leaderChanged: Effect.void })
  /** Makes the node a member with one entry. Returns a function that publishes its removal. */
  const member = () => {
    const entries = [entry("first")]
    const committed = {
      firstIndex: 1,
      lastIndex: 1,
      read: (index: number) => entries.slice(index - 1),
      changed: Effect.never,
      listeners: new Set<() => void>()
    }
    const found = { ...old, isMemberWithLeader: true, committed }
    raftNode = found
    return (word: string) => {
      found.isMemberWithLeader = false
      entries.push(entry(word))
      committed.lastIndex++
      for (const listener of committed.listeners) listener()
    }
  }
  return {
    appended,
    latest,
    member,
    log,
    next: () => void (raftNode = next),
    old,
    remembers,
    theirs
  }
})
