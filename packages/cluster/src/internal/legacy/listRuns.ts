/** Counts and lists runs, and describes one with its steps. */
import * as Work from "@distri/core/cloud/workflows/Work"
import type { ListRuns } from "@distri/core/cloud/workflows/WorkflowServices"
import { Masker } from "@distri/core/cloud/internal/failures/Masker"
import * as Arr from "effect/Array"
import type { Snowflake } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type * as Rpc from "effect/rpc/Rpc"
import type { Request } from "../storage/collections.ts"
import { asText, compareIds, dateOf, envelopeOf, timeOf } from "../storage/envelopes.ts"
import { checkWorkflow, entitiesOf, noSuchRun, type Reference } from "../workflows/operator.ts"
import type { Outcome } from "../workflows/outcomes.ts"
import { awaitedBy, masked, stepsMax } from "../workflows/showRuns.ts"
import { defaultLimit, findSimilar, notFound } from "../storage/lookups.ts"
import type { Entities } from "../entities/entities.ts"
import type * as SteerMessages from "../entities/steerMessages.ts"
import type { Messages } from "../entities/messageStorage.ts"
import { parentKey } from "../storage/effectInternals.ts"
import { hasEnded, outcomeOf } from "./envelopes.ts"
import type { RunRequests } from "./runRequests.ts"
import type { Runs } from "./runs.ts"
import { heldOf, stateOf, type WithRun } from "./runTable.ts"
import { stepOf } from "./steps.ts"

export interface Parts extends SteerMessages.Parts {
  readonly entities: Entities
  readonly messages: Messages
  readonly nextId: Effect.Effect<Snowflake>
  readonly runs: Runs
  readonly requests: RunRequests
  /** The workflows that this node has given to Effect's engine. */
  readonly registered: ReadonlySet<string>
}

export type Query = Rpc.Payload<typeof ListRuns>

/** The workflows that this node has, or that have runs. */
const workflowNames = ({ registered }: Parts, runs: ReadonlyArray<WithRun>): Array<string> => [
  ...new Set([...registered, ...runs.map(({ workflow }) => workflow)])
]

export const summarize = (parts: Parts, all: ReadonlyArray<WithRun>) => {
  const byWorkflow = new Map(Object.entries(Arr.groupBy(all, ({ workflow }) => workflow)))
  return workflowNames(parts, all).map((name) => {
    const runs = Record.fromIterableWith(Work.RunState.literals, (state) => [state, 0])
    let oldestMs = Infinity
    for (const entry of byWorkflow.get(name) ?? []) {
      runs[stateOf(entry)]!++
      if (!hasEnded(entry.run.state)) oldestMs = Math.min(oldestMs, entry.run.startedMs)
    }
    const oldest = oldestMs < Infinity ? { oldestAt: dateOf(oldestMs) } : {}
    return { name, runs: runs as Record<Work.RunState, number>, ...oldest }
  })
}

/** Returns a copy. */
export const lookUp = Effect.fnUntraced(function* (parts: Parts, reference: Reference) {
  const entities = yield* entitiesOf(reference)
  const table = yield* parts.runs.current
  const [entry] = entities.flatMap((each) => table.get(each) ?? [])
  return entry && { ...entry }
})

const firstKey = Effect.fnUntraced(function* (
  parts: Parts,
  workflow: string,
  keys: ReadonlyArray<string>
) {
  const entities = yield* Effect.forEach(keys, (id) => entitiesOf({ id, workflow }))
  const table = yield* parts.runs.current
  return keys.find((_, at) => entities[at]!.some((each) => table.get(each) !== undefined))
})

export const findRun = Effect.fnUntraced(function* (parts: Parts, { id, workflow }: Reference) {
  const entry = yield* lookUp(parts, { id, workflow })
  if (entry !== undefined) return entry
  const similar = yield* findSimilar(id, (keys) => firstKey(parts, workflow, keys))
  const { runs } = yield* parts.runs.current
  return yield* noSuchRun({ id, workflow }, workflowNames(parts, runs), similar)
})

const runOf = (
  { entities }: Parts,
  entry: WithRun,
  request: Request,
  outcome: Outcome,
  masker = new Masker()
): Work.Run => {
  const { [parentKey]: _, ...payload } = envelopeOf(request).payload as Record<string, unknown>
  const isOver = hasEnded(entry.run.state)
  const cause = (isOver ? undefined : heldOf(entry)?.cause) ?? outcome.cause
  return {
    workflow: entry.workflow,
    id: entry.executionId,
    state: stateOf(entry),
    payload: asText(payload, masker, entities.payloadSchemaOf(request.entityType, "run")),
    startedAt: dateOf(entry.run.startedMs),
    ...(isOver && { endedAt: dateOf(entry.sinceMs) }),
    ...(cause !== undefined && { cause: masker.text(cause) }),
    ...(outcome.isDefect === true && { isDefect: true })
  }
}

export const matching = (
  all: ReadonlyArray<WithRun>,
  { startedAfter, startedBefore, states, workflow }: Query
) =>
  all.filter(
    (entry) =>
      (workflow ?? entry.workflow) === entry.workflow &&
      (states?.includes(stateOf(entry)) ?? true) &&
      entry.run.startedMs < (startedBefore?.getTime() ?? Infinity) &&
      entry.run.startedMs > (startedAfter?.getTime() ?? -Infinity)
  )

/** Leaves out those that are gone. */
export const showRuns = Effect.fnUntraced(function* (parts: Parts, entries: Array<WithRun>) {
  const { reads } = parts
  const page = new Map(entries.map((entry) => [entry.run.requestId, { ...entry }]))
  const requests = yield* reads.getRequests([...page.keys()])
  const replies = yield* reads.lastRepliesOf(requests)
  return requests.map((each) =>
    runOf(parts, page.get(each._id)!, each, outcomeOf(replies.get(each._id)))
  )
})

export const listRuns = Effect.fnUntraced(function* (parts: Parts, query: Query) {
  const { cursor, limit = defaultLimit, workflow } = query
  const table = yield* parts.runs.current
  if (workflow !== undefined) yield* checkWorkflow(workflow, workflowNames(parts, table.runs))
  const matches = matching(table.runs, query)
  const rest = matches
    .filter(({ run }) => cursor === undefined || compareIds(run.requestId, cursor) < 0)
    .toSorted((one, other) => compareIds(other.run.requestId, one.run.requestId))
  return {
    total: matches.length,
    ...(rest.length > limit && { next: rest[limit - 1]!.run.requestId }),
    runs: yield* showRuns(parts, rest.slice(0, limit))
  }
})

export const describeRun = Effect.fnUntraced(function* (parts: Parts, entry: WithRun) {
  const found = (yield* parts.requests.of([entry])).get(entry.entity) ?? []
  const requests = found.map(({ document }) => document)
  const own = requests.find(({ _id }) => _id === entry.run.requestId)
  if (own === undefined)
    return yield* notFound(`run ${entry.executionId} of ${entry.workflow} any more`)
  const replies = yield* parts.reads.lastRepliesOf(requests)
  const children = (yield* parts.runs.current).children.get(entry.entity) ?? []
  const steps = [
    ...requests.map((each) => [each._id, stepOf(each, replies.get(each._id))] as const),
    ...children.map((child) => [child.run.requestId, stepOfChild(child)] as const)
  ]
    .toSorted(([one], [other]) => compareIds(one, other))
    .flatMap(([, step]) => step ?? [])
    .concat(stateOf(entry) === "suspended" ? awaitedBy(own, own.finishedAt ?? 0) : [])
  const outcome = outcomeOf(replies.get(own._id))
  const masker = new Masker()
  const detail = {
    ...runOf(parts, entry, own, outcome, masker),
    ...(outcome.state === "completed" && { result: asText(outcome.value) }),
    steps: steps.slice(-stepsMax),
    stepCount: steps.length
  }
  return masked(detail, masker)
})

const stepOfChild = (child: WithRun): Work.Step => ({
  kind: "child",
  name: `${child.workflow}/${child.executionId}`,
  attempt: 1,
  state: stateOf(child),
  startedAt: dateOf(timeOf(child.run.requestId)),
  ...(hasEnded(child.run.state) && { endedAt: dateOf(child.sinceMs) })
})
