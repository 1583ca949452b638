/**
 * Lends the slot of a job under a limit on running jobs, while its last attempt waits for room (WF130).
 *
 *   held --lend--> lent --room--> wanted --a slot is free--> held
 *
 * A wanted slot counts against new claims, so that a backlog cannot starve the job. The last step commits like a claim
 * (`ledger.ts`), and so keeps the limits.
 */
import * as Effect from "effect/Effect"
import { type Job, Jobs } from "../storage/collections.ts"
import type { Slot } from "../storage/currentWork.ts"
import { claimOn } from "./controls.ts"
import type { Held } from "./leases.ts"
import type { Parts } from "./ledger.ts"
import { groupOf } from "./pure/Lanes.ts"
import { countByGroup } from "./pure/Planner.ts"
import { slotOf } from "./stored.ts"

const lookAgainMs = 100

export const make = ({ controller, policy, view }: Parts, { job, lost }: Held): Slot => {
  const { documents, view: controls } = controller
  const claim = job.claim!
  const update = { _tag: "UpdateDocument", collection: Jobs.collection, id: job._id } as const
  const mark = (state: NonNullable<Job["slot"]>["state"]) =>
    Effect.ignore(documents.execute({ ...update, if: { claim }, set: { slot: { claim, state } } }))

  const hasRoom = () => {
    const others = view.running.filter((each) => each._id !== job._id && slotOf(each) === "held")
    const inGroup = countByGroup(others).get(groupOf(job.lane!)) ?? 0
    const { groupLimits, limits } = policy
    return (
      others.length < (limits.running ?? Infinity) && inGroup < (groupLimits.running ?? Infinity)
    )
  }
  const tryToHold = () => {
    const last = controls.claimsOf(view.queue)
    if (!controls.mirror.isLoaded || !view.isLoaded || !last || !hasRoom())
      return Effect.succeed(false)
    const operations = [claimOn(view.queue, last), { ...update, if: { claim }, unset: ["slot"] }]
    return Effect.isSuccess(documents.execute({ _tag: "Batch", operations }))
  }

  let mayBeLent = false
  return {
    lend: () => {
      mayBeLent = true
      const stored = view.claimed.all.get(job._id)?.document
      return stored && slotOf(stored) === "lent" ? Effect.void : mark("lent")
    },
    regain: Effect.fnUntraced(function* () {
      if (!mayBeLent) return
      yield* mark("wanted")
      while (!lost.isOpen() && !(yield* tryToHold()))
        yield* Effect.interruptible(Effect.sleep(lookAgainMs))
      mayBeLent = false
    })
  }
}
