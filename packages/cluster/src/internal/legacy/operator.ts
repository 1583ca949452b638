/** Shows the operator the runs of both engines as one set, also while they move (WF43). */
import type * as Work from "@distri/core/cloud/workflows/Work"
import * as Effect from "effect/Effect"
import * as Order from "effect/Order"
import * as Record from "effect/Record"
import * as Struct from "effect/Struct"
import { dateOf, entityOfRun, timeOf } from "../storage/envelopes.ts"
import { entitiesOf, type Operator, type Reference } from "../workflows/operator.ts"
import { parentsOf } from "../workflows/retention.ts"
import type { Store } from "../workflows/store.ts"
import { defaultLimit, refuse } from "../storage/lookups.ts"
import type { Switch } from "../workflows/handover.ts"
import type { Importer } from "./importRuns.ts"
import * as Old from "./listRuns.ts"
import type { WithRun } from "./runTable.ts"
import * as SteerRuns from "./steerRuns.ts"

interface Parts extends Old.Parts {
  readonly handover: Switch
  readonly importer: Importer
  readonly store: Store
}

type Summaries = Work.WorkSummary["workflows"]
type Steering = Parameters<Operator["steer"]>[0]

export const make = Effect.fnUntraced(function* (journal: Operator, parts: Parts) {
  const { handover, importer, runs, store } = parts
  const steering = yield* SteerRuns.make(parts)

  const summarize = Effect.gen(function* () {
    if (importer.isDone()) return yield* journal.summarize
    // In the order in which a run moves, so that none is missed. One that moves just now may count twice.
    const left = Old.summarize(parts, (yield* runs.current).runs)
    return handover.isMade() ? sumOf([...(yield* journal.summarize), ...left]) : left
  })

  const list = Effect.fnUntraced(function* (query: Old.Query) {
    if (!handover.isMade()) return yield* Old.listRuns(parts, query)
    const cursor = cursorOf(query.cursor)
    const rest = { ...query, ...(cursor !== undefined && { cursor }) }
    return yield* importer.isDone() ? journal.list(rest) : listBoth(journal, parts, rest)
  })

  const describe = Effect.fnUntraced(function* (reference: Reference) {
    if (importer.isDone()) return yield* journal.describe(reference)
    return yield* Old.findRun(parts, reference).pipe(
      Effect.flatMap((entry) => Old.describeRun(parts, entry)),
      Effect.catchTag("WorkNotFound", (error) =>
        handover.isMade() ? journal.describe(reference) : Effect.fail(error)
      )
    )
  })

  /** The journal judges a retry or a deletion by the run's relatives, so it needs them all. */
  const checkRelatives = Effect.fnUntraced(function* (id: string, action: Steering["action"]) {
    const found = yield* store.getRun(id)
    const parents = found === undefined ? [] : parentsOf(found.document)
    const left = yield* Effect.filter(parents, (each) => importer.hurry(each))
    const mayHaveChildren = action === "delete" && (yield* runs.current).children.size > 0
    if (left.length > 0 || mayHaveChildren)
      return yield* refuse(`runs are moving to the journal; ${action} this one when they have`)
  })

  const steer = Effect.fnUntraced(function* (given: Steering) {
    const { action } = given
    if (!handover.isMade()) return yield* steering[action](yield* Old.findRun(parts, given))
    if (importer.isDone()) return yield* journal.steer(given)
    const ids = yield* entitiesOf(given)
    yield* Effect.forEach(ids, importer.hurry)
    const entry = yield* Old.lookUp(parts, given)
    if (entry !== undefined && action !== "cancel")
      return yield* refuse(`the run is moving to the journal; ${action} it when its step has ended`)
    if (entry !== undefined)
      return yield* Effect.catchTag(steering.cancel(entry), "WorkNotFound", () =>
        journal.steer(given)
      )
    if (action !== "cancel") yield* Effect.forEach(ids, (id) => checkRelatives(id, action))
    yield* journal.steer(given)
  })

  return { ...journal, summarize, list, describe, steer }
})

const sumOf = (all: Summaries): Summaries => {
  const byName = new Map<string, Summaries[number]>()
  for (const each of all) {
    const other = byName.get(each.name)
    const runs = Record.map(each.runs, (count, state) => count + (other?.runs[state] ?? 0))
    const oldestMs = Math.min(
      Number(each.oldestAt ?? Infinity),
      Number(other?.oldestAt ?? Infinity)
    )
    const oldest = oldestMs < Infinity ? { oldestAt: dateOf(oldestMs) } : {}
    byName.set(each.name, { ...other, ...each, runs, ...oldest })
  }
  return [...byName.values()]
}

/** A cursor of Effect's engine is the id of a request. The runs of its millisecond may be listed twice. */
const cursorOf = (cursor: string | undefined) =>
  cursor !== undefined && /^\d+$/.test(cursor) ? `${timeOf(cursor) + 1}-0` : cursor

/** A run keeps both when it moves. Joined by `-`, they are a cursor of the journal. */
interface Place {
  readonly ms: number
  readonly entity: string
}

const placeOf = ({ entity, run }: WithRun): Place => ({ ms: run.startedMs, entity })

/** The order of the journal's list. */
const newestFirst = (one: Place, other: Place) =>
  other.ms - one.ms || Order.String(other.entity, one.entity)

const listBoth = Effect.fnUntraced(function* (journal: Operator, parts: Parts, query: Old.Query) {
  const { cursor, limit = defaultLimit } = query
  const before = (yield* parts.runs.current).runs
  // The journal does not know a workflow that this release lacks, until a run of it has moved.
  const page = yield* Effect.catchTag(journal.list(query), "WorkNotFound", (error) =>
    before.some(({ workflow }) => workflow === query.workflow)
      ? Effect.succeed({ runs: [], total: 0 })
      : Effect.fail(error)
  )
  const moved = new Map(page.runs.map((run) => [entityOfRun(run.workflow, run.id), run]))
  const left = Old.matching(before, query).filter(({ entity }) => !moved.has(entity))
  const [ms = Infinity, entity = ""] = cursor?.split("-") ?? []
  const isAhead = (place: Place) => newestFirst({ ms: Number(ms), entity }, place) < 0
  const rows = [
    ...Array.from(moved, ([id, run]) => ({ ms: run.startedAt.getTime(), entity: id, run })),
    ...left.map((entry) => ({ ...placeOf(entry), entry })).filter(isAhead)
  ].toSorted(newestFirst)
  const shown = yield* Effect.forEach(rows.slice(0, limit), (row) =>
    "run" in row ? Effect.succeed([row.run]) : showOld(journal, parts, row.entry)
  )
  const last = rows.length > limit || "next" in page ? rows[limit - 1] : undefined
  return {
    runs: shown.flat(),
    total: page.total + left.length,
    ...(last !== undefined && { next: `${last.ms}-${last.entity}` })
  }
})

/** It may have moved since it was found. */
const showOld = Effect.fnUntraced(function* (journal: Operator, parts: Parts, entry: WithRun) {
  const shown = yield* Old.showRuns(parts, [entry])
  if (shown.length > 0) return shown
  return yield* journal.describe({ workflow: entry.workflow, id: entry.executionId }).pipe(
    Effect.map((run): Array<Work.Run> => [Struct.omit(run, ["result", "stepCount", "steps"])]),
    Effect.catchTag("WorkNotFound", () => Effect.succeed([]))
  )
})
