/**
 * Serves live queries: runs a query, remembers what it has read, and runs it again when a write touches that.
 *
 * Subscriptions with equal arguments share one result, so a write costs a run per result, and not per subscriber. One
 * fiber refreshes all results, and never waits for a run. Writes that arrive meanwhile share the next refresh, so a
 * busy node sends fewer results instead of falling behind.
 *
 * ```
 *  subscribe ──▶ Subscriptions ──stale──▶ Scheduler ──▶ run ──result──▶ Subscriptions ──▶ Outbox ──▶ patch
 *                     ▲                  (whose turn)    │             (one version for a group)
 *  write ──────▶ Invalidator ◀────────── read set ───────┘
 * ```
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import * as Freshness from "@distri/database/node/replica/freshness"
import { partyOfCaller } from "@distri/rpc/admission/task"
import { Halt } from "@distri/rpc/base/Halt"
import { Load } from "@distri/rpc/base/Load"
import { PeerIdentity, type Principal } from "@distri/rpc/request/Access"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import type * as Service from "@distri/rpc/service/Service"
import * as Instruments from "@distri/rpc/wire/Instruments"
import { needsGrant } from "../access/actors.ts"
import { LiveService, type Request, type Subscribe } from "../protocol/LiveService.ts"
import { Queries } from "../queries/runQuery.ts"
import { type Admit, makeAdmit } from "./admission.ts"
import { Outbox } from "./Outbox.ts"
import { makeOutcomes, type Outcomes } from "./outcome.ts"
import { Invalidator } from "./pure/Invalidator.ts"
import { Group, type SharedResult, type Subscription, Subscriptions } from "./pure/Subscriptions.ts"
import { LiveLimits, noMemory, Quotas, type Reservation, retryMs } from "./Quotas.ts"
import { abandoned, type EndedRun, tooSlow } from "./run.ts"
import { Scheduler } from "./Scheduler.ts"

/** A request can have thousands of subscriptions. The event loop runs after each such time. */
const subscribeSliceMs = 5
/** Well within the second for which the leader then delays nothing (LM26). */
const hurryEveryMs = 250

/** What the streams of one node share. */
interface Node extends Effect.Success<ReturnType<typeof keepFresh>> {
  readonly host: FunctionHost
  readonly quotas: Quotas
  readonly admit: Admit
  readonly failWhenBehind: Freshness.FailWhenBehind
  streams: number
}

export const serveLive = Effect.fnUntraced(function* (
  queries: ReadonlyArray<Service.Any>,
  name: string
) {
  const { host } = yield* Queries
  const instruments = yield* Instruments.make(name)
  const outcomes = yield* makeOutcomes(name, instruments)
  const quotas = new Quotas(yield* LiveLimits, (yield* Load).memory?.heapBytes, host.subscriptions)
  const node: Node = {
    host,
    quotas,
    admit: yield* makeAdmit(queries, name, outcomes),
    ...(yield* keepFresh(host, quotas, outcomes)),
    failWhenBehind: yield* Freshness.make(host.stateFor, "its live queries move to another node"),
    streams: 0
  }
  const { gauge } = instruments
  const size = "Results, what they have read, and the bases of patches."
  gauge("distri.live.size", size, () => quotas.usedBytes, { unit: "By" })
  gauge("distri.live.views", "Shared guards and handlers.", () => node.subscriptions.resultCount)
  gauge("distri.live.streams", "Streams of live queries.", () => node.streams)
  gauge("distri.live.subscriptions", "Open subscriptions to live queries.", () => quotas.count)
  return LiveService.toLayer((requests) => Stream.unwrap(serveStream(node, requests)))
})

/** Step 1: takes the requests of one caller, and sends what reaches its outbox, until this node falls behind. */
const serveStream = Effect.fnUntraced(function* (node: Node, requests: Stream.Stream<Request>) {
  const { failWhenBehind, host, quotas } = node
  const { headers, isLocal } = yield* CurrentRequest
  const outbox = new Outbox(headers, quotas.bases)
  const caller = { identity: yield* PeerIdentity, isLocal: isLocal === true }
  const { subscribe, sync, unsubscribe } = yield* Effect.acquireRelease(
    Effect.sync(() => openStream(node, outbox, caller)),
    ({ close }) => Effect.sync(close)
  )

  const onRequest = Effect.fnUntraced(function* (request: Request) {
    request.unsubscribe.forEach(unsubscribe)
    if (request.subscribe.length + request.sync.length === 0) return
    if (outbox.size > 4 * quotas.limits.streamSubscriptionsMax)
      return yield* redirect("the caller reads no replies")
    // So a first result has all acknowledged writes, and a client that moves here never goes back (FN7).
    yield* host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
    const { nowMs } = host.timeshare
    let pausedAtMs = nowMs()
    for (const message of request.subscribe) {
      yield* subscribe(message)
      if (nowMs() - pausedAtMs >= subscribeSliceMs)
        pausedAtMs = yield* Effect.map(Effect.yieldNow, nowMs)
    }
    for (const { group, token } of request.sync) sync(group, token)
  })
  return yield* outbox.framesWhile(
    Stream.runForEach(requests, onRequest),
    failWhenBehind(/* graceMs */ 0).pipe(Effect.catch(({ message }) => redirect(message)))
  )
})

interface Requested extends Reservation {
  /** While its middleware runs, or is to run again. */
  admission?: Fiber.Fiber<void> | undefined
  /** Once it is admitted. */
  subscription?: Subscription
}

/** Step 2: adds each subscription of a stream that fits the quotas and passes admission. */
const openStream = (node: Node, outbox: Outbox, caller: Principal) => {
  const { admit, quotas, scheduler, subscriptions } = node
  const byId = new Map<number, Requested>()
  /** Those that have subscriptions. */
  const groups = new Map<number, Group>()
  const groupOf = (id: number) => groups.get(id) ?? new Group(id, outbox)
  node.streams += 1

  const subscribe = (message: Subscribe) => {
    const { id } = message
    unsubscribe(id)
    const reserved = quotas.reserve(message, caller, byId.size)
    if (Result.isFailure(reserved)) return Effect.sync(() => outbox.end(id, reserved.failure))
    const requested: Requested = reserved.success
    byId.set(id, requested)
    const payer = requested.party ?? partyOfCaller(caller.identity)
    const checks = admit(message, (spec) => {
      if (byId.get(id) !== requested) return
      if (requested.subscription !== undefined) subscriptions.remove(requested.subscription)
      const group = groupOf(message.group)
      groups.set(group.id, group)
      scheduler.wake()
      requested.subscription = subscriptions.add(group, id, payer, spec)
    })
    const admission = Effect.map(Effect.result(checks), (result) => {
      requested.admission = undefined
      if (Result.isSuccess(result) || byId.get(id) !== requested) return
      unsubscribe(id)
      outbox.end(id, result.failure)
    })
    // In a fiber, so that slow middleware delays no other subscription (FN14).
    return Effect.map(Effect.forkChild(admission, { startImmediately: true }), (fiber) => {
      if (fiber.pollUnsafe() === undefined) requested.admission = fiber
    })
  }
  const unsubscribe = (id: number) => {
    outbox.delete(id)
    const requested = byId.get(id)
    if (requested === undefined) return
    byId.delete(id)
    quotas.release(requested)
    const { admission, subscription } = requested
    admission?.interruptUnsafe()
    if (subscription === undefined) return
    subscriptions.remove(subscription)
    if (subscription.group.size === 0) groups.delete(subscription.group.id)
  }
  const sync = (group: number, token: number) => {
    scheduler.wake()
    subscriptions.sync(groupOf(group), token)
  }
  const close = () => {
    node.streams -= 1
    for (const id of byId.keys()) unsubscribe(id)
  }
  return { subscribe, unsubscribe, sync, close }
}

/** Steps 3 to 6, for all streams: a new subscription is stale, and from there on is treated like any other. */
const keepFresh = Effect.fnUntraced(function* (
  host: FunctionHost,
  quotas: Quotas,
  outcomes: Outcomes
) {
  const invalidator = new Invalidator<SharedResult>(quotas.limits.changesMax)
  /** Those whose run has failed for lack of time or memory, which no write will cure. */
  const toRetry = new Set<SharedResult>()
  const subscriptions = new Subscriptions((shared) => {
    toRetry.delete(shared)
    // A stale result keeps its memory, so that a new one cannot take it before the rerun.
    if (shared.subscriptions.size > 0) return invalidator.suspend(shared)
    invalidator.delete(shared)
    quotas.resize(shared, 0)
  })
  const hasSeveralPayers = () => subscriptions.payerCount > 1

  // Step 3: finds the stale results, and starts their runs at the latest version.
  const refresh = (): Effect.Effect<void> => {
    scheduler.collectEndedRuns()
    subscriptions.acceptRequests()
    const state = host.current()
    return Effect.map(scheduler.search(invalidator, state, hasSeveralPayers), (stale) => {
      for (const shared of stale) subscriptions.invalidate(shared)
      subscriptions.startUpdates(state.index, (run, payer) => scheduler.enqueue(run, state, payer))
      scheduler.startRuns()
      if (subscriptions.isDue || scheduler.isDue || invalidator.isDue(host.current()))
        scheduler.wake()
    })
  }

  // Step 4: hands the outcome of a run to its subscriptions. Their outboxes send it, whole or as a patch.
  const onRunEnded = (ended: EndedRun) => {
    const { exit, run } = ended
    if (exit === abandoned) subscriptions.abandon(run)
    else if (exit._tag === "Success" && exit.value === needsGrant) subscriptions.rerunGuards(run)
    else subscriptions.complete(run, storeResult(ended))
  }

  // Step 5: remembers what the run has read, if there is memory for that.
  const storeResult = (ended: EndedRun) => {
    const { exit, reads, run } = ended
    const { shared } = run
    if (shared.subscriptions.size === 0) return noMemory
    const outcome = outcomes.ofRun(ended)
    if (shared.run !== run) return outcome
    const fits = quotas.resize(shared, outcome.json.length, reads.size)
    if (fits) invalidator.set(shared, run.version, reads)
    else invalidator.delete(shared)
    if (!fits || exit === tooSlow) toRetry.add(shared)
    return fits ? outcome : noMemory
  }

  // Step 6: a write reaches the invalidator, and wakes step 3.
  const scheduler = new Scheduler(host, yield* FiberSet.makeRuntime(), onRunEnded)
  const isIdle = () => subscriptions.resultCount === 0
  host.onChanges({
    push: (version, changes) =>
      isIdle() ? invalidator.reset(version) : invalidator.push(version, changes),
    reset: (version) => invalidator.reset(version)
  })
  let hurriedAtMs = -Infinity
  host.onState((state) => {
    if (isIdle()) return
    if (invalidator.isDue(state)) scheduler.wake()
    if (host.timeshare.nowMs() - hurriedAtMs < hurryEveryMs) return
    hurriedAtMs = host.timeshare.nowMs()
    host.hurry()
  })

  const retry = Effect.sync(() => {
    for (const shared of toRetry) subscriptions.invalidate(shared)
    if (subscriptions.isDue) scheduler.wake()
  })
  const { guard } = yield* Halt
  yield* Effect.forkScoped(guard(scheduler.repeat(refresh)))
  yield* Effect.forkScoped(guard(Effect.forever(Effect.delay(retry, retryMs))))
  return { scheduler, subscriptions }
})
