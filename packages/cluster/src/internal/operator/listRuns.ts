/** Lists runs, and describes one with its steps. */
import type * as Work from "@distri/core/cloud/workflows/Work"
import type { ListRuns } from "@distri/core/cloud/workflows/WorkflowServices"
import * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import * as Workflow from "effect/workflow/Workflow"
import type { Request } from "../collections.ts"
import {
  asText,
  dateOf,
  entityOfRun,
  envelopeOf,
  hasEnded,
  isOfWorkflow,
  type Outcome,
  outcomeOf,
  parentKey,
  timeOf,
  workflowPrefix
} from "../envelopes.ts"
import { heldOf, type RunTable, stateOf, type WithRun } from "../runTable.ts"
import { awaitedStepsOf, stepOf } from "../steps.ts"
import { defaultLimit, notFound, type Parts } from "./parts.ts"

const stepsMax = 1000

/** The workflows that this node has, or that have runs. */
export const workflowNames = ({ entities }: Parts, table: RunTable): Array<string> => [
  ...new Set([
    ...entities
      .types()
      .flatMap((type) => (isOfWorkflow(type) ? type.slice(workflowPrefix.length) : [])),
    ...table.runs.map(({ workflow }) => workflow)
  ])
]

const checkWorkflow = (parts: Parts, table: RunTable, name: string) => {
  const names = workflowNames(parts, table)
  return names.includes(name) ? Effect.void : notFound(`workflow ${JSON.stringify(name)}`, names)
}

/** Finds a run by its execution id, or by its idempotency key. Returns a copy. */
export const findRun = Effect.fnUntraced(function* (
  parts: Parts,
  { id, workflow }: { readonly workflow: string; readonly id: string }
) {
  const idOfKey = yield* Workflow.make(workflow, {
    payload: {},
    idempotencyKey: () => id
  }).executionId({})
  const table = yield* parts.runs.current
  const entry = table.get(entityOfRun(workflow, id)) ?? table.get(entityOfRun(workflow, idOfKey))
  if (entry !== undefined) return { ...entry }
  yield* checkWorkflow(parts, table, workflow)
  return yield* notFound(`run of ${workflow} with the id or key ${JSON.stringify(id)}`)
})

const runOf = (entry: WithRun, request: Request, outcome: Outcome): Work.Run => {
  const { [parentKey]: _, ...payload } = envelopeOf(request).payload as Record<string, unknown>
  const isOver = hasEnded(entry.run.state)
  const cause = (isOver ? undefined : heldOf(entry)?.cause) ?? outcome.cause
  return {
    workflow: entry.workflow,
    id: entry.executionId,
    state: stateOf(entry),
    payload: asText(payload),
    startedAt: dateOf(entry.run.startedMs),
    ...(isOver && { endedAt: dateOf(entry.sinceMs) }),
    ...(cause !== undefined && { cause }),
    ...(outcome.isDefect === true && { isDefect: true })
  }
}

/** Ids grow with time, and are decimal numbers. */
export const compareIds = (one: string, other: string): number =>
  one.length - other.length || (one < other ? -1 : Number(one > other))

export const listRuns = Effect.fnUntraced(function* (
  parts: Parts,
  query: Rpc.Payload<typeof ListRuns>
) {
  const { cursor, limit = defaultLimit, startedAfter, startedBefore, states, workflow } = query
  const table = yield* parts.runs.current
  if (workflow !== undefined) yield* checkWorkflow(parts, table, workflow)
  const matches = table.runs.filter(
    (entry) =>
      (workflow ?? entry.workflow) === entry.workflow &&
      (states?.includes(stateOf(entry)) ?? true) &&
      entry.run.startedMs < (startedBefore?.getTime() ?? Infinity) &&
      entry.run.startedMs > (startedAfter?.getTime() ?? -Infinity)
  )
  const rest = matches
    .filter(({ run }) => cursor === undefined || compareIds(run.requestId, cursor) < 0)
    .toSorted((one, other) => compareIds(other.run.requestId, one.run.requestId))
  const page = new Map(rest.slice(0, limit).map((entry) => [entry.run.requestId, { ...entry }]))
  const requests = yield* parts.reads.getRequests([...page.keys()])
  const replies = yield* parts.reads.lastRepliesOf(requests)
  return {
    runs: requests.map((each) =>
      runOf(page.get(each._id)!, each, outcomeOf(replies.get(each._id)))
    ),
    total: matches.length,
    ...(rest.length > limit && { next: [...page.keys()].at(-1)! })
  }
})

export const describeRun = Effect.fnUntraced(function* (parts: Parts, entry: WithRun) {
  const found = (yield* parts.deletion.requestsOf([entry])).get(entry.entity) ?? []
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
    .concat(stateOf(entry) === "suspended" ? awaitedStepsOf(own) : [])
  const outcome = outcomeOf(replies.get(own._id))
  return {
    ...runOf(entry, own, outcome),
    ...(outcome.state === "completed" && { result: asText(outcome.value) }),
    steps: steps.slice(-stepsMax),
    stepCount: steps.length
  }
})

const stepOfChild = (child: WithRun): Work.Step => ({
  kind: "child",
  name: `${child.workflow}/${child.executionId}`,
  attempt: 1,
  state: stateOf(child),
  startedAt: dateOf(timeOf(child.run.requestId)),
  ...(hasEnded(child.run.state) && { endedAt: dateOf(child.sinceMs) })
})
