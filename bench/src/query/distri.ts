/** Distri in the query benchmarks: a store of `size` documents in this process, without a network. */
import * as Aggregation from "@distri/store/query/Aggregation"
import { group } from "@distri/store/query/group"
import { LiveView } from "@distri/store/query/LiveView"
import { get } from "@distri/store/query/locate"
import { prepare, type Prepared } from "@distri/store/query/Prepared"
import * as Reader from "@distri/store/query/Reader"
import * as Work from "@distri/store/Work"
import { applyOperation, makeFilledState, readFirstPage } from "../database/distri.ts"
import { idOf, randomBelow, randomStreet } from "../database/documents.ts"
import { selectSizedTask } from "../database/task.ts"

const collection = "people"
const livePageSize = 10
/** A live query keeps this many documents beyond its page. */
const liveSpareCount = 50

/** `request` selects the documents and limits the result. By default it also defines the groups. */
const groupTask =
  (request: Aggregation.Aggregation, grouping = Aggregation.parse(request)) =>
  (size: number) => {
    const state = makeFilledState(size, [])
    return () => {
      const result = Work.finish(group(state, request, grouping as Aggregation.Grouping, Infinity))
      if (result._tag !== "Grouped") throw new Error(result._tag)
    }
  }

const searchTask = (operator: string, indexes: Array<string>) => (size: number) => {
  const state = makeFilledState(size, indexes)
  return () => {
    const count = readFirstPage(state, { "address.street": { [operator]: randomStreet(size) } })
    if (count !== 1) throw new Error(`${count} documents were found`)
  }
}

const readPage = (...args: Parameters<typeof Reader.open>) => {
  const reader = Reader.open(...args)
  const result = reader._tag === "Reader" ? reader.next(Infinity) : reader
  if (result._tag !== "Page") throw new Error(result._tag)
  return result.page
}

export const connect = selectSizedTask(import.meta.url, {
  group: groupTask({
    collection,
    groupBy: "address.zip",
    fields: { count: { $count: {} }, mean: { $avg: "age" }, oldest: { $max: "age" } }
  }),
  top: groupTask({
    collection,
    groupBy: "city",
    fields: { years: { $sum: "age" } },
    sort: [["years", -1]],
    limit: 10
  }),
  distinct: groupTask({ collection }, Aggregation.parseDistinct("name")),
  skip: (size) => {
    const state = makeFilledState(size, [])
    return () => readPage(state, { collection }, { skip: size / 2, limit: 10 })
  },
  contains: searchTask("$contains", []),
  folded: searchTask("$startsWith", ["address.street.$folded"]),
  suffixes: searchTask("$contains", ["address.street.$suffixes"]),
  live: (size) => {
    let state = makeFilledState(size, ["age"])
    const query = prepare({ collection, sort: [["age", -1]] }) as Prepared
    const view = new LiveView(query, livePageSize + liveSpareCount)
    // The extra document overflows the view, which then knows that more matches follow.
    const page = readPage(state, query, { limit: view.freeSlots + 1 })
    for (const found of page.found) view.put(found)
    // Higher than every stored age, so each updated person sorts first.
    let age = 100
    return () => {
      const id = idOf(randomBelow(size))
      state = applyOperation(state, { _tag: "UpdateDocument", collection, id, set: { age: ++age } })
      const changed = get(state, collection, id)
      if (changed._tag === "Got") view.put(changed.stored!)
      if (view.first(livePageSize)?.[0]?.document["_id"] !== id)
        throw new Error("the view is wrong")
    }
  }
})
