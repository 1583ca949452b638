import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as TestClock from "effect/testing/TestClock"
import * as fc from "fast-check"
import { UnknownOutcome } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import type { NodeView } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { ChangeEvent, ResumeToken, WatchSpec } from "@distri/database/protocol/Documents"
import type { WatchPoll, WatchReply } from "@distri/database/protocol/WatchPoll"
import { Draining, Overloaded } from "@distri/rpc/request/RpcError"
import { long } from "../../../harness/tags.ts"
import type { Call } from "../../src/client/protocol/ClientMembers.ts"
import * as RemoteWatch from "../../src/client/database/remoteWatch.ts"
import { nodeId, reportOf } from "../cloud/support.ts"
import { batch, brief, create, Log, makeNode, put, remove } from "../database/watchNode.ts"

const numRuns = Number(process.env["RUNS"] ?? 60)
const seed = Number(process.env["SEED"] ?? 1)

const homes = ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"]

/** The scripted outcome of a call: answered, rejected, or answered with the reply lost. */
type Fate = "answered" | "refused" | "full" | "lost"

interface Asked {
  readonly node: string
  readonly placed: boolean
  readonly poll: WatchPoll
}

/** Three nodes that share one log, and a watch whose calls to them may fail. */
const cloud = Effect.fnUntraced(function* (
  rings: ReadonlyArray<number>,
  script: {
    /** The node that placement chooses for the n-th call. */
    readonly place?: (n: number) => number
    readonly fate?: (n: number, node: number) => Fate
  } = {}
) {
  const { fate = () => "answered", place = () => 0 } = script
  const log = new Log()
  log.append(create("a"))
  const nodes = yield* Effect.forEach(rings, (changesMax, at) =>
    makeNode(log, { changesMax }, homes[at])
  )
  const applyAll = Effect.forEach(nodes, (node) => node.apply(), { discard: true })
  yield* applyAll
  const asked: Array<Asked> = []
  const call = ((_: unknown, poll: WatchPoll, options: CallOptions = {}) =>
    Effect.suspend((): Effect.Effect<WatchReply, unknown> => {
      const n = asked.length
      const at = options.node === undefined ? place(n) : homes.indexOf(options.node)
      const node = nodes[at]!
      asked.push({ node: homes[at]!, placed: options.node === undefined, poll })
      // If a call without a fixed node is rejected, the client retries it on another node.
      const end = options.node === undefined ? "answered" : fate(n, at)
      if (end === "refused") return Effect.fail(new Draining({ node: homes[at]! }))
      if (end === "full")
        return Effect.fail(new Overloaded({ retryAfterMs: 50, reason: "connection" }))
      const lost = new UnknownOutcome({ service: "Watch", node: homes[at]! })
      return end === "answered"
        ? node.poll(poll)
        : Effect.andThen(node.poll(poll), Effect.fail(lost))
    })) as unknown as Call
  const views = homes.map((address, at): readonly [NodeId, NodeView] => [
    nodeId(at),
    { info: reportOf(at, { address }), status: "up", heardAtMs: 0 } as NodeView
  ])
  const table = { nodes: yield* SubscriptionRef.make(new Map(views)) } as never
  const watch = RemoteWatch.watch(call, (query, options) => nodes[0]!.read(query, options), table)

  const watched = Effect.fnUntraced(function* (spec: WatchSpec) {
    const events: Array<ChangeEvent> = []
    const fiber = yield* watch(spec).pipe(
      Stream.runForEach((event) => Effect.sync(() => events.push(event))),
      Effect.forkScoped({ startImmediately: true })
    )
    yield* settle
    return { events, fiber }
  })
  return { log, nodes, applyAll, asked, watched, watch }
})

/** Lets all fibers run, including those in a backoff. */
const settle = Effect.repeat(
  Effect.andThen(TestClock.adjust(2000), Effect.repeat(Effect.yieldNow, { times: 5 })),
  { times: 3 }
)

describe("a client's watch", () => {
  long(it.effect)(
    "[ST16] delivers every change once and in order, whichever calls fail and whichever node replies",
    () => {
      const operation = fc.oneof(
        fc.tuple(fc.constantFrom("1", "2", "3"), fc.nat({ max: 9 })).map(([id, n]) => put(id, n)),
        fc.constantFrom("1", "2", "3").map((id) => remove(id))
      )
      const story = fc.record({
        from: fc.constantFrom("now" as const, "start" as const),
        writes: fc.array(
          fc.record({
            operations: fc.array(operation, { minLength: 1, maxLength: 4 }),
            node: fc.nat({ max: 2 })
          }),
          { minLength: 5, maxLength: 25 }
        ),
        places: fc.array(fc.nat({ max: 2 }), { minLength: 10, maxLength: 10 }),
        fates: fc.array(
          fc.constantFrom<Fate>("answered", "answered", "answered", "refused", "full", "lost"),
          { minLength: 13, maxLength: 13 }
        )
      })
      const run = Effect.fnUntraced(function* ({
        fates,
        from,
        places,
        writes
      }: typeof story extends fc.Arbitrary<infer A> ? A : never) {
        const { applyAll, log, nodes, watched } = yield* cloud([1e5, 1e5, 1e5], {
          place: (n) => places[n % places.length]!,
          fate: (n) => fates[n % fates.length]!
        })
        const { events, fiber } = yield* watched({ collection: "a", from })
        for (const { node, operations } of writes) {
          log.append(batch(...operations))
          // Only some nodes have the change when the watch polls.
          yield* nodes[node]!.apply()
          yield* settle
        }
        yield* applyAll
        yield* Effect.repeat(settle, { times: 30 })
        assert.isUndefined(fiber.pollUnsafe())
        assert.strictEqual(events[0]?.kind, "ready")
        const expected = log.moments.flatMap(({ changes }) =>
          changes.map((change) => `${change.index} ${change.op}`)
        )
        const { token } = events[0] as { readonly token: string }
        const whole = yield* nodes[0]!.poll({ collection: "a", after: token as never })
        assert.deepStrictEqual<ReadonlyArray<ChangeEvent>>(events.slice(1), whole.events)
        assert.strictEqual(events.length - 1, expected.length)
      }, Effect.scoped)
      return Effect.gen(function* () {
        for (const one of fc.sample(story, { numRuns, seed })) yield* run(one)
      })
    }
  )

  it.effect("[ST16] tries the other nodes before it reports that a token has expired", () =>
    Effect.gen(function* () {
      const { applyAll, asked, log, nodes, watched } = yield* cloud([2, 3, 1e5])
      const { token: from } = yield* nodes[0]!.poll({ collection: "a" })
      for (let n = 1; n < 10; n += 1) log.append(put("1", n))
      yield* applyAll
      const { events } = yield* watched({ collection: "a", from })
      assert.strictEqual(events.length, 9)
      // The watch continues on the node that replied.
      assert.strictEqual(asked.findLast(({ placed }) => !placed)?.node, homes[2])
    }).pipe(Effect.scoped)
  )

  it.effect(
    "[ST16] fails if no node retains the changes, with a resume token if the watch had advanced",
    () =>
      Effect.gen(function* () {
        const { applyAll, log, nodes, watch, watched } = yield* cloud([2, 3, 2])
        const { token: from } = yield* nodes[0]!.poll({ collection: "a" })
        const more = Effect.suspend(() => {
          for (let n = 1; n < 10; n += 1) log.append(put("1", n))
          return applyAll
        })
        yield* more
        const late = yield* watched({ collection: "a", from })
        assert.deepInclude(yield* Effect.flip(Fiber.join(late.fiber)), {
          _tag: "ResumeExpired",
          oldest: 8
        })
        const seen: Array<ChangeEvent> = []
        const slow = yield* watch({ collection: "a" }).pipe(
          Stream.runForEach((event) => {
            seen.push(event)
            return more
          }),
          Effect.flip
        )
        assert.deepStrictEqual(brief(seen), ["ready"])
        const { token: resume } = seen[0] as { readonly token: string }
        assert.deepInclude(slow, { _tag: "SlowConsumer", resume })
      }).pipe(Effect.scoped)
  )

  it.effect("does not poll while the consumer is not pulling", () =>
    Effect.gen(function* () {
      const { asked, watch } = yield* cloud([10, 10, 10])
      const stands = yield* watch({ collection: "a" }).pipe(
        Stream.runForEach(() => Effect.never),
        Effect.forkScoped({ startImmediately: true })
      )
      yield* Effect.repeat(settle, { times: 20 })
      assert.isUndefined(stands.pollUnsafe())
      assert.strictEqual(asked.length, 1)
    }).pipe(Effect.scoped)
  )

  it.effect("long-polls the node that replied, and chooses a node again after an empty poll", () =>
    Effect.gen(function* () {
      const { asked, watched } = yield* cloud([10, 10, 10], { place: (n) => (n === 0 ? 0 : 1) })
      yield* watched({ collection: "a" })
      yield* TestClock.adjust("25 seconds")
      yield* settle
      const briefly = asked.map(({ node, placed, poll }) => [
        homes.indexOf(node),
        placed,
        poll.waitMs
      ])
      assert.deepStrictEqual(briefly.slice(0, 4), [
        [0, true, undefined],
        [0, false, 20_000],
        [1, true, undefined],
        [1, false, 20_000]
      ])
    }).pipe(Effect.scoped)
  )

  it.effect(
    "[ST16] emits the ready token before any changes in the first reply after the initial read",
    () =>
      Effect.gen(function* () {
        const { log, nodes, watched } = yield* cloud([10, 10, 10], { place: () => 1 })
        log.append(put("1", 1))
        yield* nodes[1]!.apply()
        const { events } = yield* watched({ collection: "a", from: "start" })
        assert.deepStrictEqual(brief(events), ["ready", "entered 1"])
        const { token: from } = events[0] as { readonly token: ResumeToken }
        const again = yield* watched({ collection: "a", from })
        assert.deepStrictEqual(again.events, events.slice(1))
      }).pipe(Effect.scoped)
  )

  it.effect("[CL17] if a node stops during a poll, another node serves the next poll", () =>
    Effect.gen(function* () {
      const { applyAll, asked, log, watched } = yield* cloud([10, 10, 10], {
        place: (n) => (n === 0 ? 0 : 1),
        fate: (_, node) => (node === 0 ? "refused" : "answered")
      })
      const { events } = yield* watched({ collection: "a" })
      assert.strictEqual(asked.filter(({ node }) => node === homes[0]).length, 2)
      log.append(put("1", 1))
      yield* applyAll
      yield* settle
      assert.deepStrictEqual(brief(events), ["ready", "entered 1"])
    }).pipe(Effect.scoped)
  )

  it.effect(
    "[DB32] passes on the token of an empty long poll, if the watch asks for progress",
    () =>
      Effect.gen(function* () {
        const { applyAll, log, nodes, watched } = yield* cloud([10, 10, 10])
        const { events } = yield* watched({ collection: "a", filter: { n: 99 }, progress: true })
        log.append(put("1", 1))
        yield* Effect.andThen(applyAll, TestClock.adjust("5 seconds"))
        const { token } = yield* nodes[0]!.poll({ collection: "a" })
        assert.deepStrictEqual(events.slice(1), [{ kind: "ready", token }])
      }).pipe(Effect.scoped)
  )

  it.effect("backs off from a node that keeps failing", () =>
    Effect.gen(function* () {
      const { asked, watched } = yield* cloud([10, 10, 10], { fate: () => "full" })
      const { fiber } = yield* watched({ collection: "a" })
      yield* TestClock.adjust("60 seconds")
      assert.isUndefined(fiber.pollUnsafe())
      assert.isBelow(asked.length, 100)
      yield* Fiber.interrupt(fiber)
      assert.isTrue(Exit.hasInterrupts(yield* Fiber.await(fiber)))
    }).pipe(Effect.scoped)
  )
})
