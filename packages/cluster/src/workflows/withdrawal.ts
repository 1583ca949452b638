/**
 * Withdraws the jobs of a run that is cancelled, before its compensations begin (WF56). A job and its entry in the
 * journal of its run are one write, so the run finds its jobs without an index.
 */
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { idsPerFilterMax, Jobs } from "../storage/collections.ts"
import { CurrentReplay, CurrentStep, type Replay } from "./replay.ts"
import { isCompensating } from "./steps.ts"
import * as Store from "./store.ts"

/** The replay to which an offer belongs. That of a compensation belongs to none, since it must not be withdrawn. */
const offererIn = (context: Context.Context<never>): Replay | undefined => {
  const replay = Context.getOrUndefined(context, CurrentReplay)
  return replay === undefined || isCompensating(replay) ? undefined : replay
}

/** A compensation that is a job has no step, and an operator's retry must still know of it (WF18). */
const markOfUndoing = (context: Context.Context<never>): ReadonlyArray<SingleOperation> => {
  const run = Context.getOrUndefined(context, CurrentReplay)?.run._id
  if (run === undefined || Context.getOrUndefined(context, CurrentStep) !== undefined) return []
  const mark = {
    kind: "text",
    name: "undoing",
    isCompensation: true,
    from: 0,
    startedAt: 0
  } as const
  return [Store.putStep({ _id: Store.stepId(run, "x", mark.name), ...mark })]
}

/** The writes that go with the job `_id`. There are none outside a run. */
export const entriesOf = (_id: string) =>
  Effect.map(Effect.context<never>(), (context): ReadonlyArray<SingleOperation> => {
    const run = offererIn(context)?.run._id
    if (run === undefined) return markOfUndoing(context)
    const entry = { kind: "job", name: _id, from: 0, startedAt: 0 } as const
    return [Store.putStep({ _id: Store.stepId(run, "j", _id), ...entry })]
  })

/** True if a pass, or the body of a cancelled run, offers the job `_id`, which is then not added. A running activity goes on. */
export const holdBack = (_id: string) =>
  Effect.map(Effect.context<never>(), (context) => {
    const replay = offererIn(context)
    const isInActivity = Context.getOrUndefined(context, CurrentStep) !== undefined
    if (replay?.pass !== undefined) return true
    if (replay?.run.cancel === undefined || isInActivity) return false
    replay.heldBack.add(_id)
    return true
  })

/** A job that a worker has may finish its attempt. It gets no other (`jobs/outcomes.ts`). */
const withdrawalOf = (run: string, ids: ReadonlyArray<string>): ReadonlyArray<SingleOperation> => {
  const { collection } = Jobs
  // In `$and`, so that the search goes by id. Another run may have offered a job with this id first.
  const filterOf = (isClaimed: boolean) => ({
    _id: { $in: ids },
    $and: [{ run }, { state: { $ne: "completed" } }, { claim: { $exists: isClaimed } }]
  })
  return [
    { _tag: "DeleteDocuments", collection, filter: filterOf(false) },
    { _tag: "UpdateDocuments", collection, filter: filterOf(true), set: { isWithdrawn: true } }
  ]
}

/** If the database refuses it, the replay halts, and the next one tries again. */
export const withdraw = Effect.fnUntraced(function* (store: Store.Store, replay: Replay) {
  const run = replay.run._id
  const journal = yield* store.journalOf(run)
  const recorded = journal.flatMap(({ document }) => (document.kind === "job" ? document.name : []))
  // What the run has offered on the old engine has no entry.
  const ids = new Set([...recorded, ...replay.heldBack])
  for (const page of Arr.chunksOf(ids, idsPerFilterMax)) {
    const length = 2 * page.join().length
    if (!(yield* Effect.isSuccess(replay.write(withdrawalOf(run, page), length))))
      return replay.halt()
  }
})
