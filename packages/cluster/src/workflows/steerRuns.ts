/** Cancels, retries and deletes a run for an operator (WF18). */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { idsPerFilterMax, Jobs } from "../storage/collections.ts"
import { racePrefix } from "../storage/effectInternals.ts"
import { refuse } from "../storage/lookups.ts"
import { parentsOf, type Retention } from "./retention.ts"
import { isStep } from "./showRuns.ts"
import * as Store from "./store.ts"

type Run = Store.Run

const nameOf = ({ id, workflow }: Run) => `the run ${id} of ${workflow}`
const hasChanged = (run: Run) => refuse(`${nameOf(run)} has just changed; look at it again`)

export const make = Effect.fnUntraced(function* (store: Store.Store, retention: Retention) {
  const { documents } = yield* Database
  const execute = (...operations: ReadonlyArray<SingleOperation>) =>
    Effect.asVoid(documents.execute({ _tag: "Batch", operations }))

  const cancel = Effect.fnUntraced(function* ({ document: run }: Found<Run>) {
    if (run.ended === undefined) return yield* execute(...Store.cancellationOf(run._id, "safe"))
    if (run.state !== "cancelled") return yield* refuse(`${nameOf(run)} has ${run.state} already`)
  })

  const retry = Effect.fnUntraced(function* ({ document: run, rev }: Found<Run>) {
    const { state } = run
    if (state === "completed" || state === "cancelled" || state === "running")
      return yield* refuse(
        `${nameOf(run)} is ${state}, and only a held, suspended or failed run can be retried${state === "running" ? "" : "; delete it, and start it again"}`
      )
    if (state === "failed") yield* checkParents(store, run)
    const toUndo = state === "failed" ? yield* failedCompensationsOf(store, run) : []
    const $in =
      state === "failed" && toUndo.length === 0 ? yield* lastFailuresOf(store, run) : toUndo
    // As a cancelled run, it starts only compensations.
    const set = {
      state: "running",
      at: 0,
      ...(toUndo.length > 0 && run.cancel !== "now" && { cancel: "undo" })
    }
    const unset = ["ended", "result", "cause", "isDefect", "crashes", "strikes"]
    const releases = state === "waiting" ? yield* releasesOf(store, run) : []
    yield* execute(Store.updateRun(run._id, { ifRev: rev, set, unset }), ...releases, {
      _tag: "DeleteDocuments",
      collection: Store.steps,
      filter: { _id: { $in } }
    }).pipe(Effect.catchTag("BatchRefused", () => hasChanged(run)))
  })

  const remove = Effect.fnUntraced(function* (found: Found<Run>) {
    const { document: run } = found
    if (run.state === "running" || run.state === "suspended")
      return yield* refuse(`${nameOf(run)} is ${run.state}; cancel it first`)
    const parent = yield* openParentOf(store, run, new Map())
    if (parent !== undefined)
      return yield* refuse(
        `${nameOf(parent)} has not ended, and would start ${nameOf(run)} again; cancel it first`
      )
    const descendants = yield* endedDescendantsOf(store, found)
    const ofJobs = yield* Effect.forEach([found, ...descendants], (each) =>
      jobDeletionsOf(store, each.document)
    )
    if ((yield* retention.deleteRuns([found])) === 0) return yield* hasChanged(run)
    yield* retention.deleteRuns(descendants)
    for (const deletion of ofJobs.flat()) yield* execute(deletion)
  })

  return { cancel, retry, delete: remove }
})

/** With a retry, the operator accepts the loss of the finalizers that hold the run (WF92). */
const releasesOf = (store: Store.Store, run: Run) =>
  Effect.map(store.journalOf(run._id), (journal) =>
    journal
      .filter(({ document }) => document.hasLostFinalizer)
      .map(({ document }) => Store.putStep(document, { unset: ["hasLostFinalizer"] }))
  )

/** Frees the ids of its completed jobs. Otherwise a new run with its key would offer them in vain. */
const jobDeletionsOf = (store: Store.Store, { _id: run }: Run) =>
  Effect.map(store.journalOf(run), (journal) => {
    const ids = journal.flatMap(({ document }) => (document.kind === "job" ? document.name : []))
    return Arr.chunksOf(ids, idsPerFilterMax).map(($in): SingleOperation => ({
      _tag: "DeleteDocuments",
      collection: Jobs.collection,
      filter: { _id: { $in }, $and: [{ run }, { state: "completed" }] }
    }))
  })

const existing = (store: Store.Store, ids: ReadonlyArray<string>) =>
  Effect.map(Effect.forEach(ids, store.getRun), (all) => all.filter((each) => each !== undefined))

/** The steps that the run itself has begun. A signal comes from outside, unless it is the outcome of a race. */
const begunBy = (store: Store.Store, run: Run) =>
  Effect.map(store.journalOf(run._id), (all) =>
    all.filter(
      ({ document }) =>
        isStep(document) && (document.kind !== "signal" || document.name.startsWith(racePrefix))
    )
  )

/** A parent that has acted on the failure would take another path in its next replay, or has undone its steps. */
const checkParents = Effect.fnUntraced(function* (store: Store.Store, run: Run) {
  if (run.isShrunk) return
  for (const { document: parent } of yield* existing(store, parentsOf(run))) {
    if (parent.state === "completed") continue
    const steps = yield* begunBy(store, parent)
    if (parent.state === "running" || steps.some(({ document }) => document.from > run.ended!))
      return yield* refuse(
        `${nameOf(parent)} has gone on since its child failed, and may have acted on that; start the child anew with another key`
      )
  }
})

/** Without the failed attempts of one that has then succeeded, which would take effect again. */
const failedCompensationsOf = (store: Store.Store, run: Run) =>
  Effect.map(store.journalOf(run._id), (all) => {
    const steps = all.map(({ document }) => document).filter(({ kind }) => kind === "compensation")
    const succeeded = new Set(
      steps.flatMap((step) => (step.exit === undefined || Store.isFailure(step) ? [] : step.name))
    )
    return steps.flatMap((step) =>
      Store.isFailure(step) && !succeeded.has(step.name) ? step._id : []
    )
  })

/** The ids of the failed steps after which none began. Without them, a replay runs those steps again. */
const lastFailuresOf = Effect.fnUntraced(function* (store: Store.Store, run: Run) {
  const refuseSince = (reason: string) =>
    refuse(`${nameOf(run)} ${reason}; to run it anew, delete it and start it again`)
  if (run.isShrunk)
    return yield* refuseSince("has shrunk to its result, because space was short, and has no steps")
  const steps = yield* begunBy(store, run)
  if ((yield* store.journalOf(run._id)).some(({ document }) => Store.isUndoing(document)))
    return yield* refuseSince("has undone its steps, so it cannot go on after them")
  if (run.isLenient === true)
    return yield* refuseSince(
      "is of an earlier release of Distri, which did not record compensations"
    )
  const lastStart = steps
    .filter(({ document }) => document.kind !== "signal")
    .reduce((latest, { document }) => Math.max(latest, document.from), 0)
  return steps
    .filter(({ document, rev }) => Store.isFailure(document) && rev > lastStart)
    .map(({ document }) => document._id)
})

const openParentOf = (store: Store.Store, run: Run, ignored: ReadonlyMap<string, unknown>) => {
  const others = parentsOf(run).filter((id) => !ignored.has(id))
  return Effect.map(
    existing(store, others),
    (all) => all.find(({ document }) => document.ended === undefined)?.document
  )
}

/** Without those that another run still needs. */
const endedDescendantsOf = Effect.fnUntraced(function* (store: Store.Store, root: Found<Run>) {
  // A map that grows while it is walked.
  const family = new Map([[root.document._id, root]])
  for (const id of family.keys()) {
    const children = (yield* store.journalOf(id)).flatMap(({ document }) => document.child ?? [])
    for (const child of yield* existing(store, children)) {
      const { document: run } = child
      if (run.ended !== undefined && (yield* openParentOf(store, run, family)) === undefined)
        family.set(run._id, child)
    }
  }
  return [...family.values()].slice(1)
})
