/** Reads the runs of a cron job for the rules of `pure/CronOrder.ts`, and parks a run that has to wait. */
import type { Found } from "@distri/database/protocol/Documents"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import {
  fromLocalReplica,
  open,
  type Request,
  Requests,
  retryTransient
} from "../storage/collections.ts"
import { cronPrefix } from "../storage/effectInternals.ts"
import { dateOf } from "../storage/envelopes.ts"
import * as CronOrder from "./pure/CronOrder.ts"
import type { Pending } from "./pure/Inbox.ts"
import type { Mailbox } from "./suspects.ts"

/** A parked run looks again after this long, because the earlier one may have been set aside. */
const lookAgainMs = 1000
const endedReadMax = 20

export const toPending = ({ document, rev }: Found<Request>): Pending => ({
  request: document,
  position: document.position ?? rev,
  rev
})

const makeReads = Effect.map(open(Requests), ({ read }) => ({
  /** Without those that are set aside, which could fill the page. */
  pending: (entityType: string) => {
    const filter = { isPending: true, entityType, "held.state": { $ne: "set-aside" } } as const
    return Effect.map(read({ filter }, fromLocalReplica), ({ found }) => found.map(toPending))
  },
  /** The latest first. */
  ended: (entityType: string) =>
    Effect.map(
      read(
        { filter: { isPending: false, entityType }, sort: [["finishedAt", -1]] },
        { ...fromLocalReplica, limit: endedReadMax }
      ),
      ({ found }) => found.map(toPending)
    )
}))

export const isCronRun = ({ deliverAt, entityType }: Request): boolean =>
  deliverAt > 0 && entityType.startsWith(cronPrefix)

/** Whether the run has ended without its handler. */
export const wasSkipped = ({ deliverAt, skipped }: Request): boolean =>
  skipped?.includes(dateOf(deliverAt).toISOString()) === true

/**
 * Returns a function that parks a claimed cron run while an earlier one is pending, and says whether it has. In its
 * handler, a run that waits would delay a node's stop, and could keep the earlier one from its trial.
 */
export const makeParkIfEarly = Effect.fnUntraced(function* ({ awaitEnd, inbox, release }: Mailbox) {
  const reads = yield* makeReads
  const fork = yield* FiberSet.makeRuntime()
  return Effect.fnUntraced(function* (run: Request) {
    const earlier = CronOrder.findEarlier(run, yield* reads.pending(run.entityType))
    if (earlier === undefined) return false
    inbox.park(run)
    const waiting = Effect.timeoutOption(awaitEnd(earlier._id), lookAgainMs)
    fork(Effect.map(waiting, () => release(run._id)))
    return true
  })
})

export const makeIsPassedOver = Effect.map(makeReads, (reads) =>
  Effect.fnUntraced(
    function* (entityType: string, id: string, isScheduled: (at: Date) => boolean) {
      const pending = (yield* reads.pending(entityType)).filter(({ request }) =>
        isScheduled(dateOf(request.deliverAt))
      )
      const run = pending.find(({ request }) => request._id === id)
      if (run === undefined) return false
      const last = (yield* reads.ended(entityType)).find(
        ({ request }) => isCronRun(request) && !wasSkipped(request)
      )
      return CronOrder.isPassedOver(run, pending, last, yield* Clock.currentTimeMillis)
    },
    (decide) => Effect.orDie(retryTransient(decide))
  )
)
