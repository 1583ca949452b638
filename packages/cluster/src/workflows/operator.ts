/** Sums up, lists and finds runs for an operator (WF18). Nothing here reads more runs than it returns (WF54). */
import * as Work from "@distri/features/admin/services/Work"
import type { ListRuns, SteerRun } from "@distri/features/admin/services/WorkflowServices"
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import * as Record from "effect/Record"
import type * as Rpc from "effect/rpc/Rpc"
import * as Workflow from "effect/workflow/Workflow"
import { fromLocalReplica } from "../storage/collections.ts"
import { dateOf, entityOfRun } from "../storage/envelopes.ts"
import { defaultLimit, didYouMean, findSimilar, notFound } from "../storage/lookups.ts"
import { type Count, makeCounts, oldestOpenMsOf } from "./census.ts"
import type { Definition } from "./replay.ts"
import type { Retention } from "./retention.ts"
import { describeRun, showRun } from "./showRuns.ts"
import { expand, storedStatesOf } from "./shrunk.ts"
import * as SteerRuns from "./steerRuns.ts"
import * as Store from "./store.ts"

export interface Reference {
  readonly workflow: string
  /** An execution id, or an idempotency key. */
  readonly id: string
}

const entityOfKey = ({ id, workflow }: Reference) =>
  Effect.map(
    Workflow.make(workflow, { payload: {}, idempotencyKey: () => id }).executionId({}),
    (executionId) => entityOfRun(workflow, executionId)
  )

/** The entities that `id` may stand for. */
const entitiesOf = (reference: Reference) =>
  Effect.map(entityOfKey(reference), (ofKey) => [
    entityOfRun(reference.workflow, reference.id),
    ofKey
  ])

const totalOf = (counts: ReadonlyArray<Count>, workflow: string, state: Work.RunState) =>
  Num.sumAll(
    counts.flatMap((each) => (each.workflow === workflow && each.state === state ? each.count : []))
  )

const checkWorkflow = (workflow: string, names: ReadonlyArray<string>) =>
  names.includes(workflow) ? Effect.void : notFound(`workflow ${JSON.stringify(workflow)}`, names)

const noSuchRun = ({ id, workflow }: Reference, names: ReadonlyArray<string>, similar?: string) =>
  Effect.andThen(
    checkWorkflow(workflow, names),
    notFound(`run of ${workflow} with the id or key ${JSON.stringify(id)}${didYouMean(similar)}`)
  )

export type Operator = Effect.Success<ReturnType<typeof make>>

/** `registered`: the workflows that this node has. */
export const make = Effect.fnUntraced(function* (
  store: Store.Store,
  retention: Retention,
  registered: ReadonlyMap<string, Definition>
) {
  const { documents, getAll } = yield* Database
  const steering = yield* SteerRuns.make(store, retention)
  const census = Effect.map(yield* makeCounts, (counts) => ({
    counts,
    names: [...new Set([...registered.keys(), ...counts.map(({ workflow }) => workflow)])]
  }))

  const summarizeOne = Effect.fnUntraced(function* (name: string, counts: ReadonlyArray<Count>) {
    const runs = Record.fromIterableWith(Work.RunState.literals, (state) => [
      state,
      totalOf(counts, name, state)
    ]) as Record<Work.RunState, number>
    const oldestMs = yield* oldestOpenMsOf(documents, name)
    return { name, runs, ...(oldestMs < Infinity && { oldestAt: dateOf(oldestMs) }) }
  })

  const firstKey = Effect.fnUntraced(function* (workflow: string, keys: ReadonlyArray<string>) {
    const ids = yield* Effect.forEach(keys, (id) => entityOfKey({ id, workflow }))
    const found = yield* getAll(Store.runs, ids, fromLocalReplica)
    return keys.find((_, at) => found[at] !== null)
  })

  const find = Effect.fnUntraced(function* (reference: Reference) {
    for (const id of yield* entitiesOf(reference)) {
      const found = yield* store.getRun(id)
      if (found !== undefined) return found
    }
    const similar = yield* findSimilar(reference.id, (keys) => firstKey(reference.workflow, keys))
    return yield* noSuchRun(reference, (yield* census).names, similar)
  })

  const list = Effect.fnUntraced(function* (query: Rpc.Payload<typeof ListRuns>) {
    const { cursor, limit = defaultLimit, startedAfter, startedBefore, workflow } = query
    const { counts, names } = yield* census
    if (workflow !== undefined) yield* checkWorkflow(workflow, names)
    const workflows = workflow === undefined ? names : [workflow]
    const states = [...new Set(query.states ?? Work.RunState.literals)]
    const startedAt = {
      $gt: startedAfter?.getTime() ?? -Store.never,
      $lt: startedBefore?.getTime() ?? Store.never
    }
    const filter = { workflow: { $in: workflows }, state: { $in: states.flatMap(storedStatesOf) } }
    const { found, next } = yield* pageOf(documents, { ...filter, startedAt }, limit, cursor)
    const total =
      (startedAfter ?? startedBefore) === undefined
        ? Num.sumAll(workflows.flatMap((name) => states.map((each) => totalOf(counts, name, each))))
        : yield* documents.count(Store.runs, { ...filter, startedAt }, fromLocalReplica)
    const runs = yield* Effect.forEach(found, (run) =>
      showRun(store, run, registered.get(run.workflow))
    )
    return { runs, total, ...(next !== undefined && { next }) }
  })

  return {
    summarize: Effect.flatMap(census, ({ counts, names }) =>
      Effect.forEach(names, (name) => summarizeOne(name, counts))
    ),
    list,
    orphans: retention.orphans,
    describe: (reference: Reference) =>
      Effect.flatMap(find(reference), ({ document }) =>
        describeRun(store, document, registered.get(document.workflow))
      ),
    steer: Effect.fnUntraced(function* ({ action, ...reference }: Rpc.Payload<typeof SteerRun>) {
      yield* steering[action](yield* find(reference))
    })
  }
})

/**
 * The latest runs first. A cursor of the database fits only the same filter, whose workflows may change between two
 * pages. So a cursor is the start and the id of the last run.
 */
const pageOf = Effect.fnUntraced(function* (
  documents: Database["Service"]["documents"],
  filter: { readonly startedAt: { readonly $gt: number; readonly $lt: number } },
  limit: number,
  cursor: string | undefined
) {
  const [, ms, id] = /^(\d{1,15})-(\w+)$/.exec(cursor ?? "") ?? []
  if (cursor !== undefined && id === undefined)
    return yield* notFound("page at this cursor; list from the start")
  const rest = id !== undefined && {
    startedAt: { ...filter.startedAt, $lt: Math.min(filter.startedAt.$lt, Number(ms) + 1) },
    $nor: [{ startedAt: Number(ms), _id: { $gte: id } }]
  }
  const page = yield* documents.read(
    { collection: Store.runs, filter: { ...filter, ...rest }, sort: [["startedAt", -1]] },
    { ...fromLocalReplica, limit }
  )
  const found = page.found.map(({ document }) => expand(document))
  const last = found.at(-1)!
  return { found, next: page.next && `${last.startedAt}-${last._id}` }
})
