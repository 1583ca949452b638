/** Serves the reads of a query from one state of the database, and records them for a live query. */
import * as Effect from "effect/Effect"
import { countMatches } from "@distri/store/apply/conflicts"
import type { Read } from "@distri/store/command/Command"
import * as Selection from "@distri/store/query/Selection"
import * as Base from "@distri/store/state/Base"
import type { Collection, State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { redirect } from "../../rpc/RequestContext.ts"
import type { DbRead } from "../DbRead.ts"
import { die, type Mistake } from "./die.ts"
import type { ReadSet } from "./readSet.ts"

/** The reads of one run. A join that gets each document by its id stays below it. */
const readsMax = 20_000

const select = <A>(read: Read, use: (selection: Selection.Selection) => Effect.Effect<A>) => {
  const selection = Selection.parse(read)
  return selection._tag === "Selection" ? use(selection) : die(selection)
}

export type Reader = DbRead["Service"] & {
  /** Set once an engine could not load documents: the run then has no outcome, even if it has caught this defect. */
  readonly redirected: () => Effect.Effect<never> | undefined
}

/** A collection that does not exist is empty, so a query works before the first write creates it. */
export const readerOf = (host: FunctionHost, state: State, readSet?: ReadSet): Reader => {
  const { groupAt, observe } = host
  let reads = 0
  let redirected: Effect.Effect<never> | undefined
  const orElsewhere = ({ message }: Error) => (redirected = redirect(message))
  const open = (name: string) => {
    if (++reads > readsMax) throw new Error(`a query may make at most ${readsMax} reads`)
    return Tree.get(state.collections, name)
  }
  const run = <A>(begin: () => Work.Work<A>) => host.run(begin).pipe(Effect.catch(orElsewhere))
  const untilNextExpiry = (collection: Collection | undefined) => {
    if (readSet === undefined || collection?.options.expires === undefined) return Effect.void
    const add = () => readSet.addNextExpiry(collection, state.time)
    return collection.base === undefined ? Effect.sync(add) : run(add)
  }
  return {
    redirected: () => redirected,
    get: ({ collection: name }, id) => {
      const collection = open(name)
      const take = (stored: Stored | undefined) => {
        const visible = stored !== undefined && stored.expiresMs > state.time ? stored : undefined
        readSet?.addId(name, id, visible)
        return visible
      }
      return collection?.base === undefined
        ? Effect.succeed(take(collection && Tree.get(collection.documents, id)))
        : run(() => Base.get(collection, id)).pipe(Effect.map(take))
    },
    find: ({ collection: name }, read) =>
      select(read, (selection) => {
        const collection = open(name)
        const { skip = 0 } = read
        const search = run<ReadonlyArray<Stored> | Mistake>(() =>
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
          const result = "_tag" in found ? die(found) : Effect.succeed(found)
          return skip > 0 ? Effect.andThen(untilNextExpiry(collection), result) : result
        })
      }),
    count: ({ collection: name }, read) =>
      select(read, (selection) => {
        const collection = open(name)
        readSet?.addRange(name, selection, [])
        if (collection === undefined) return Effect.succeed(0)
        const count = run(() => observe("count", state, read, () => countIn(state, read)))
        return Effect.andThen(untilNextExpiry(collection), count)
      }),
    group: ({ collection: name }, query, grouping) =>
      select({ collection: name, filter: query.filter ?? {} }, (selection) => {
        const collection = open(name)
        readSet?.addRange(name, selection, [])
        if (collection === undefined) return Effect.succeed([])
        const groups = Effect.catchTag(groupAt(state, query, grouping), "Unavailable", orElsewhere)
        return Effect.andThen(untilNextExpiry(collection), Effect.orDie(groups))
      })
  }
}

const countIn = Work.fn(countMatches)
