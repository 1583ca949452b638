/** Serves the reads of a query from one state of the database, and records them for a live query. */
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import type { Read } from "@distri/store/command/Command"
import { countIn } from "@distri/store/query/count"
import * as Selection from "@distri/store/query/Selection"
import * as Base from "@distri/store/state/Base"
import type { Collection, State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type * as Work from "@distri/store/Work"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { findLacking } from "@distri/database/node/missingIndexes"
import type { GroupAt } from "@distri/database/node/reads/aggregations"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { CurrentTask } from "@distri/rpc/admission/task"
import { redirect } from "@distri/rpc/request/RequestContext"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type * as Corrected from "../upgrades/reads.ts"
import type { DbRead } from "../DbRead.ts"
import { Cascades, markerId } from "../references/storage.ts"
import { die, type Mistake } from "../die.ts"
import * as Limits from "../limits.ts"
import type { Meter } from "../meter.ts"
import type { ReadSet } from "./readSet.ts"

const select = <A>(
  meter: Meter,
  read: Read,
  use: (selection: Selection.Selection) => Effect.Effect<A>
) => {
  meter.noteLists(read)
  const selection = Selection.parseRead(read)
  return selection._tag === "Selection" ? use(selection) : die(selection)
}

export type Reader = Corrected.Reader & {
  /** Set once an engine could not load documents: the run then has no outcome, even if it has caught this defect. */
  readonly redirected: () => Effect.Effect<never, WrappedRpcError> | undefined
}

/** A collection that does not exist is empty, so a query works before the first write creates it. */
export const readerOf = (
  host: FunctionHost,
  state: State,
  meter: Meter,
  readSet?: ReadSet
): Reader => {
  const failures = trackFailure(host, meter)
  const source = { host, state, run: failures.run, isForLog: false }
  const watchFor = (read: Read) => {
    const selection = Selection.parseRead(read)
    if (selection._tag === "Selection") readSet?.addRange(read.collection, selection, [])
  }
  return {
    stored: storedIn(host, state, meter, readSet, failures),
    redirected: failures.redirected,
    host,
    meter,
    source: () => source,
    followCascades: () => Effect.succeed(readSet?.addId(Cascades.collection, markerId, undefined)),
    dependOn: ({ collection }, { candidates }) => {
      if (readSet === undefined) return Effect.void
      watchFor(Struct.omit(candidates, ["limit"]))
      const stored = Tree.get(state.collections, collection)!
      return stored.options.expires === undefined
        ? Effect.void
        : failures.run(() => readSet.addNextExpiry(stored, state.time))
    },
    watchFor: readSet && watchFor,
    readerOf: (corrected) => correctedIn(host, corrected, meter)
  }
}

/** Reads a collection of corrected documents. It has no index, and no advice may ask for one. */
export const correctedIn = (host: FunctionHost, state: State, meter: Meter): DbRead["Service"] =>
  storedIn({ ...host, observe: (_action, _state, _request, run) => run() }, state, meter)

const storedIn = (
  host: FunctionHost,
  state: State,
  meter: Meter,
  readSet?: ReadSet,
  { hold, orElsewhere, run } = trackFailure(host, meter)
): DbRead["Service"] => {
  const groupAt = groupingFor(host, meter)
  let reads = 0
  const open = (definition: Any) => {
    host.onUse(definition)
    const issue = meter.check(Limits.readsOfQuery, ++reads) ?? findLacking(host, definition, false)
    if (issue !== undefined) throw issue
    return Tree.get(state.collections, definition.collection)
  }
  const untilNextExpiry = (collection: Collection | undefined) => {
    if (readSet === undefined || collection?.options.expires === undefined) return Effect.void
    const add = () => readSet.addNextExpiry(collection, state.time)
    return collection.base === undefined ? Effect.sync(add) : run(add)
  }
  return {
    get: (definition, id) => {
      const collection = open(definition)
      const take = (stored: Stored | undefined) => {
        const visible = stored !== undefined && stored.expiresMs > state.time ? stored : undefined
        readSet?.addId(definition.collection, id, visible)
        return visible
      }
      return !collection || (collection.base === undefined && mayGet(host, meter, reads))
        ? Effect.succeed(take(collection && Tree.get(collection.documents, id)))
        : run(() => Base.get(collection, id)).pipe(
            Effect.flatMap((stored) => hold(stored ? [stored] : [], Effect.succeed(take(stored))))
          )
    },
    find: (definition, read) =>
      select(meter, read, (selection) => {
        const collection = open(definition)
        const search = run(() =>
          collection ? findIn(host, state, collection, read, selection) : []
        )
        return Effect.flatMapEager(search, (found) => {
          // A read that is refused is recorded too, so that the query recovers when its matches are fewer.
          const documents = "_tag" in found ? [] : found
          readSet?.addRange(definition.collection, selection, documents)
          const result = hold(documents, resultOf(meter, read, found))
          return read.skip ? Effect.flatMapEager(untilNextExpiry(collection), () => result) : result
        })
      }),
    count: (definition, read) =>
      select(meter, read, (selection) => {
        const collection = open(definition)
        readSet?.addRange(definition.collection, selection, [])
        if (collection === undefined) return Effect.succeed(0)
        const count = () => countIn(collection, selection.filter, state.time)
        return Effect.flatMapEager(untilNextExpiry(collection), () =>
          run(() => host.observe("count", state, read, count))
        )
      }),
    group: (definition, query, grouping) =>
      select(meter, { collection: query.collection, filter: query.filter ?? {} }, (selection) => {
        const collection = open(definition)
        readSet?.addRange(definition.collection, selection, [])
        if (collection === undefined) return Effect.succeed([])
        const groups = Effect.catchTag(groupAt(state, query, grouping), notLoaded, orElsewhere)
        return Effect.andThen(untilNextExpiry(collection), meter.track(Effect.orDie(groups)))
      })
  }
}

const groupingFor =
  ({ groupAt }: FunctionHost, { task }: Meter): GroupAt =>
  (...args) =>
    Effect.provideService(groupAt(...args), CurrentTask, task)

/** A `get` is too short to look at the clock each time. */
const mayGet = ({ timeshare }: FunctionHost, { task }: Meter, reads: number) =>
  reads % 32 !== 0 || timeshare.mayRead(task)

/** The errors of an engine, which are no outcome of a handler. */
const notLoaded = ["Unavailable", "Overloaded"] as const

const trackFailure = (host: FunctionHost, meter: Meter) => {
  let failure: Error | undefined
  const orElsewhere = (error: Error) => redirect((failure = error).message)
  const hold = <A>(found: ReadonlyArray<Stored>, result: Effect.Effect<A>) => {
    const overloaded = meter.hold(found)
    return overloaded === undefined ? result : orElsewhere(overloaded)
  }
  const run = <A>(begin: () => Work.Work<A>) =>
    meter.track(Effect.catchEager(host.run(begin, meter.task), orElsewhere))
  return { hold, orElsewhere, run, redirected: () => failure && refusalOf(failure) }
}

const refusalOf = (error: Error) =>
  error instanceof Overloaded ? Effect.fail(new WrappedRpcError(error)) : redirect(error.message)

const findIn = (
  { observe }: FunctionHost,
  state: State,
  collection: Collection,
  read: Read & { readonly skip?: number },
  selection: Selection.Selection
): Work.Work<ReadonlyArray<Stored> | Mistake> =>
  observe("find", state, read, () =>
    read.skip
      ? Selection.selectPast(selection, collection, state.time, read.skip)
      : Selection.select(selection, collection, state.time)
  )

const resultOf = (meter: Meter, read: Read, found: ReadonlyArray<Stored> | Mistake) => {
  if ("_tag" in found)
    return found._tag === "TooManyMatches"
      ? Effect.die(Limits.errorOf(meter.name, Limits.found))
      : die(found)
  meter.noteMatches(read, Limits.found, found.length)
  return Effect.succeed(found)
}
