/**
 * The stored form of workflows: one document for each run, and one for each entry of its journal. The id of an
 * entry begins with that of its run, so the journal needs no index.
 *
 * A run that executes has a _claim_, which names its owner's lease. Each write of the owner checks both.
 */
import type { RunState } from "@distri/features/admin/services/Work"
import type * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { Fields, SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import {
  fromLocalReplica,
  getLocal,
  open,
  retryTransient,
  Runs,
  Steps
} from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"
import { hashOfPayload } from "../storage/usedKeys.ts"
import { expand } from "./shrunk.ts"

export const [runs, steps] = [Runs.collection, Steps.collection]

export type Run = {
  /** The hash of `workflow` and `id`. Messages and jobs name their sender by it. */
  readonly _id: string
  readonly workflow: string
  /** Effect's execution id. */
  readonly id: string
  /** The owner of this shard takes the run when it is due and has no owner. */
  readonly shard: string
  /** `orphan` is no run. It marks the signals of a run that does not exist (WF138). */
  readonly state: RunState | "orphan"
  /** `LEASE/NUMBER`, new for each replay. Null while the run has no owner. */
  readonly claim: string | null
  /** When a suspended run is due, or when an ended one has ended. */
  readonly at: number
  readonly startedAt: number
  /** The latest time of a claim. Sleeps are over by this time, so no replay finds one pending again. */
  readonly now: number
  /** Counts what may wake the run. A suspension is refused if it has changed. */
  readonly signals: number
  /** The runs that have started or awaited it. `-` precedes a detached one. */
  readonly parents: ReadonlyArray<string>
  /** JSON. A long payload or result is an entry of the journal, and is absent here. */
  readonly payload?: string
  readonly result?: string
  /** Of a payload that is absent here: its `hashOfPayload`. A run that 0.6.0 has started or shrunk may lack it. */
  readonly hash?: string
  /** The `traceparent` of its caller, if that was traced. */
  readonly trace?: string
  /** The version of the database at its end. */
  readonly ended?: number
  /** `undo`: an operator repeats its failed compensations, which get the cause that they had. */
  readonly cancel?: "safe" | "now" | "undo"
  /** It was suspended by `SuspendOnFailure`, and no signal wakes it. */
  readonly isFailed?: boolean
  /** `resume` came while it was running, so it is replayed where it would suspend. */
  readonly isResumed?: boolean
  readonly cause?: string
  readonly isDefect?: boolean
  /** Of a waiting run: the process that could not read it. */
  readonly by?: string
  readonly awaits?: ReadonlyArray<string>
  /** The signals that have lost a race, and that it has not awaited since (WF137). Each is a `shortId`. */
  readonly lost?: ReadonlyArray<string>
  /** The signals that its open races wait for (`rivals.ts`). */
  readonly raced?: ReadonlyArray<RacedWait>
  /** The `shortId` of each of those that races against another. */
  readonly contested?: ReadonlyArray<string>
  /** The `shortId` of each signal that its body has got, up to `rememberedMax`. */
  readonly received?: ReadonlyArray<string>
  readonly crashes?: number
  readonly strikes?: number
  /** A release began it that neither refused a name used twice nor recorded compensations. */
  readonly isLenient?: boolean
  /** It was read from the form of `shrunk.ts`, and has neither payload nor steps. */
  readonly isShrunk?: true
}

/** The id of a signal's entry, and the `pathOf` the branch that awaits it. */
export type RacedWait = { readonly id: string; readonly path: string }

/** A run remembers so many signals of each kind. */
export const rememberedMax = 1000

export type Step = {
  readonly _id: string
  readonly kind: "activity" | "compensation" | "signal" | "sleep" | "child" | "job" | "text"
  /** Of a job: its `_id`. */
  readonly name: string
  readonly attempt?: number
  /** The version of the database at its start. */
  readonly from: number
  readonly startedAt: number
  /** Of a sleep: its deadline. */
  readonly endedAt?: number
  /** JSON: an `Exit`. For `text`, the long payload or result. For `child`, absent. */
  readonly exit?: string
  /** Of a child: its `_id`. */
  readonly child?: string
  /** Of a child: a compensation has started it. Of a text: a compensation has offered a job. */
  readonly isCompensation?: boolean
  /** Of a signal from outside: its run notes it in `received`. Release 0.6.0 does neither. */
  readonly isTracked?: boolean
  /** An activity has begun it, so the body does not meet it in a replay. */
  readonly isNested?: boolean
  /** Its branch has ended first. Of a child: its parent has cancelled it. */
  readonly isLate?: boolean
  /** It has added a compensation or a finalizer, which no replay finds. That holds its run until a retry (WF92). */
  readonly hasLostFinalizer?: boolean
  /** Of a transactional activity that has suspended: the hashes of the writes that it has committed. */
  readonly committed?: ReadonlyArray<string>
}

export const isCompensation = (step: Step): boolean =>
  step.kind === "compensation" || step.isCompensation === true

/** Whether the step shows that its run has failed or is cancelled, and has acted on that. */
export const isUndoing = (step: Step): boolean =>
  isCompensation(step) || (step.kind === "child" && step.isLate === true)

export const isFailure = ({ exit }: Step): boolean => exit?.startsWith('{"_tag":"Failure"') === true

export const never = Number.MAX_SAFE_INTEGER
const inlineMax = 2048
const isPlain = /^[ -~]{0,80}$/

export const stepId = (
  run: string,
  kind: "a" | "s" | "t" | "c" | "j" | "x",
  name: string
): string => (isPlain.test(name) ? `${run}/${kind}/${name}` : `${run}/${kind}#${hashOf(name)}`)

export const shortId = (step: string): string => hashOf(step).slice(0, 12)

export const runOf = (step: string): string => step.slice(0, step.indexOf("/"))

export const isSignalId = (step: string): boolean => step[step.indexOf("/") + 1] === "s"

/** How `parents` names a run that neither waits for this one, nor cancels it. */
export const detached = (run: string): string => `-${run}`
export const isDetached = (parent: string): boolean => parent.startsWith("-")

export type Changes = Omit<typeof UpdateDocument.Type, "_tag" | "collection" | "id">

export const updateRun = (id: string, changes: Changes): SingleOperation => ({
  _tag: "UpdateDocument",
  collection: runs,
  id,
  ...changes
})
/** Changes nothing, but refuses its batch if the run is gone, or the condition beside it fails. */
export const unchanged = { max: { signals: 0 } } as const

export const addRun = (document: Run): SingleOperation => ({
  _tag: "AddDocument",
  collection: runs,
  document
})
export const addStep = (document: Step): SingleOperation => ({
  _tag: "AddDocument",
  collection: steps,
  document
})
export const putStep = (document: Step, changes?: Changes): SingleOperation => ({
  _tag: "UpdateDocument",
  collection: steps,
  id: document._id,
  upsert: true,
  ...(changes ?? { replace: document })
})

/** Changes those of the runs that have not ended and match. It is never refused. */
export const updateOpen = (
  ids: ReadonlyArray<string>,
  filter: Fields,
  changes: Changes
): SingleOperation => ({
  _tag: "UpdateDocuments",
  collection: runs,
  // In `$and`, so that the search goes by id.
  filter: { _id: { $in: ids }, $and: [{ ended: { $exists: false } }, filter] },
  ...changes
})

const wakeUp = { inc: { signals: 1 }, min: { at: 0 } } as const
export const wake = (ids: ReadonlyArray<string>) =>
  updateOpen(ids, { isFailed: { $ne: true } }, wakeUp)

export const resumptionOf = (id: string): Array<SingleOperation> => [
  updateOpen([id], { state: "suspended" }, wakeUp),
  updateOpen([id], { state: "running" }, { set: { isResumed: true }, ...wakeUp })
]

/** A run that is set aside goes on too. It starts only compensations, and so not the step that ended its process. */
export const cancellationOf = (id: string, cancel: "safe" | "now"): Array<SingleOperation> => [
  updateOpen([id], { cancel: { $nin: ["now", "undo"] } }, { set: { cancel }, ...wakeUp }),
  updateOpen(
    [id],
    { state: "set-aside" },
    { set: { state: "running" }, unset: ["crashes", "strikes"] }
  )
]

/** Notes that `run`, which may not exist, has got a signal at `at`. */
export const markOrphan = (run: Pick<Run, "_id" | "id" | "workflow">, at: number) => {
  const { _id, ...names } = run
  return updateRun(`${_id}?`, { set: { ...names, state: "orphan", claim: null, at }, upsert: true })
}

/** The pair changes nothing, but refuses its batch if the document exists. */
export const isAbsent = (collection: string, id: string): Array<SingleOperation> => [
  { _tag: "AddDocument", collection, document: { _id: id } },
  { _tag: "DeleteDocument", collection, id }
]

/** Puts a short text into the run, and a long one into its journal. */
export const placeText = (run: string, field: "payload" | "result", text: string) => {
  const step = { _id: stepId(run, "x", field), kind: "text", name: field, exit: text } as const
  return text.length <= inlineMax
    ? { fields: { [field]: text }, entries: [] }
    : {
        fields: field === "payload" ? { hash: hashOfPayload(text) } : {},
        entries: [{ ...step, from: 0, startedAt: 0 }]
      }
}

export type Store = Effect.Success<typeof make>

/** All reads are of this node's replica, which has every write that this node has made or was refused. */
export const make = Effect.gen(function* () {
  const database = yield* Database
  const { documents } = database
  for (const definition of [Runs, Steps] as ReadonlyArray<Collection.Any>)
    yield* retryTransient((yield* open(definition)).create)

  const find = Effect.fnUntraced(function* <A>(
    collection: string,
    filter: Fields,
    sort: ReadonlyArray<readonly [string, 1]>,
    limit: number
  ) {
    const all: Array<Found<A>> = []
    let cursor: string | undefined
    do {
      const options = { ...fromLocalReplica, limit: Math.min(1000, limit), cursor }
      const page = yield* retryTransient(documents.read({ collection, filter, sort }, options))
      all.push(...(page.found as ReadonlyArray<Found<A>>))
      cursor = page.next
    } while (cursor !== undefined && all.length < limit)
    return all
  }, Effect.orDie)

  const getStep = (id: string) =>
    Effect.map(getLocal<Step>(database, steps, id), (found) => found?.document)
  return {
    getRun: (id: string) =>
      Effect.map(
        getLocal<Fields>(database, runs, id),
        (found): Found<Run> | undefined => found && { ...found, document: expand(found.document) }
      ),
    getStep,
    /** When the entry was stored, or Infinity. */
    revOf: (id: string) =>
      Effect.map(getLocal<Step>(database, steps, id), (found) => found?.rev ?? Infinity),
    /** In the order of `at`. */
    runsIn: (state: Run["state"], filter: Fields = {}, limit = Infinity) =>
      find<Run>(runs, { state, ...filter }, [["at", 1]], limit),
    journalOf: (run: string) =>
      find<Step>(steps, { _id: { $prefix: `${run}/` } }, [["_id", 1]], Infinity),
    textOf: (run: Run, field: "payload" | "result"): Effect.Effect<string | undefined> =>
      run[field] === undefined
        ? Effect.map(getStep(stepId(run._id, "x", field)), (step) => step?.exit)
        : Effect.succeed(run[field])
  }
})
