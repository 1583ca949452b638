/**
 * Notices the reads of this node that examine far more documents than they return. Logs each shape once, with the
 * index that would serve it, and lists it for the dashboard (DB45, DB47).
 *
 * A read that examines few documents pays only for their count. Only a slow one is parsed again for its shape.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { advise, formatIndex } from "@distri/store/advice/advise"
import * as Shape from "@distri/store/advice/Shape"
import * as Tally from "@distri/store/advice/Tally"
import type { ReadResult } from "@distri/store/apply/conflicts"
import type { LargeSearch } from "@distri/store/apply/Draft"
import type { Refused, ReadRefused } from "@distri/store/command/Refusal"
import type { Preview } from "@distri/store/command/Result"
import * as Filter from "@distri/store/filter/Filter"
import type { Counted } from "@distri/store/query/count"
import type { Grouped, MemoryExceeded } from "@distri/store/query/group"
import type { Query } from "@distri/store/query/Query"
import type { PageRead } from "@distri/store/query/Reader"
import * as Sort from "@distri/store/query/Sort"
import { type Collection, empty, type State, type Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields } from "@distri/store/value/Value"
import type * as Work from "@distri/store/Work"
import type { SlowQuery } from "../../protocol/IndexStats.ts"
import { isSystemCollection } from "../replica/systemCollections.ts"

/** A read, or a write by filter, as its caller has given it. */
export interface Request extends Pick<Shape.Scan, "collection" | "skip"> {
  readonly groupBy?: string | ReadonlyArray<string> | undefined
  readonly filter?: Fields | undefined
  readonly sort?: Query["sort"] | undefined
  readonly due?: string | undefined
}

type Action = Shape.Scan["action"]

/** What the reads of the store end with. */
type Outcome =
  | PageRead
  | Counted
  | Grouped
  | ReadResult
  | Preview
  | ReadonlyArray<Stored>
  | number
  | MemoryExceeded
  | ReadRefused
  | Refused

/** Runs the work of a read of `state`, and records the read if it is slow. */
export type Observe = <A extends Outcome>(
  action: Action,
  state: State,
  request: Request,
  run: () => Work.Work<A>
) => Work.Work<A>

export interface SlowQueries {
  /** Takes each state of the replica. */
  readonly onState: (state: State) => void
  readonly observe: Observe
  /** Records a write by filter, if it is slow. `timeMs` is the time of its log entry. */
  readonly recordWrite: (search: LargeSearch, timeMs: number) => void
  /** The shapes that were slow within the last day, and whose indexes are the same as then. */
  readonly list: () => ReadonlyArray<SlowQuery>
  /** How many reads were slow since the node started. */
  readonly total: () => number
}

interface Entry {
  query: SlowQuery
  isLogged: boolean
  readonly paths: ReadonlyArray<string>
  /** The result of `indexesOn`, when the query was first slow. */
  readonly indexes: string
}

/** Paths may come from data, as in `votes.<user>`, so shapes are unbounded. The least recent one makes room. */
export const shapesMax = 100
const textMaxLength = 1000
const hourMs = 3_600_000
const listedForMs = 24 * hourMs

export const make = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const warn = yield* makeWarn
  /** By collection and shape, the least recent first. */
  const entries = new Map<string, Entry>()
  let total = 0
  const startMs = clock.currentTimeMillisUnsafe()
  let latest = empty

  const record = (
    action: Action,
    state: State,
    request: Request,
    tally: Tally.Tally,
    returned: number
  ) => {
    if (!Tally.isSlow(tally.examined, returned) || isSystemCollection(request.collection)) return
    const collection = Tree.get(state.collections, request.collection)
    const scan = parse(action, request, tally, returned)
    if (collection === undefined || scan === undefined) return
    total += 1
    const shape = clip(Shape.of(scan))
    const key = `${collection.name} ${shape}`
    const known = entries.get(key)
    const entry = known && isCurrent(known, state) ? known : makeEntry(shape, scan, collection)
    // Its index may have been completed while it ran.
    if (!isCurrent(entry, latest)) return
    const { query } = entry
    entry.query = {
      ...query,
      times: query.times + 1,
      examined: query.examined + tally.examined,
      returned: query.returned + returned,
      lastMs: clock.currentTimeMillisUnsafe()
    }
    entries.delete(key)
    entries.set(key, entry)
    if (entries.size > shapesMax) entries.delete(entries.keys().next().value!)
    entry.isLogged ||= warn(entry.query, scan)
  }

  const slowQueries: SlowQueries = {
    onState: (state) => (latest = state),
    recordWrite: ({ operation, selected, ...tally }, timeMs) => {
      const action = operation._tag === "UpdateDocuments" ? "update" : "delete"
      // A node that starts applies earlier writes again.
      if (timeMs >= startMs) record(action, latest, operation, tally, selected)
    },
    observe: (action, state, request, run) =>
      Tally.measure(run, (outcome, tally) => {
        const returned = sizeOf(outcome)
        if (returned !== undefined)
          record(action, state, request, tally, action === "count" ? 1 : returned)
      }),
    list: () => {
      const sinceMs = clock.currentTimeMillisUnsafe() - listedForMs
      return Array.from(entries.values())
        .filter((entry) => isCurrent(entry, latest))
        .map(({ query }) => query)
        .filter(({ lastMs }) => lastMs > sinceMs)
    },
    total: () => total
  }
  return slowQueries
})

/** The number of results. Undefined for a refusal that no index would prevent. */
const sizeOf = (outcome: Outcome): number | undefined => {
  if (typeof outcome === "number") return 1
  if (!("_tag" in outcome)) return outcome.length
  switch (outcome._tag) {
    case "Page":
      return outcome.page.found.length
    case "Counted":
      return 1
    case "Grouped":
      return outcome.groups.length
    case "ReadResult":
      return outcome.matches.length
    case "Preview":
      return outcome.found.length
    case "SortTooLarge":
      return 0
    default:
      return undefined
  }
}

const parse = (
  action: Action,
  { collection, due, filter: given = {}, groupBy, skip, sort: givenSort = [] }: Request,
  tally: Tally.Tally,
  returned: number
): Shape.Scan | undefined => {
  const filter = Filter.parse(due === undefined ? given : { $and: [given, { [due]: { $lte: 0 } }] })
  if (filter._tag !== "Filter") return undefined
  // The total of a page is counted with the query of that page.
  const sort = action === "count" ? Sort.byId : Sort.parse(givenSort, filter.node)
  if (sort._tag !== "Sort") return undefined
  return {
    ...tally,
    action,
    collection,
    filter: filter.node,
    sort,
    groupBy: [groupBy ?? []].flat(),
    skip,
    returned
  }
}

const makeEntry = (shape: string, scan: Shape.Scan, collection: Collection): Entry => {
  const { index, paths, reason } = advise(scan, collection)
  return {
    query: {
      collection: collection.name,
      shape,
      isWrite: scan.action === "update" || scan.action === "delete",
      ...(index !== undefined && { index: clip(formatIndex(index)) }),
      ...(reason !== undefined && { reason: clip(reason) }),
      times: 0,
      examined: 0,
      returned: 0,
      lastMs: 0
    },
    isLogged: false,
    paths,
    indexes: indexesOn(paths, collection)
  }
}

/** Identifies the collection, and those of its indexes that a query on `paths` could use. */
const indexesOn = (paths: ReadonlyArray<string>, { indexes, uid }: Collection) =>
  JSON.stringify([uid, indexes.flatMap(({ keys }) => (paths.includes(keys[0]!) ? [keys] : []))])

/** Whether the collection still has the indexes that the query was slow with. */
const isCurrent = ({ indexes, paths, query }: Entry, { collections }: State) => {
  const collection = Tree.get(collections, query.collection)
  return collection !== undefined && indexesOn(paths, collection) === indexes
}

/** Cuts a long text, but not inside a character. */
const clip = (text: string) =>
  text.length > textMaxLength ? text.slice(0, textMaxLength).replace(/.$/su, "…") : text

/** Makes a function that logs a slow query, unless `shapesMax` were logged in this hour. Returns whether it has. */
const makeWarn = Effect.map(Effect.context<never>(), (context) => {
  const run = Effect.runForkWith(context)
  let hour = 0
  let warnings = 0
  return ({ collection, index, lastMs, reason, shape }: SlowQuery, scan: Shape.Scan): boolean => {
    if (hour !== Math.floor(lastMs / hourMs)) [hour, warnings] = [Math.floor(lastMs / hourMs), 0]
    if (++warnings > shapesMax) return false
    const sentences = [
      `slow query on "${collection}": ${shape} examined ${scan.examined} documents for ${scan.returned} ${scan.returned === 1 ? "result" : "results"}.`,
      reason,
      index && `Add this index to the collection: ${index}`
    ]
    run(Effect.logWarning(sentences.filter(Boolean).join(" ")))
    return true
  }
})
