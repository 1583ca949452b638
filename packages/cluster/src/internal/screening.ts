/**
 * Decides which of the claimed messages may go to their entities now. It parks a request that this release
 * cannot read (WF12), and one that may have ended its process (WF13).
 *
 * A first delivery costs no write. Deliveries are counted only for the requests that a runner _inherits_: those
 * that were due in a shard whose owner ended without releasing it.
 */
import { Database } from "@distri/core/database/Database"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Queue from "effect/Queue"
import { type Request, retryTransient } from "./collections.ts"
import type { Entities } from "./entities.ts"
import { describeRequest, isOfWorkflow, isRun, makeIsNew, shorten } from "./envelopes.ts"
import type { Delivery, Inbox, Pending } from "./pure/Inbox.ts"
import * as Poison from "./pure/Poison.ts"
import { updatePending } from "./requestUpdates.ts"
import type { Ownership } from "./runnerStorage.ts"
import type { Trials } from "./trials.ts"

export interface Options {
  readonly ownership: Ownership
  readonly entities: Pick<Entities, "obstacleTo" | "onChange">
  readonly trials: Trials
}

interface Mailbox {
  readonly inbox: Inbox
  /** Delivers a parked request again. */
  readonly release: (id: string) => void
  /** Waits until a request is no longer pending. */
  readonly awaitEnd: (id: string) => Effect.Effect<void>
}

export const make = Effect.fnUntraced(function* (options: Options, mailbox: Mailbox) {
  const { documents } = yield* Database
  const { inbox } = mailbox
  const { entities, ownership } = options
  const reportWaiting = yield* makeReportWaiting(mailbox)
  const suspects = yield* makeSuspects(options, mailbox)
  /** The requests that are parked for an obstacle, by the type or the entity whose change may remove it. */
  const blocked = new Map<string, Set<string>>()
  entities.onChange((key) => {
    const ids = blocked.get(key)
    blocked.delete(key)
    for (const id of ids ?? []) mailbox.release(id)
  })

  // The steps of a run start and end with it, so only the run is counted.
  const isInherited = ({ request, rev }: Pending) => {
    const takeover = ownership.takeoverOf(request.shard)
    if (takeover === undefined || rev > takeover.version) return false
    return (
      request.deliverAt <= takeover.atMs && (!isOfWorkflow(request.entityType) || isRun(request))
    )
  }

  return Effect.fnUntraced(function* (claimed: ReadonlyArray<Delivery>) {
    const passed: Array<Delivery> = []
    const inherited: Array<Pending> = []
    for (const delivery of claimed) {
      const { kind, request } = delivery
      if (inbox.parkIfBehind(delivery)) continue
      const obstacle = kind === "Request" ? yield* entities.obstacleTo(request) : undefined
      if (obstacle !== undefined) {
        inbox.park(request)
        blocked.set(obstacle.key, (blocked.get(obstacle.key) ?? new Set<string>()).add(request._id))
        if (obstacle.cause !== undefined)
          reportWaiting(request._id, obstacle.cause, obstacle.isGone)
        continue
      }
      if (kind === "Request" && isInherited(delivery)) {
        if (yield* suspects.detain(delivery, claimed)) continue
        inherited.push(delivery)
      }
      passed.push(delivery)
    }
    yield* suspects.count(inherited)
    const readable = passed.filter(({ request }) => request.held !== undefined)
    yield* updatePending(documents, readable, { unset: ["held"] })
    return passed
  })
})

/** A layer may register its entity a little later than the runner starts, so the first report waits. */
const reportDelayMs = 2000

/** Returns a function that stores why a parked request waits, and logs each cause once. */
const makeReportWaiting = Effect.fnUntraced(function* ({ inbox }: Mailbox) {
  const { documents } = yield* Database
  const reports = yield* Queue.make<readonly [id: string, cause: string, isGone: () => boolean]>()
  const isNew = makeIsNew()
  yield* Effect.gen(function* () {
    yield* Queue.peek(reports)
    yield* Effect.sleep(reportDelayMs)
    const current = (yield* Queue.takeAll(reports)).filter(([, , isGone]) => !isGone())
    for (const [cause, group] of Object.entries(
      Arr.groupBy(current, ([, each]) => shorten(each))
    )) {
      const all = group.flatMap(([id]) => inbox.get(id) ?? [])
      if (all.length > 0 && isNew(cause))
        yield* Effect.logWarning(
          `${describeRequest(all[0]!.request)} waits for a release that can read it: ${cause}`
        )
      const unmarked = all.filter(({ request }) => request.held?.cause !== cause)
      const held = { state: "waiting", cause }
      yield* Effect.ignore(retryTransient(updatePending(documents, unmarked, { set: { held } })))
    }
  }).pipe(Effect.forever, Effect.forkScoped)
  return (id: string, cause: string, isGone: () => boolean) =>
    void Queue.offerUnsafe(reports, [id, cause, isGone])
})

/** The first delivery is not counted. */
const historyOf = ({ deliveries = 0, strikes = 0 }: Request): Poison.History => ({
  crashes: deliveries + 1,
  strikes
})

const makeSuspects = Effect.fnUntraced(function* (
  { ownership, trials }: Options,
  { awaitEnd, inbox, release }: Mailbox
) {
  const { documents } = yield* Database
  const fork = yield* FiberSet.makeRuntime()
  const awaitingTrial = new Set<string>()
  const update = (all: ReadonlyArray<Pending>, changes: Parameters<typeof updatePending>[2]) =>
    updatePending(
      documents,
      all.filter(({ request }) => inbox.get(request._id) !== undefined),
      changes
    )
  const clearLater = (all: ReadonlyArray<Pending>) => {
    const ended = Effect.forEach(all, ({ request }) => awaitEnd(request._id), { discard: true })
    const clear = update(all, { unset: ["deliveries", "strikes"] })
    fork(Effect.ignore(Effect.raceFirst(ended, Effect.delay(clear, Poison.clearedAfterMs))))
    return ended
  }

  const start = Effect.fnUntraced(function* (suspect: Pending) {
    const { _id, shard } = suspect.request
    const isOwned = ownership.fence(shard) !== undefined
    // The write changes the revision, so the request is not inherited when it is claimed again.
    const strike = update([suspect], { inc: { deliveries: 1, strikes: 1 } })
    const hasStarted = isOwned && (yield* Effect.isSuccess(strike))
    awaitingTrial.delete(_id)
    release(_id)
    if (hasStarted) clearLater([suspect])
    return hasStarted
  })

  return {
    /** Counts the deliveries of requests that go on together. */
    count: (all: ReadonlyArray<Pending>) =>
      all.length === 0
        ? Effect.void
        : Effect.map(update(all, { inc: { deliveries: 1 } }), () =>
            trials.yieldTo(clearLater(all))
          ),
    /** Parks the request for a trial, or sets it aside. False if it may be delivered. */
    detain: Effect.fnUntraced(function* (suspect: Pending, claimed: ReadonlyArray<Pending>) {
      const { request } = suspect
      const history = historyOf(request)
      const verdict = Poison.verdictOf(history)
      if (verdict === "deliver") return false
      if (verdict === "set aside") {
        const cause = Poison.causeOf(history)
        yield* update([suspect], { set: { held: { state: "set-aside", cause } } })
        yield* Effect.logError(`${describeRequest(request)} is set aside: ${cause}`)
        return true
      }
      inbox.park(request)
      if (awaitingTrial.has(request._id)) return true
      awaitingTrial.add(request._id)
      // A request that comes before an accused one in its entity goes first too.
      const isAccused = claimed.some(
        (each) => each.request.entity === request.entity && (each.request.strikes ?? 0) > 0
      )
      trials.add({
        crashes: history.crashes,
        strikes: Number(isAccused),
        start: start(suspect),
        ended: awaitEnd(request._id),
        acquit: Effect.suspend(() => update([suspect], { unset: ["strikes"] })).pipe(
          Effect.interruptible,
          Effect.timeout("2 seconds"),
          Effect.ignore
        )
      })
      return true
    })
  }
})
