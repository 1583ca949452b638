/**
 * Ends the children of a run that fails or is cancelled, before its compensations begin (WF78). One that completes
 * is then compensated like any step, and one that is cancelled has compensated its own.
 */
import * as Effect from "effect/Effect"
import type { Owner } from "./owner.ts"
import type { Replay } from "./replay.ts"
import * as Store from "./store.ts"
import { graceMs } from "./underWay.ts"

const concurrency = 100

/** The children of these entries that have not ended. */
const openChildrenOf = (store: Store.Store, steps: ReadonlyArray<Store.Step>) =>
  Effect.map(
    Effect.forEach(steps, ({ child }) => store.getRun(child!), { concurrency }),
    (all) =>
      all.flatMap((found, at) =>
        found && found.document.ended === undefined ? { run: found.document, step: steps[at]! } : []
      )
  )

type Child = Effect.Success<ReturnType<typeof openChildrenOf>>[number]

/** If the database refuses it, the replay halts, and the next one tries again. */
const cancel = (replay: Replay, children: ReadonlyArray<Child>) =>
  Effect.forEach(
    children.filter(({ run }) => run.cancel === undefined),
    ({ run, step }) => {
      const late = Store.putStep({ ...step, isLate: true })
      const written = replay.write([...Store.cancellationOf(run._id, "safe"), late], 0)
      return Effect.orElseSucceed(written, () => replay.halt())
    },
    { concurrency, discard: true }
  )

/** Cancels all that a cancelled run has started, except those that are detached (WF61). */
export const cancelAll = Effect.fnUntraced(function* (store: Store.Store, replay: Replay) {
  const steps = [...replay.steps.values()].filter(
    (step) => step.kind === "child" && !Store.isCompensation(step)
  )
  const isAttached = ({ run, step }: Child) =>
    step._id === Store.stepId(replay.run._id, "c", run._id)
  yield* cancel(replay, (yield* openChildrenOf(store, steps)).filter(isAttached))
})

/** Lets the children that the body has awaited in vain end, or cancels them. False if the run must wait for one. */
export const endAwaited = Effect.fnUntraced(function* (
  owner: Owner,
  replay: Replay,
  isCancelled: boolean
) {
  const { _id } = replay.run
  const steps = [...replay.awaitedChildren].map((id) => replay.steps.get(id)!)
  // Before the reads, so that no end falls in between.
  for (const { child } of steps) replay.missed.set(child!, undefined)
  // A child that another run needs too is not this one's to undo.
  const isOwn = ({ run }: Child) => isCancelled || run.parents.every((parent) => parent === _id)
  const findOpen = Effect.map(openChildrenOf(owner.store, steps), (all) => all.filter(isOwn))

  const running = (yield* findOpen).filter(({ run }) => run.cancel === undefined)
  const atRest = Effect.forEach(running, ({ run }) => owner.awaitRest(run._id), { discard: true })
  yield* Effect.timeoutOption(atRest, graceMs)
  const open = yield* findOpen
  yield* cancel(replay, open)
  if (open.length > 0) return false
  for (const step of steps) replay.compensations.met.delete(step._id)
  replay.awaitedChildren.clear()
  replay.missed.clear()
  return true
})
