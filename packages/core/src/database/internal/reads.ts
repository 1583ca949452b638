import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { pageDefault, pageMaxBytes } from "@distri/store/command/Limits"
import { ReadRefusal, type ReadRefused } from "@distri/store/command/Refusal"
import type { Query } from "@distri/store/query/Query"
import * as Reader from "@distri/store/query/Reader"
import { get } from "@distri/store/query/locate"
import * as Count from "@distri/store/query/count"
import type { State } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import { CurrentRequest, type Request } from "../../rpc/RequestContext.ts"
import { Overloaded } from "../../rpc/RpcError.ts"
import { CursorElsewhere, CursorExpired, type ReadError } from "../DatabaseError.ts"
import type { Found, PageOptions, ReadOptions } from "../Documents.ts"
import * as Pacer from "./pacer.ts"
import * as ReadConsistency from "./readConsistency.ts"
import type { Replica } from "./replica.ts"
import * as SnapshotCursors from "./snapshotCursors.ts"
import type { SnapshotPage } from "./watchStart.ts"

/** Answers reads from `copy`. `home` names this node in the cursors of its snapshots. */
export const make = Effect.fnUntraced(function* (
  copy: Replica,
  pins: ReturnType<typeof SnapshotCursors.make>,
  home: string
) {
  const log = yield* ReplicatedLog
  const random = yield* SecureRandom.SecureRandom
  const { cluster } = log.info
  const finish = makeFinish(yield* Pacer.make)

  const freshness = yield* ReadConsistency.make(copy)
  const { followed, stateFor } = freshness

  /** The state that the cursor's snapshot kept. */
  const pinned = Effect.fnUntraced(function* (pin: SnapshotCursors.Pin) {
    if (pin.home !== home) return yield* new CursorElsewhere({ home: pin.home })
    const state = pins.get(pin.id, yield* Clock.currentTimeMillis)
    return state ?? (yield* new CursorExpired())
  })

  const read = Effect.fnUntraced(function* (
    query: Query,
    options: PageOptions = {}
  ): Effect.fn.Return<SnapshotPage, ReadError> {
    const { cursor: text, limit = pageDefault, mode = "live" } = options
    const cursor = text === undefined ? undefined : SnapshotCursors.decode(cluster, text)
    if (text !== undefined && cursor === undefined) return yield* refusal({ _tag: "CursorInvalid" })
    const state = yield* cursor?.pin === undefined ? stateFor(options) : pinned(cursor.pin)
    const resume = cursor === undefined ? {} : { resume: cursor.resume }
    const { page } = yield* finish(() => Reader.open(state, query, { limit, ...resume }))
    const { found, next } = page
    const log = mode === "snapshot" ? followed() : undefined
    const version = { version: state.index, ...(log !== undefined && { log }) }
    if (next === undefined) {
      if (cursor?.pin !== undefined) pins.drop(cursor.pin.id)
      return { found, ...version }
    }
    let pin = cursor?.pin
    if (pin === undefined && mode === "snapshot") {
      pin = { home, id: yield* random.ulid }
      if (!pins.keep(pin.id, state, yield* Clock.currentTimeMillis))
        return yield* new Overloaded({ retryAfterMs: 1000, reason: "memory" })
    }
    const place = { resume: next, ...(pin !== undefined && { pin }) }
    return { found, next: SnapshotCursors.encode(cluster, place), ...version }
  })

  return {
    ...freshness,
    read,
    ...byId(freshness),
    count: Effect.fnUntraced(function* (
      collection: string,
      filter?: Fields,
      options: ReadOptions = {}
    ) {
      const query = { collection, ...(filter !== undefined && { filter }) }
      const state = yield* stateFor(options)
      return (yield* finish(() => Count.count(state, query))).count
    }),
    explain: Effect.fnUntraced(function* (query: Query, options: ReadOptions = {}) {
      const state = yield* stateFor(options)
      return (yield* finish(() => Count.explain(state, query))).explained
    }),
    sweep: Effect.map(Clock.currentTimeMillis, pins.sweep)
  }
})

const byId = ({ stateFor, stateNow }: Effect.Success<ReturnType<typeof ReadConsistency.make>>) => {
  // What waits for nothing costs little more than finding the document: no step that need not be.
  const getNow = (collection: string, id: string, options: ReadOptions, request: Request) => {
    const state = stateNow(options, request)
    return state && got(state, collection, id)
  }
  return {
    getNow,
    get: (collection: string, id: string, options: ReadOptions = {}) =>
      Effect.withFiber(
        ({ context }) =>
          getNow(collection, id, options, Context.get(context, CurrentRequest)) ??
          Effect.flatMap(stateFor(options), (state) => got(state, collection, id))
      ),
    getAll: (collection: string, ids: ReadonlyArray<string>, options: ReadOptions = {}) =>
      Effect.flatMap(stateFor(options), (state) => gotAll(state, collection, ids))
  }
}

const got = (
  state: State,
  collection: string,
  id: string
): Effect.Effect<Option.Option<Found>, ReadError> => {
  const found = get(state, collection, id)
  if (found._tag !== "Got") return refusal(found)
  if (found.stored === undefined) return Effect.succeedNone
  const { document, rev } = found.stored
  return Effect.succeed(Option.some({ document, rev }))
}

/** From the first on, what fits into one answer. `null`: there is none. */
const gotAll = (
  state: State,
  collection: string,
  ids: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Found | null>, ReadError> => {
  const all: Array<Found | null> = []
  let bytes = 0
  for (const id of ids) {
    const found = get(state, collection, id)
    if (found._tag !== "Got") return refusal(found)
    const { stored } = found
    bytes += stored?.bytes ?? 0
    if (bytes > pageMaxBytes && all.length > 0) break
    all.push(stored === undefined ? null : { document: stored.document, rev: stored.rev })
  }
  return Effect.succeed(all)
}

/** Runs a reader to its end, and lets others run in between. */
const makeFinish =
  (pacer: Pacer.Pacer) =>
  <A extends Ended>(open: () => Reader.Reader<A> | ReadRefused): Effect.Effect<A, ReadError> =>
    Effect.flatMap(
      pacer.run<A | ReadRefused>(() => toEnd(open())),
      (end) => (isEnded<A>(end) ? Effect.succeed(end) : refusal(end as ReadRefused))
    )

const toEnd = <A extends Ended>(
  reader: Reader.Reader<A> | ReadRefused
): Work.Work<A | ReadRefused> => {
  if (reader._tag !== "Reader") return reader
  const portion = reader.next(budget)
  return portion._tag === "More" ? new Work.Paused(() => toEnd(reader)) : portion
}

/** Documents that a reader looks at in one step, at most. */
const budget = Work.stepCost / Work.entryCost

type Ended = Reader.PageRead | Count.Counted | Count.Explanation

const isEnded = <A extends Ended>(step: A | ReadRefused): step is A =>
  step._tag === "Page" || step._tag === "Counted" || step._tag === "Explanation"

const toRefusal = Schema.decodeSync(ReadRefusal)
const refusal = (refused: ReadRefused) => Effect.fail(toRefusal(refused))
