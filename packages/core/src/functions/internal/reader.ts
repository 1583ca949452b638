/** Serves the reads of a query from one state of the database, and records them for a live query. */
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import { countMatches } from "@distri/store/query/count"
import { searchOf } from "@distri/store/query/locate"
import { plan } from "@distri/store/query/plan"
import * as Selection from "@distri/store/query/Selection"
import type { Collection, State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import type { FunctionHost } from "../../database/FunctionHost.ts"
import type { DbRead } from "../DbRead.ts"
import { die, type Mistake } from "./die.ts"
import type { ReadSet } from "./readSet.ts"

/** The reads of one run. A join that gets each document by its id stays below it. */
const readsMax = 20_000

const select = <A>(read: Read, use: (selection: Selection.Selection) => Effect.Effect<A>) => {
  const selection = Selection.parse(read)
  return selection._tag === "Selection" ? use(selection) : die(selection)
}

/** A collection that does not exist is empty, so a query works before the first write creates it. */
export const readerOf = (
  { groupAt, observe, pace }: FunctionHost,
  state: State,
  readSet?: ReadSet
): DbRead["Service"] => {
  let reads = 0
  const open = (name: string) => {
    if (++reads > readsMax) throw new Error(`a query may make at most ${readsMax} reads`)
    return Tree.get(state.collections, name)
  }
  return {
    get: ({ collection: name }, id) => {
      const collection = open(name)
      const stored = collection && Tree.get(collection.documents, id)
      const visible = stored !== undefined && stored.expiresMs > state.time ? stored : undefined
      readSet?.addId(name, id, visible)
      return Effect.succeed(visible)
    },
    find: ({ collection: name }, read) =>
      select(read, (selection) => {
        const collection = open(name)
        const { skip = 0 } = read
        const search = pace<ReadonlyArray<Stored> | Mistake>(() =>
          collection === undefined
            ? []
            : observe("find", state, read, () =>
                skip === 0
                  ? Selection.select(selection, collection, state.time)
                  : Selection.selectPast(selection, collection, state.time, skip)
              )
        )
        return Effect.flatMap(search, (found) => {
          // A read that is refused is recorded too, so that the query recovers when its matches are fewer.
          readSet?.addRange(name, selection, "_tag" in found ? [] : found)
          if (skip > 0) readSet?.addNextExpiry(collection, state.time)
          return "_tag" in found ? die(found) : Effect.succeed(found)
        })
      }),
    count: ({ collection: name }, read) =>
      select(read, (selection) => {
        const collection = open(name)
        readSet?.addCount(name, selection, collection, state.time)
        return collection === undefined
          ? Effect.succeed(0)
          : pace(() => observe("count", state, read, () => countIn(collection, selection, state)))
      }),
    group: ({ collection: name }, query, grouping) =>
      select({ collection: name, filter: query.filter ?? {} }, (selection) => {
        const collection = open(name)
        readSet?.addCount(name, selection, collection, state.time)
        return collection === undefined
          ? Effect.succeed([])
          : Effect.orDie(groupAt(state, query, grouping))
      })
  }
}

const countIn = Work.fn(function* (
  collection: Collection,
  { filter }: Selection.Selection,
  { time }: State
): Work.Steps<number> {
  const search = searchOf(collection, filter, time)
  return (yield* countMatches(search, plan(collection, search.clauses))).matched
})
