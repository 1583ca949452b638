/**
 * Turns the requests and replies of one run into the documents of the journal (WF42). Values keep their JSON, with
 * its marks (FN30). It reads and writes nothing.
 */
import type { RunState } from "@distri/features/admin/services/Work"
import type { Found } from "@distri/database/protocol/Documents"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import type * as Reply from "effect/cluster/Reply"
import type { Request } from "../storage/collections.ts"
import {
  interruptSignal,
  parentKey,
  sleepPrefix,
  timerType,
  workflowPrefix
} from "../storage/effectInternals.ts"
import { entityOfRun, envelopeOf, receiptKeyOf, shorten, timeOf } from "../storage/envelopes.ts"
import { type Outcome, outcomeOfExit, outcomeOfResult } from "../workflows/outcomes.ts"
import * as Store from "../workflows/store.ts"

export interface OldRun {
  /** The `entity` of its requests, and its id in the journal. */
  readonly entity: string
  readonly workflow: string
  readonly executionId: string
}

const oldRun = (workflow: string, executionId: string): OldRun => ({
  entity: entityOfRun(workflow, executionId),
  workflow,
  executionId
})

/** The run to which a request belongs. */
export const runOf = (request: Request): OldRun => {
  const { address, payload } = envelopeOf(request)
  const workflow =
    request.entityType === timerType
      ? (payload as { readonly workflowName: string }).workflowName
      : request.entityType.slice(workflowPrefix.length)
  return oldRun(workflow, address.entityId)
}

/** The cause of the hold with which releases 0.2.0 to 0.6.0 stopped a run, in order to move it. */
const movingCause = "it is being moved to the journal"

/** A request with its reply. */
export interface Stored extends Found<Request> {
  readonly reply: Reply.Encoded | undefined
  /** A timer has the tag `sleep`. */
  readonly tag: string
  readonly payload: Record<string, unknown>
}

export const storedOf = (found: Found<Request>, reply: Reply.Encoded | undefined): Stored => {
  const { payload, tag } = envelopeOf(found.document)
  const isTimer = found.document.entityType === timerType
  return { ...found, reply, tag: isTimer ? "sleep" : tag, payload: payload as Stored["payload"] }
}

type Result =
  | { readonly _tag: "Complete"; readonly exit: unknown }
  | { readonly _tag: "Suspended"; readonly failed?: boolean }

/** A reply that has failed is a result with that cause. */
const resultOf = ({ reply }: Stored): Result | undefined => {
  if (reply?._tag !== "WithExit") return undefined
  const { exit } = reply
  return exit._tag === "Failure" ? { _tag: "Complete", exit } : (exit.value as Result)
}

const outcomeOf = ({ reply }: Stored): Outcome => {
  if (reply?._tag !== "WithExit") return { state: "running" }
  const { exit } = reply
  return exit._tag === "Failure" ? outcomeOfExit(exit) : outcomeOfResult(exit.value)
}

const hasEnded = (state: RunState): boolean =>
  state === "completed" || state === "failed" || state === "cancelled"

const startOf = ({ document, rev }: Stored) => ({
  from: document.position ?? rev,
  startedAt: timeOf(document._id)
})

const withTag = (all: ReadonlyArray<Stored>, tag: string) => all.filter((each) => each.tag === tag)

const sleepOf = (run: string, timer: Stored): Store.Step => {
  const name = sleepPrefix + timer.payload["name"]
  const endedAt = Math.min(Store.never, timer.document.deliverAt)
  return {
    _id: Store.stepId(run, "t", name),
    kind: "sleep",
    name: shorten(name),
    ...startOf(timer),
    endedAt
  }
}

const signalOf = (run: string, signal: Stored): Store.Step => {
  const name = signal.payload["name"] as string
  const exit = JsonMarks.stringify(signal.payload["exit"])
  return {
    _id: Store.stepId(run, "s", name),
    kind: "signal",
    name: shorten(name),
    ...startOf(signal),
    exit
  }
}

/** None for one that has left no trace. The journal runs it again. */
const activityOf = (run: string, activity: Stored): Array<Store.Step> => {
  const { committed, isCompensation, lastReply, receipts } = activity.document
  const { attempt, name } = activity.payload as { name: string; attempt: number }
  const step = {
    _id: Store.stepId(run, "a", `${attempt}/${name}`),
    kind: isCompensation ? "compensation" : "activity",
    name: shorten(name),
    attempt,
    ...startOf(activity)
  } as const
  const result = resultOf(activity)
  if (result?._tag === "Complete")
    return [{ ...step, exit: JsonMarks.stringify(result.exit), endedAt: timeOf(lastReply!) }]
  // A block of `transact` has committed, and its runner has ended before the reply.
  const receipt = receipts?.[receiptKeyOf(name)]
  if (receipt !== undefined) return [{ ...step, exit: receipt, endedAt: step.startedAt }]
  return committed === undefined ? [] : [{ ...step, committed }]
}

/** Its sleeps and signals. `now` is the time up to which its timers have fired. */
export const waitsOf = (run: string, all: ReadonlyArray<Stored>) => {
  const sleeps = withTag(all, "sleep").map((timer) => sleepOf(run, timer))
  const deadlines = new Map(sleeps.map(({ endedAt, name }) => [name, endedAt!]))
  const signals: Array<Store.Step> = []
  let now = 0
  let isCancelled = false
  for (const signal of withTag(all, "deferred").map((each) => signalOf(run, each))) {
    const deadline = deadlines.get(signal.name) ?? Infinity
    if (signal.name === interruptSignal) isCancelled = true
    // A signal before the deadline is the program's, which has cut the sleep short.
    else if (deadline <= signal.startedAt) now = Math.max(now, deadline)
    else signals.push(signal)
  }
  return { sleeps, signals, now, isCancelled }
}

interface Parent {
  readonly workflowName: string
  readonly executionId: string
  readonly detached?: boolean | null
}

export interface Link {
  readonly parent: OldRun
  readonly isDetached: boolean
}

/** The runs that have started or awaited it. */
export const linksOf = (own: Stored, all: ReadonlyArray<Stored>): Array<Link> => {
  const parents = [own.payload[parentKey], ...withTag(all, "parent").map(({ payload }) => payload)]
  return (JsonMarks.withoutMarks(parents) as Array<Parent | null | undefined>).flatMap((each) =>
    each ? { parent: oldRun(each.workflowName, each.executionId), isDetached: !!each.detached } : []
  )
}

/** The entry of a child in the journal of its parent. */
export const childStepOf = (
  child: OldRun,
  own: Stored,
  { isDetached, parent }: Link
): Store.Step => ({
  _id: Store.stepId(parent.entity, "c", isDetached ? Store.detached(child.entity) : child.entity),
  kind: "child",
  name: `${child.workflow}/${child.executionId}`,
  child: child.entity,
  ...startOf(own)
})

/** Each run that may go on is due at once. Its replay finds what has come meanwhile, and what it waits for. */
const standingOf = (own: Stored, all: ReadonlyArray<Stored>, isCancelled: boolean) => {
  const { awaits = [], lastReply } = own.document
  const { state, cause, isDefect } = outcomeOf(own)
  const why = { ...(cause !== undefined && { cause }), ...(isDefect && { isDefect }) }
  if (hasEnded(state)) return { state, ...why, at: timeOf(lastReply!), ended: own.rev }
  // It may have cancelled its children or begun to compensate, and so must end as cancelled (WF65).
  if (isCancelled) return { state: "running", cancel: "now" } as const
  const held = all.find((each) => each.document.held && (each === own || each.document.isPending))
    ?.document.held
  if (held?.cause === movingCause) return { state: "running" } as const
  if (held !== undefined) return { state: held.state, cause: held.cause }
  const result = resultOf(own)
  if (result?._tag !== "Suspended") return { state }
  return { state, ...why, awaits, ...(result.failed && { isFailed: true, at: Store.never }) }
}

export const journalOf = (old: OldRun, own: Stored, all: ReadonlyArray<Stored>) => {
  const { entity: _id, executionId: id, workflow } = old
  const { isCancelled, now, signals, sleeps } = waitsOf(_id, all)
  const standing = standingOf(own, all, isCancelled)
  const { [parentKey]: _, ...payload } = own.payload
  const texts = [Store.placeText(_id, "payload", JsonMarks.stringify(payload))]
  if (hasEnded(standing.state) || standing.state === "suspended")
    texts.push(Store.placeText(_id, "result", JsonMarks.stringify(resultOf(own))))
  const parents = linksOf(own, all).map(({ isDetached, parent }) =>
    isDetached ? Store.detached(parent.entity) : parent.entity
  )
  const { deliveries, shard, strikes } = own.document
  const run: Store.Run = {
    _id,
    workflow,
    id,
    shard,
    claim: null,
    at: 0,
    startedAt: timeOf(own.document._id),
    now,
    signals: 0,
    parents: [...new Set(parents)],
    ...(own.document.run === undefined && { isLenient: true }),
    ...(deliveries !== undefined && { crashes: deliveries }),
    ...(strikes !== undefined && { strikes }),
    ...texts[0]!.fields,
    ...texts[1]?.fields,
    ...standing
  }
  const activities = withTag(all, "activity").flatMap((each) => activityOf(_id, each))
  const entries = texts.flatMap((text) => text.entries)
  return { run, steps: [...activities, ...sleeps, ...signals, ...entries] }
}
