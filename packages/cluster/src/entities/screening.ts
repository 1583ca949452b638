/**
 * Decides which of the claimed messages may go to their entities now. It parks a request that this release
 * cannot read (WF12), one that may have ended its process (WF13), and a cron run behind an earlier one (WF81).
 */
import { Database } from "@distri/database/node/Database"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { retryTransient } from "../storage/collections.ts"
import { describeRequest, makeIsNew, shorten } from "../storage/envelopes.ts"
import type { Delivery, Pending } from "./pure/Inbox.ts"
import { isCronRun, makeParkIfEarly } from "./cronOrder.ts"
import type { Entities } from "./entities.ts"
import { updatePending } from "./requestUpdates.ts"
import * as Suspects from "./suspects.ts"

export interface Options extends Suspects.Options {
  readonly entities: Pick<Entities, "obstacleTo" | "onChange">
}

export const make = Effect.fnUntraced(function* (options: Options, mailbox: Suspects.Mailbox) {
  const { documents } = yield* Database
  const { inbox } = mailbox
  const { entities } = options
  const reportWaiting = yield* makeReportWaiting(mailbox)
  const suspects = yield* Suspects.make(options, mailbox)
  const parkIfEarly = yield* makeParkIfEarly(mailbox)
  /** The requests that are parked for an obstacle, by the type whose registration may remove it. */
  const blocked = new Map<string, Set<string>>()
  entities.onChange((key) => {
    const ids = blocked.get(key)
    blocked.delete(key)
    for (const id of ids ?? []) mailbox.release(id)
  })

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
      if (kind === "Request" && isCronRun(request) && (yield* parkIfEarly(request))) continue
      if (kind === "Request" && suspects.isInherited(delivery)) {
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
const makeReportWaiting = Effect.fnUntraced(function* ({ inbox }: Suspects.Mailbox) {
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
