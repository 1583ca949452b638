/** Draws reads: each is a computation of the store, which must end alike on both sides. */
import { dueMs, nextExpiryMs } from "@distri/store/apply/expiry"
import { preview } from "@distri/store/apply/preview"
import * as Aggregation from "@distri/store/query/Aggregation"
import { count, explain } from "@distri/store/query/count"
import { group } from "@distri/store/query/group"
import { get } from "@distri/store/query/locate"
import type { Query } from "@distri/store/query/Query"
import * as Reader from "@distri/store/query/Reader"
import * as Selection from "@distri/store/query/Selection"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import { drawQuery, drawRead, drawWrite } from "./Commands.ts"
import type { Data } from "./Data.ts"

export interface Reading {
  readonly kind: string
  readonly asked: unknown
  readonly begin: (state: State) => Work.Work<unknown>
}

const toEnd = <A extends { readonly _tag: string }>(
  reader: Reader.Reader<A> | { readonly _tag: string }
): Work.Work<unknown> => {
  if (!("next" in reader)) return reader
  const progress = reader.next(4096)
  return progress._tag === "More" ? new Work.Paused(() => toEnd(reader)) : progress
}

const reading = <A>(
  kind: string,
  asked: A,
  begin: (state: State, asked: A) => Work.Work<unknown>
): Reading => ({ kind, asked, begin: (state) => begin(state, asked) })

export const pageOf = (query: Query, options: Reader.ReadOptions): Reading =>
  reading(options.resume ? "page after a cursor" : "page", [query, options], (state) =>
    toEnd(Reader.open(state, query, options))
  )

export const countOf = (query: Query): Reading =>
  reading("count", query, (state) => toEnd(count(state, query)))

export const explanationOf = (query: Query): Reading =>
  reading("explain", query, (state) => toEnd(explain(state, query)))

/** `embedded` is a recent state. It has the indexes to aim at, and makes the cursors. */
export const drawReading = (data: Data, embedded: State): Reading => {
  const { random } = data
  const { keys, query } = drawQuery(data, embedded)
  const { collection, filter } = query
  const limit = random.pick([1, 2, 3, 7, 100])
  const skip = random.pick([0, 0, 2, 9, 20, random.below(data.shape.ids)])
  const path = random.pick([keys[0]!, random.pick(keys)]).split(".$")[0]!
  const paging = { collection, filter, ...data.maybe(0.3, () => ({ limit, skip: skip % 3 })) }
  const grouped = (kind: string, asked: unknown, by: ReturnType<typeof Aggregation.parse>) =>
    reading(kind, [paging, asked], (state) =>
      by._tag === "Grouping" ? group(state, paging, by, 2 ** 24) : by
    )
  const aggregation = (kind: string, asked: Omit<Aggregation.Aggregation, "collection">) =>
    grouped(kind, asked, Aggregation.parse({ collection, ...asked }))
  const inCollection = (kind: string, asked: unknown, begin: typeof nextExpiryMs | typeof past) =>
    reading(kind, asked, (state) => {
      const found = Tree.get(state.collections, collection)
      return found && begin(found, state.time)
    })
  const past: (...args: [Parameters<typeof nextExpiryMs>[0], State["time"]]) => unknown = (
    ...args
  ) => {
    const selection = Selection.parse({ ...query, limit })
    return selection._tag === "Selection" && Selection.selectPast(selection, ...args, skip)
  }
  const n = { $count: {} }
  return data.choose(
    [6, () => pageOf(query, { limit, skip })],
    [6, () => drawNextPage(data, embedded, limit)],
    [2, () => inCollection("find with skip", [query, limit, skip], past)],
    [3, () => countOf(query)],
    [6, () => explanationOf(query)],
    [2, () => grouped("distinct", path, Aggregation.parseDistinct(path))],
    [
      2,
      () => aggregation("count by", { groupBy: random.pick([path, [path, "c"]]), fields: { n } })
    ],
    [
      1,
      () =>
        aggregation("aggregate", { groupBy: path, fields: { a: { $min: "a" }, u: { $avg: "u" } } })
    ],
    [1, () => inCollection("next expiry", collection, nextExpiryMs)],
    [1, () => reading("next expiry", "of all", dueMs)],
    [
      5,
      () =>
        reading(
          "get",
          data.some(8, () => data.id()),
          (state, ids) => ids.map((id) => get(state, collection, id))
        )
    ],
    [5, () => drawPreview(data, embedded)]
  )
}

const drawNextPage = (data: Data, embedded: State, limit: number, attempts = 5): Reading => {
  const { query } = drawQuery(data, embedded)
  const first = pageOf(query, { limit: data.random.pick([1, 2, 5]), skip: data.random.below(3) })
  const resume = (Work.finish(first.begin(embedded)) as Partial<Reader.PageRead>).page?.next
  return resume === undefined && attempts > 1
    ? drawNextPage(data, embedded, limit, attempts - 1)
    : pageOf(query, { limit, resume })
}

const drawPreview = (data: Data, embedded: State) => {
  const { timeMs } = data
  const operations = data.some(4, () => drawWrite(data, embedded)).slice(1)
  const read = data.maybe(0.8, () => drawRead(data, embedded))
  return reading("preview", [operations, read], (state) =>
    preview(state, timeMs, { _tag: "Batch", operations }, read)
  )
}
