/** Serves queries, lookups by id and counts from this node's copy of the database. */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Context from "effect/Context"
import { pageDefault, pageMaxBytes } from "@distri/store/command/Limits"
import type { ReadRefused } from "@distri/store/command/Refusal"
import * as Count from "@distri/store/query/count"
import * as Prepared from "@distri/store/query/Prepared"
import type { Query } from "@distri/store/query/Query"
import * as Reader from "@distri/store/query/Reader"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { ExternalDocuments, Run } from "@distri/log/protocol/ExternalDocuments"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as Timeshare from "@distri/rpc/admission/timeshare"
import { CurrentRequest, type Request } from "@distri/rpc/request/RequestContext"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { get } from "@distri/store/query/locate"
import { CursorElsewhere, CursorExpired, type ReadError } from "../../protocol/DatabaseError.ts"
import type { Documents, Found, PageOptions, ReadOptions } from "../../protocol/Documents.ts"
import * as PacedReads from "./pacedReads.ts"
import * as ReadConsistency from "../replica/readConsistency.ts"
import { refuseRead } from "../../protocol/refusals.ts"
import type { Replica } from "../replica/replica.ts"
import type { Observe } from "./slowQueries.ts"
import * as SnapshotCursors from "./snapshotCursors.ts"
import type { SnapshotPage } from "../../caller/watchStart.ts"

/** `Database` and `Documents` describe the read methods. */
export interface Reads
  extends ReadConsistency.ReadConsistency, Pick<Documents, "read" | "get" | "count" | "explain"> {
  /**
   * Like `get`, but returns `undefined` if the read would have to wait. `request` has the highest version
   * that the caller has seen, which session consistency needs.
   */
  readonly getNow: (
    collection: string,
    id: string,
    options: ReadOptions,
    request: Request
  ) => Effect.Effect<Option.Option<Found>, ReadError> | undefined
  /** If the documents exceed `pageMaxBytes`, returns only the first ones, but at least one. */
  readonly getAll: (
    collection: string,
    ids: ReadonlyArray<string>,
    options?: ReadOptions
  ) => Effect.Effect<ReadonlyArray<Found | null>, ReadError>
  /** Divides the reads of this node into time slices, so that they do not block the event loop. */
  readonly pacer: PacedReads.PacedReads
  /** Runs a read of documents: with `pacer`, or with the engine if that keeps them. */
  readonly run: Run
  readonly observe: Observe
  /** Closes expired snapshot cursors. */
  readonly sweep: Effect.Effect<void>
}

/**
 * All pages of a snapshot cursor come from one version of the state, which this node retains ("pins") for the
 * cursor. Only this node can serve them, so the cursor has `ownAddress` as its `home` (`snapshotCursors.ts`).
 */
export const make = Effect.fnUntraced(function* (
  replica: Replica,
  cursors: SnapshotCursors.SnapshotCursors,
  ownAddress: string,
  observe: Observe
): Effect.fn.Return<Reads, never, ReplicatedLog | SecureRandom.SecureRandom | Scope.Scope> {
  const { documents: external, info } = yield* ReplicatedLog
  const random = yield* SecureRandom.SecureRandom
  const pacer = PacedReads.make(yield* Timeshare.ofNode)
  const run = external?.run ?? pacer.run
  const { countIn, explainIn, pageIn, prepare } = makeScans(run, observe)
  const runAfter = makeRunAfter(replica, run, external)
  const consistency = yield* ReadConsistency.make(replica)
  const { logId, stateFor } = consistency

  const read = Effect.fnUntraced(function* (
    query: Query,
    options: PageOptions = {}
  ): Effect.fn.Return<SnapshotPage, ReadError> {
    const { cursor: cursorText, limit = pageDefault, mode = "live", skip } = options
    const cursor =
      cursorText === undefined ? undefined : SnapshotCursors.decode(info.cluster, cursorText)
    if (cursorText !== undefined && cursor === undefined)
      return yield* refuseRead({ _tag: "CursorInvalid" })
    const paging = { limit, skip, resume: cursor?.resume }
    const ahead = cursor?.pin
      ? { run, compiled: query }
      : readAhead(runAfter, query, options, paging)
    const state = yield* cursor?.pin === undefined
      ? stateFor(options)
      : getPinnedState(cursors, ownAddress, cursor.pin)
    // Compiling a long `$in` costs as much as reading its page, so the page and its total share that.
    const compiled =
      options.total === true && ahead.compiled === query ? yield* prepare(query) : ahead.compiled
    const { count, page } = yield* pageIn(
      state,
      query,
      compiled,
      paging,
      ahead.run,
      options.total === true
    )
    const { found, next } = page
    const total = count !== undefined && { total: count }
    // A watch continues from a snapshot's version, and must detect that the log was replaced since.
    const log = mode === "snapshot" ? logId() : undefined
    const versionAndLog = { version: state.index, ...(log !== undefined && { log }) }
    if (next === undefined) {
      if (cursor?.pin !== undefined) cursors.close(cursor.pin.id)
      return { found, ...total, ...versionAndLog }
    }
    let pin = cursor?.pin
    if (pin === undefined && mode === "snapshot") {
      pin = { home: ownAddress, id: yield* random.ulid }
      if (!cursors.open(pin.id, state, yield* Clock.currentTimeMillis))
        return yield* new Overloaded({ retryAfterMs: 1000, reason: "memory" })
    }
    const nextCursor = { resume: next, ...(pin !== undefined && { pin }) }
    const text = SnapshotCursors.encode(info.cluster, nextCursor)
    return { found, next: text, ...total, ...versionAndLog }
  })

  return {
    ...consistency,
    pacer,
    run,
    observe,
    read,
    ...(external ? makeExternal(consistency, runAfter) : makeLookups(consistency)),
    ...makeCounts(stateFor, { countIn, explainIn }),
    sweep: Effect.map(Clock.currentTimeMillis, cursors.sweep)
  }
})

/** If an engine loads the page ahead, the query that was compiled for that serves the read too. */
const readAhead = (
  runAfter: RunAfter,
  query: Query,
  options: ReadOptions,
  paging: Reader.ReadOptions
): { readonly run: Run; readonly compiled: Compiled } => {
  let compiled: Compiled = query
  const run = runAfter(options, (likely) => {
    const prepared = Prepared.prepare(query)
    if (prepared._tag === "Prepared") readToEnd(Reader.open(likely, (compiled = prepared), paging))
  })
  return { run, compiled }
}

const makeCounts = (
  stateFor: Reads["stateFor"],
  { countIn, explainIn }: Pick<ReturnType<typeof makeScans>, "countIn" | "explainIn">
): Pick<Reads, "count" | "explain"> => ({
  count: (collection, filter, options = {}) =>
    Effect.flatMap(stateFor(options), (state) =>
      countIn(state, { collection, ...(filter !== undefined && { filter }) })
    ),
  explain: Effect.fnUntraced(function* (query: Query, options: ReadOptions = {}) {
    const state = yield* stateFor(options)
    return (yield* explainIn(state, query)).explained
  })
})

const getPinnedState = Effect.fnUntraced(function* (
  cursors: SnapshotCursors.SnapshotCursors,
  ownAddress: string,
  pin: SnapshotCursors.Pin
) {
  if (pin.home !== ownAddress) return yield* new CursorElsewhere({ home: pin.home })
  const state = cursors.get(pin.id, yield* Clock.currentTimeMillis)
  return state ?? (yield* new CursorExpired())
})

/** Runs readers (queries in progress) to completion, in the time slices of `pacedReads.ts`. */
const makeScans = (runWork: Run, observe: Observe) => {
  const run = <A extends ReadResult>(
    work: () => Work.Work<A | ReadRefused>,
    runWith = runWork
  ): Effect.Effect<A, ReadError> =>
    Effect.flatMap(runWith(work), (result) =>
      isReadResult<A>(result) ? Effect.succeed(result) : refuseRead(result as ReadRefused)
    )
  const countOf = (state: State, query: Query, compiled: Compiled) =>
    observe("count", state, query, () => readToEnd(Count.count(state, compiled)))
  return {
    prepare: (query: Query) =>
      Effect.flatMap(
        runWork(() => Prepared.prepare(query)),
        (result) => (result._tag === "Prepared" ? Effect.succeed(result) : refuseRead(result))
      ),
    pageIn: (
      state: State,
      query: Query,
      compiled: Compiled,
      options: Reader.ReadOptions,
      runWith: Run,
      hasTotal: boolean
    ) => {
      const request = options.skip === undefined ? query : { ...query, skip: options.skip }
      const find = () =>
        observe("find", state, request, () => readToEnd(Reader.open(state, compiled, options)))
      // In the same run, so that an engine counts the memory of the page meanwhile.
      const addTotal = (
        read: Reader.PageRead | ReadRefused
      ): Work.Work<CountedPage | ReadRefused> => {
        if (read._tag !== "Page") return read
        const isOnlyPage = read.page.next === undefined && !options.resume && !options.skip
        if (isOnlyPage) return { ...read, count: read.page.found.length }
        return Work.andThen(countOf(state, query, compiled), (counted) =>
          counted._tag === "Counted" ? { ...read, count: counted.count } : counted
        )
      }
      return run<CountedPage>(hasTotal ? () => Work.andThen(find(), addTotal) : find, runWith)
    },
    countIn: (state: State, query: Query) =>
      Effect.map(
        run(() => countOf(state, query, query)),
        ({ count }) => count
      ),
    explainIn: (state: State, query: Query) => run(() => readToEnd(Count.explain(state, query)))
  }
}

const readToEnd = <A extends ReadResult>(
  reader: Reader.Reader<A> | ReadRefused
): Work.Work<A | ReadRefused> => {
  if (reader._tag !== "Reader") return reader
  const progress = reader.next(documentsPerStep)
  return progress._tag === "More" ? new Work.Paused(() => readToEnd(reader)) : progress
}

/** The most documents that a reader examines in one step. */
const documentsPerStep = Work.stepCost / Work.entryCost

/** The reader compiles a `Query` itself. */
type Compiled = Query | Prepared.Prepared

type CountedPage = Reader.PageRead & { readonly count?: number }

type ReadResult = Reader.PageRead | Count.Counted | Count.Explanation

const isReadResult = <A extends ReadResult>(result: A | ReadRefused): result is A =>
  result._tag === "Page" || result._tag === "Counted" || result._tag === "Explanation"

/** Serves reads by id. */
const makeLookups = ({ stateFor, stateNow }: ReadConsistency.ReadConsistency) => {
  // Hot path: a read that need not wait does the lookup synchronously.
  const getNow = (collection: string, id: string, options: ReadOptions, request: Request) => {
    const state = stateNow(options, request)
    return state && lookUp(state, collection, id)
  }
  return {
    getNow,
    get: (collection: string, id: string, options: ReadOptions = {}) =>
      Effect.withFiber(
        ({ context }) =>
          getNow(collection, id, options, Context.get(context, CurrentRequest)) ??
          Effect.flatMap(stateFor(options), (state) => lookUp(state, collection, id))
      ),
    getAll: (collection: string, ids: ReadonlyArray<string>, options: ReadOptions = {}) =>
      Effect.flatMap(stateFor(options), (state) => lookUpAll(state, collection, ids))
  }
}

export type RunAfter = (options: ReadOptions, likely: (state: State) => unknown) => Run

/** Lets an engine load what a read will probably need while the read waits for its barrier. */
const makeRunAfter =
  (replica: Replica, run: Run, external: ExternalDocuments | undefined): RunAfter =>
  ({ consistency = "linearizable" }, likely) =>
    external === undefined || consistency !== "linearizable"
      ? run
      : external.prefetch(() => likely(replica.current()))

const makeExternal = ({ stateFor }: ReadConsistency.ReadConsistency, runAfter: RunAfter) => {
  const lookUpWith = <A>(
    options: ReadOptions,
    begin: (state: State) => Effect.Effect<A, ReadError>
  ) =>
    Effect.suspend(() => {
      const run = runAfter(options, begin)
      return Effect.flatMap(stateFor(options), (state) => Effect.flatten(run(() => begin(state))))
    })
  return {
    getNow: () => undefined,
    get: (collection: string, id: string, options: ReadOptions = {}) =>
      lookUpWith(options, (state) => lookUp(state, collection, id)),
    getAll: (collection: string, ids: ReadonlyArray<string>, options: ReadOptions = {}) =>
      lookUpWith(options, (state) => lookUpAll(state, collection, ids))
  }
}

const lookUp = (
  state: State,
  collection: string,
  id: string
): Effect.Effect<Option.Option<Found>, ReadError> => {
  const result = get(state, collection, id)
  if (result._tag !== "Got") return refuseRead(result)
  if (result.stored === undefined) return Effect.succeedNone
  const { document, rev } = result.stored
  return Effect.succeed(Option.some({ document, rev }))
}

/** Looks up `ids` in order until the reply is full. `null` marks a missing document. */
const lookUpAll = (
  state: State,
  collection: string,
  ids: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Found | null>, ReadError> => {
  const all: Array<Found | null> = []
  let bytes = 0
  for (const id of ids) {
    const result = get(state, collection, id)
    if (result._tag !== "Got") return refuseRead(result)
    const { stored } = result
    bytes += stored?.bytes ?? 0
    if (bytes > pageMaxBytes && all.length > 0) break
    all.push(stored === undefined ? null : { document: stored.document, rev: stored.rev })
  }
  return Effect.succeed(all)
}
