/** Serves the streams of live queries: takes their requests, and ends them if this node falls behind. */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import * as Freshness from "@distri/database/node/replica/freshness"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import { PeerIdentity, type Principal } from "@distri/rpc/request/Access"
import * as Instruments from "@distri/rpc/wire/Instruments"
import { partyOfCaller } from "@distri/rpc/admission/task"
import { Load } from "@distri/rpc/base/Load"
import * as Party from "@distri/rpc/request/Party"
import { Shares } from "@distri/rpc/base/pure/Shares"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import { Overloaded, TooManyCalls } from "@distri/rpc/request/RpcError"
import type * as Service from "@distri/rpc/service/Service"
import { LiveOutbox } from "./LiveOutbox.ts"
import { LiveService, refusal, type Request, type Subscribe } from "../protocol/LiveService.ts"
import { Group, type Jobs, type Member } from "./pure/Subscribers.ts"
import * as AdmitLive from "./admitLive.ts"
import { LiveLimits } from "./liveLimits.ts"
import { makeOutcomeOf } from "./liveOutcome.ts"
import type { Job } from "./liveRunner.ts"
import * as LiveRuns from "./liveRuns.ts"
import { Queries } from "../queries/runQuery.ts"

/** A request can have thousands of subscriptions. The event loop runs after each such time. */
const burstSliceMs = 5

/** The time between two runs of a subscription's middleware and `callers` function. */
const recheckMs = 5000

/** What the streams of one node share. */
interface Shared {
  readonly host: FunctionHost
  readonly limits: LiveLimits
  readonly admit: AdmitLive.Admit
  /** The names of the queries whose subscriptions are admitted again and again. */
  readonly rechecked: ReadonlySet<string>
  readonly runs: LiveRuns.LiveRuns
  readonly failWhenBehind: Freshness.FailWhenBehind
  streams: number
  subscriptions: number
  /** What is left of the budget for the payloads and users of the subscriptions. */
  freeBytes: number
  /** What each party has of the subscriptions, and of that budget. */
  readonly countShares: Shares
  readonly byteShares: Shares
}

export const serveLive = Effect.fnUntraced(function* (
  queries: ReadonlyArray<Service.Any>,
  node: string
) {
  const { host } = yield* Queries
  const instruments = yield* Instruments.make(node)
  const outcomeOf = yield* makeOutcomeOf(node)
  const limits = yield* LiveLimits
  const { memory } = yield* Load
  const shared: Shared = {
    host,
    limits,
    admit: yield* AdmitLive.make(queries, node, outcomeOf),
    rechecked: new Set(queries.filter(AdmitLive.needsRechecks).map(({ _tag }) => _tag)),
    runs: yield* LiveRuns.make(host, outcomeOf, instruments),
    failWhenBehind: yield* Freshness.make(host.stateFor, "its live queries move to another node"),
    streams: 0,
    subscriptions: 0,
    countShares: host.subscriptions,
    byteShares: new Shares(),
    freeBytes: limits.argumentsMaxBytes ?? memoryBudgets(memory?.heapBytes).views / 2
  }
  instruments.gauge("distri.live.streams", "Streams of live queries.", () => shared.streams)
  instruments.gauge(
    "distri.live.subscriptions",
    "Open subscriptions to live queries.",
    () => shared.subscriptions
  )
  return LiveService.toLayer((requests) => Stream.unwrap(serveStream(shared, requests)))
})

const serveStream = Effect.fnUntraced(function* (shared: Shared, requests: Stream.Stream<Request>) {
  const { failWhenBehind, host, limits, runs } = shared
  const { headers, isLocal } = yield* CurrentRequest
  const outbox = new LiveOutbox(headers, runs.bases)
  const caller = { identity: yield* PeerIdentity, isLocal: isLocal === true }
  const { groupOf, subscribe, unsubscribe, unsubscribeAll } = makeSubscriptions(
    shared,
    outbox,
    caller
  )
  yield* Effect.acquireRelease(
    Effect.sync(() => (shared.streams += 1)),
    () =>
      Effect.sync(() => {
        shared.streams -= 1
        unsubscribeAll()
      })
  )

  const onRequest = Effect.fnUntraced(function* (request: Request) {
    request.unsubscribe.forEach(unsubscribe)
    if (request.subscribe.length + request.sync.length === 0) return
    if (outbox.size > 4 * limits.streamSubscriptionsMax)
      return yield* redirect("the caller reads no replies")
    // So a first result has all acknowledged writes, and a client that moves here never goes back (FN7).
    yield* host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
    const { nowMs } = host.timeshare
    let pausedAtMs = nowMs()
    for (const message of request.subscribe) {
      yield* subscribe(message)
      if (nowMs() - pausedAtMs >= burstSliceMs)
        pausedAtMs = yield* Effect.map(Effect.yieldNow, nowMs)
    }
    for (const { group, token } of request.sync) runs.sync(groupOf(group), token)
  })
  return yield* outbox.framesWhile(
    Stream.runForEach(requests, onRequest),
    failWhenBehind(/* graceMs */ 0).pipe(Effect.catch(({ message }) => redirect(message)))
  )
})

interface Subscription {
  readonly bytes: number
  readonly party: string | undefined
  /** While its middleware runs, or is to run again. */
  admission: Fiber.Fiber<void> | undefined
  member: Member<Job> | undefined
}

const overloaded = (reason: Overloaded["reason"]) => ({
  ...refusal(new Overloaded({ reason, retryAfterMs: 1000 })),
  ended: true
})
const [streamIsFull, nodeIsFull] = [overloaded("connection"), overloaded("queue")]

/** Not `Overloaded`, at which a gateway would move the whole stream, with the pages of all others (FA23). */
const beyondShare = (service: string) => ({
  ...refusal(new TooManyCalls({ service, retryAfterMs: 1000 })),
  ended: true
})

const count = (shared: Shared, { bytes, party }: Subscription, sign: 1 | -1) => {
  shared.subscriptions += sign
  shared.freeBytes -= sign * bytes
  shared.countShares.add(party, sign)
  shared.byteShares.add(party, sign * bytes)
}

/** The subscriptions of one stream. */
const makeSubscriptions = (shared: Shared, outbox: LiveOutbox, caller: Principal) => {
  const { admit, byteShares, countShares, limits, rechecked, runs } = shared
  const subscriptions = new Map<number, Subscription>()
  /** Those that have members. */
  const groups = new Map<number, Group<Job>>()
  const groupOf = (id: number) => groups.get(id) ?? new Group<Job>(id, outbox)

  const unsubscribe = (id: number) => {
    outbox.delete(id)
    const subscription = subscriptions.get(id)
    if (subscription === undefined) return
    subscriptions.delete(id)
    count(shared, subscription, -1)
    const { admission, member } = subscription
    admission?.interruptUnsafe()
    if (member === undefined) return
    runs.leave(member)
    if (member.group.size === 0) groups.delete(member.group.id)
  }

  const subscribe = (message: Subscribe) => {
    const { id } = message
    unsubscribe(id)
    const isStreamFull = subscriptions.size >= limits.streamSubscriptionsMax
    if (isStreamFull || shared.subscriptions >= limits.nodeSubscriptionsMax)
      return Effect.sync(() => outbox.end(id, isStreamFull ? streamIsFull : nodeIsFull))
    // Its guard and its handler each have the text in their key, and they share a third copy.
    const bytes = 3 * (message.payload.length + (message.user?.length ?? 0))
    if (bytes > shared.freeBytes) return Effect.sync(() => outbox.end(id, overloaded("memory")))
    const party = Party.of(message, caller)
    const free = limits.nodeSubscriptionsMax - shared.subscriptions
    if (!countShares.allows(party, free) || !byteShares.allows(party, shared.freeBytes))
      return Effect.sync(() => outbox.end(id, beyondShare(message.query)))
    const subscription: Subscription = { bytes, party, admission: undefined, member: undefined }
    subscriptions.set(id, subscription)
    count(shared, subscription, 1)
    const payer = party ?? partyOfCaller(caller.identity)
    let admittedAs: string | undefined
    const join = (jobs: Jobs<Job>) => {
      // A middleware may provide another user than before.
      const { key } = jobs.guard ?? jobs.handler("")
      if (subscriptions.get(id) !== subscription || key === admittedAs) return
      admittedAs = key
      if (subscription.member !== undefined) runs.leave(subscription.member)
      const group = groupOf(message.group)
      groups.set(group.id, group)
      subscription.member = runs.join(group, id, payer, jobs)
    }
    const check = (isRecheck: boolean) => Effect.map(admit(message, isRecheck), join)
    const checks = rechecked.has(message.query)
      ? Effect.andThen(check(false), Effect.forever(Effect.delay(check(true), recheckMs)))
      : check(false)
    const admission = Effect.map(Effect.result(checks), (result) => {
      subscription.admission = undefined
      if (result._tag === "Success" || subscriptions.get(id) !== subscription) return
      unsubscribe(id)
      outbox.end(id, result.failure)
    })
    // In a fiber, so that slow middleware delays no other subscription (FN14).
    return Effect.map(Effect.forkChild(admission, { startImmediately: true }), (fiber) => {
      if (fiber.pollUnsafe() === undefined) subscription.admission = fiber
    })
  }
  const unsubscribeAll = () => subscriptions.forEach((_, id) => unsubscribe(id))
  return { groupOf, subscribe, unsubscribe, unsubscribeAll }
}
