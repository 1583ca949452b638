/**
 * Counts the deliveries of stored requests, and sends those that may have ended a process to a trial (WF13).
 *
 * A first delivery costs no write. Deliveries are counted only for the requests that a runner _inherits_: those
 * that were due in a shard whose owner ended without releasing it, and those that have a count already.
 */
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Request } from "../storage/collections.ts"
import { describeRequest } from "../storage/envelopes.ts"
import type { Inbox, Pending } from "./pure/Inbox.ts"
import * as Poison from "../leases/pure/Poison.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { Trials } from "../leases/trials.ts"
import { updatePending } from "./requestUpdates.ts"

export interface Options {
  readonly ownership: Ownership
  readonly trials: Trials
}

export interface Mailbox {
  readonly inbox: Inbox
  /** Delivers a parked request again. */
  readonly release: (id: string) => void
  /** Waits until a request is no longer pending. */
  readonly awaitEnd: (id: string) => Effect.Effect<void>
}

/** The first delivery is not counted. */
const historyOf = ({ deliveries = 0, strikes = 0 }: Request): Poison.History => ({
  crashes: deliveries + 1,
  strikes
})

const makeCounts = Effect.fnUntraced(function* ({ awaitEnd, inbox }: Mailbox) {
  const { documents } = yield* Database
  const fork = yield* FiberSet.makeRuntime()
  /** The requests whose delivery this runner has counted. */
  const counted = new Set<string>()
  const update = (all: ReadonlyArray<Pending>, changes: Parameters<typeof updatePending>[2]) =>
    updatePending(
      documents,
      all.filter(({ request }) => inbox.get(request._id) !== undefined),
      changes
    )
  /** Resets the counts of those that go on running. Returns the wait for the end of all. */
  const clearLater = (all: ReadonlyArray<Pending>) => {
    for (const { request } of all) counted.add(request._id)
    const forget = Effect.sync(() => all.forEach(({ request }) => counted.delete(request._id)))
    const ended = Effect.forEach(all, ({ request }) => awaitEnd(request._id), { discard: true })
    const clear = update(all, { unset: ["deliveries", "strikes"] })
    fork(
      Effect.raceFirst(ended, Effect.delay(clear, Poison.clearedAfterMs)).pipe(
        Effect.ignore,
        Effect.andThen(forget)
      )
    )
    return ended
  }

  return { clearLater, counted, update }
})

export const make = Effect.fnUntraced(function* (options: Options, mailbox: Mailbox) {
  const { ownership, trials } = options
  const { awaitEnd, inbox, release } = mailbox
  const { clearLater, counted, update } = yield* makeCounts(mailbox)
  const awaitingTrial = new Set<string>()
  const wasTakenOver = ({ request, rev }: Pending) => {
    const takeover = ownership.takeoverOf(request.shard)
    return takeover !== undefined && rev <= takeover.version && request.deliverAt <= takeover.atMs
  }
  const awaitLoss = (shard: string) =>
    Effect.repeat(Effect.sleep("250 millis"), { until: () => ownership.fence(shard) === undefined })

  const start = Effect.fnUntraced(function* (suspect: Pending) {
    const { _id, shard } = suspect.request
    const isOwned = ownership.fence(shard) !== undefined
    // A handover is no crash, and must not lengthen the trials.
    const strike = update([suspect], {
      inc: { deliveries: Number(wasTakenOver(suspect)), strikes: 1 }
    })
    const hasStarted = isOwned && (yield* Effect.isSuccess(strike))
    awaitingTrial.delete(_id)
    if (hasStarted) clearLater([suspect])
    release(_id)
    return hasStarted
  })

  return {
    isInherited: (pending: Pending): boolean => {
      const { _id, deliveries = 0 } = pending.request
      return wasTakenOver(pending) || (deliveries > 0 && !counted.has(_id))
    },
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
      // If its shard was handed over, its last trial has not ended in a crash.
      if (verdict === "set aside" && wasTakenOver(suspect)) {
        const cause = Poison.causeOf(history)
        yield* update([suspect], { set: { held: { state: "set-aside", cause } } })
        yield* Effect.logError(`${describeRequest(request)} is quarantined: ${cause}`)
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
        entity: request.entity,
        start: start(suspect),
        ended: Effect.raceFirst(awaitEnd(request._id), awaitLoss(request.shard)),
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
