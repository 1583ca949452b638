/**
 * Runs an aggregation (hash aggregation): one pass over the matching documents fills a table of groups,
 * which are then sorted. Distinct values and counts come from an index instead, if one serves
 * (`indexGroups.ts`). Memory grows with the groups, not with the documents, and has a limit.
 *
 * The generators count their cost with `Work.spend`, and yield so that the node can do other work in between.
 */
import * as Limits from "../command/Limits.ts"
import type { ReadRefused } from "../command/Refusal.ts"
import { keyOf } from "../filter/ValueSet.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { jsonBytes } from "../value/Canonical.ts"
import { rank } from "../value/Compare.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import type { Accumulator, Count } from "./Accumulator.ts"
import { groupPathsMax, type Grouping } from "./Aggregation.ts"
import { groupByIndex } from "./indexGroups.ts"
import { checkSkipAndLimit, invalidQuery } from "./invalidQuery.ts"
import { locate, openMatches, type Search } from "./locate.ts"
import * as OrderKey from "./OrderKey.ts"
import { isTooLong, positionMaxBytes } from "./PageBuilder.ts"
import { plan, type AccessPlan } from "./plan.ts"
import { prepare, prepareForLog } from "./Prepared.ts"
import * as Sort from "./Sort.ts"

/** @category models */
export interface Grouped {
  readonly _tag: "Grouped"
  readonly groups: ReadonlyArray<Fields>
}

/** The groups need more memory than the caller allowed. @category models */
export interface MemoryExceeded {
  readonly _tag: "MemoryExceeded"
}

/** The documents to group, and the groups to return. @category models */
export interface GroupQuery {
  readonly collection: string
  readonly filter?: Fields | undefined
  readonly skip?: number | undefined
  readonly limit?: number | undefined
  /** Whether a command validates the documents, so that they must be those that it finds (TX10). */
  readonly isForLog?: boolean
}

/** @category getters */
export const group = Work.fn(function* (
  state: State,
  { collection, filter, isForLog, limit, skip = 0 }: GroupQuery,
  grouping: Grouping,
  memoryMaxBytes: number
): Work.Steps<Grouped | MemoryExceeded | ReadRefused> {
  const query = { collection, ...(filter !== undefined && { filter }) }
  const prepared = checkSkipAndLimit(skip, limit) ?? (isForLog ? prepareForLog : prepare)(query)
  const located = prepared._tag === "Prepared" ? locate(state, prepared) : prepared
  if (located._tag !== "Located") return located
  const { search } = located
  const rowsMax = skip + (limit ?? Infinity)
  const table = yield* fillTable(search, grouping, rowsMax, memoryMaxBytes)
  if (!(table instanceof GroupTable)) return table

  // A top-k sort: the tree keeps only the first `rowsMax` rows.
  const { sort } = grouping
  const inPlaceEdit = Tree.makeEdit()
  let sorted = Tree.empty<OrderKey.OrderKey, Row>((a, b) => OrderKey.compare(sort, a, b))
  let { memoryBytes } = table
  for (const accumulated of table.groups) {
    const row = yield* toRow(accumulated, grouping)
    if ("_tag" in row) return row
    const key = yield* Work.wait(OrderKey.of(sort, row.fields, row.bytes))
    memoryBytes += OrderKey.size(key)
    if (memoryBytes > memoryMaxBytes) return memoryExceeded
    sorted = Tree.set(sorted, key, row, inPlaceEdit)
    if (sorted.size > rowsMax) sorted = Tree.remove(sorted, OrderKey.last(sorted), inPlaceEdit)
  }
  return takeRows(sorted, skip)
})

const memoryExceeded: MemoryExceeded = { _tag: "MemoryExceeded" }

/** Encoding a group's id cannot yield, so its size is limited, like that of the sort values in a cursor. */
const idTooLong = invalidQuery(
  "",
  `a group's _id or a distinct value exceeds ${positionMaxBytes / 1024} KiB; choose a path with shorter values`
)

/** Estimates of the heap that a group and each of its fields take, apart from strings. */
const groupOverheadBytes = 256
const fieldOverheadBytes = 80

interface Group {
  readonly id: Value
  readonly accumulators: ReadonlyArray<Accumulator>
}

class GroupTable {
  readonly groups: Array<Group> = []
  memoryBytes = 0
  /** One map per type (`rank`), because values of different types can have the same key. */
  private readonly byType: Array<Map<unknown, Group> | undefined> = []

  getOrAdd(id: Value, fields: Grouping["fields"]): Group {
    const groups = (this.byType[rank(id)] ??= new Map<unknown, Group>())
    const key = keyOf(id)
    const known = groups.get(key)
    if (known !== undefined) return known
    const added = { id, accumulators: fields.map((field) => field.makeAccumulator()) }
    groups.set(key, added)
    this.groups.push(added)
    const keyBytes = typeof key === "string" ? 2 * key.length : 0
    this.memoryBytes += groupOverheadBytes + fieldOverheadBytes * fields.length + keyBytes
    return added
  }
}

function* fillTable(
  search: Search,
  grouping: Grouping,
  rowsMax: number,
  memoryMaxBytes: number
): Work.Steps<GroupTable | MemoryExceeded | ReadRefused> {
  const accessPlan = plan(search.collection, search.clauses)
  const table = new GroupTable()
  const isServed = yield* groupByIndex(search, accessPlan, grouping, rowsMax, (id, count) => {
    for (const accumulator of table.getOrAdd(id, grouping.fields).accumulators)
      (accumulator as Count).count += count
    return table.memoryBytes <= memoryMaxBytes
  })
  if (!isServed) return yield* accumulate(search, accessPlan, grouping, memoryMaxBytes)
  return table.memoryBytes > memoryMaxBytes ? memoryExceeded : table
}

/** Adds each match to its groups: one, or any number in a `distinct` query. Stops if a limit is exceeded. */
function* accumulate(
  search: Search,
  { access, fallback }: AccessPlan,
  grouping: Grouping,
  memoryMaxBytes: number
): Work.Steps<GroupTable | MemoryExceeded | ReadRefused> {
  const { fields, idsOf } = grouping
  const table = new GroupTable()
  const matches = openMatches(search, access, Sort.byId)
  matches.setBudget(Infinity)
  for (let matched = 1; ; matched += 1) {
    // `next` also returns false when a pause is due.
    while (!matches.next()) {
      if (matches.ended) return table
      yield
    }
    // A scan that repeats documents remembers their ids. To bound that memory, start again on `fallback`.
    if (matched > Limits.sortMax && fallback !== undefined)
      return yield* accumulate(
        search,
        { access: fallback, fallback: undefined },
        grouping,
        memoryMaxBytes
      )
    const { bytes, document } = matches.value
    // A group's id has at most `groupPathsMax` values from the document, so a small document needs no check.
    const mayBeTooLong = bytes * groupPathsMax > positionMaxBytes
    Work.spend(bytes)
    for (const id of idsOf(document)) {
      if (mayBeTooLong && isTooLong(Array.isArray(id) ? id : [id])) return idTooLong
      const { accumulators } = table.getOrAdd(id, fields)
      if (table.memoryBytes > memoryMaxBytes) return memoryExceeded
      Work.spend(Work.entryCost)
      if (Work.shouldYield()) yield
      for (let at = 0; at < fields.length; at += 1) {
        accumulators[at]!.add(fields[at]!.input(document))
        Work.spend(bytes)
        if (Work.shouldYield()) yield
      }
    }
  }
}

/** A finished group, and its size as JSON. */
interface Row {
  readonly fields: Fields
  readonly bytes: number
}

function* toRow({ accumulators, id }: Group, grouping: Grouping): Work.Steps<Row | ReadRefused> {
  const fields: Record<string, Value> = { _id: id }
  let bytes = `{"_id":},`.length + jsonBytes(id)
  for (const [at, { name }] of grouping.fields.entries()) {
    if (Work.shouldYield()) yield
    const value = accumulators[at]!.result()
    if (typeof value === "number" && !Number.isFinite(value))
      return invalidQuery(`fields.${name}`, "the sum exceeds the range of a double")
    fields[name] = value
    bytes += jsonBytes(name) + jsonBytes(value) + ",:".length
  }
  return { fields, bytes }
}

const takeRows = (
  sorted: Tree.Tree<OrderKey.OrderKey, Row>,
  skip: number
): Grouped | ReadRefused => {
  const groups: Array<Fields> = []
  const scan = Tree.scan(sorted)
  for (let at = 0, bytes = 0; scan.next(); at += 1) {
    if (at < skip) continue
    bytes += scan.value.bytes
    if (bytes > Limits.pageMaxBytes)
      return invalidQuery(
        "limit",
        `only ${groups.length} of ${sorted.size - skip} results fit into a reply of ${Limits.pageMaxBytes / 1024} KiB; page with limit and skip, or narrow the query`
      )
    groups.push(scan.value.fields)
  }
  return { _tag: "Grouped", groups }
}
