/**
 * Serves watches from this node's copy of the database: as streams for local callers, as long polls for
 * remote ones.
 *
 * A watch has a position in the buffer of recent changes (`ring`, see `changes.ts`). Its resume
 * token encodes that position, the id of the log, and the collection's `uid`: the log index at which the
 * collection was created.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { CollectionNotFound, FilterError } from "@distri/store/command/Refusal"
import * as Filter from "@distri/store/filter/Filter"
import * as Matcher from "@distri/store/filter/Matcher"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import * as Token from "@distri/store/watch/Token"
import { keysOf } from "@distri/store/watch/WatcherIndex"
import * as WatchFilter from "@distri/store/watch/WatchFilter"
import * as WatchPosition from "@distri/store/watch/WatchPosition"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { CurrentRequest, timeLeft } from "@distri/rpc/request/RequestContext"
import { ChangeRing } from "@distri/store/watch/ChangeRing"
import {
  CollectionDropped,
  ResumeExpired,
  ResumeInvalid,
  SlowConsumer,
  type WatchError
} from "../../protocol/DatabaseError.ts"
import { type Documents, ResumeToken, type WatchSpec } from "../../protocol/Documents.ts"
import {
  type OpenChanges,
  waitMaxMs,
  type WatchedChange,
  type WatchPoll,
  type WatchReply
} from "../../protocol/WatchPoll.ts"
import type { Changes, Subscription } from "../replica/changes.ts"
import * as Freshness from "../replica/freshness.ts"
import type { ReadConsistency, SessionPosition } from "../replica/readConsistency.ts"
import type { AppliedState } from "../replica/appliedState.ts"
import { graceMsOf, makeToEvents, progressMs, startWatch } from "../../caller/watchStart.ts"

export interface Options {
  readonly changes: Changes
  readonly replica: AppliedState
  /** An engine that keeps the documents also keeps their changes, for longer than the buffer. */
  readonly external?: ExternalDocuments | undefined
  readonly read: Documents["read"]
  readonly stateFor: ReadConsistency["stateFor"]
  /** This node's address. Each reply to a poll includes it, so that the client can poll here again. */
  readonly home: string
  /** The log that this node follows, and the highest version of it that the caller has seen. */
  readonly sessionPosition: Effect.Effect<SessionPosition, Unavailable>
  /**
   * Verifies with the leader that this node follows the cloud's current log. A cloud that lost its data
   * starts a new log.
   */
  readonly confirmLog: Effect.Effect<unknown, Unavailable>
}

interface Watch extends Subscription {
  readonly watchFilter: WatchFilter.Watcher & Matcher.Matcher
  readonly log: string
  /** Bounds one scan of the buffer. `seenMax` is the most events that a scan returns. */
  readonly limits: WatchFilter.ReadLimits
}

export interface Watches {
  readonly watch: Documents["watch"]
  /**
   * A poll that waits fails once this node has been behind for `graceMs`: by default at once, so that the
   * caller moves (DB30). One that does not wait always gets what the node has.
   */
  readonly poll: (request: WatchPoll, graceMs?: number) => Effect.Effect<WatchReply, WatchError>
}

export const make = Effect.fnUntraced(function* (
  options: Options
): Effect.fn.Return<Watches, never, Scope.Scope> {
  const { changes, replica, home, read } = options
  const failWhenBehind = yield* Freshness.make(
    options.stateFor,
    "its own watches stand still, and those of clients move to another node"
  )
  const open = makeOpen(options, failWhenBehind)
  const nextEvents = makeNextEvents(options)
  /** Returns no events if none has matched within `waitMs`. */
  const awaitEvents = Effect.fnUntraced(function* (watch: Watch, waitMs: number, graceMs: number) {
    const buffered = yield* nextEvents(watch, /* wait */ false)
    if (buffered.length > 0 || waitMs === 0) return buffered
    const next = Effect.raceFirst(nextEvents(watch, /* wait */ true), failWhenBehind(graceMs))
    if (waitMs === Infinity) return yield* next
    return Option.getOrElse(yield* Effect.timeoutOption(next, waitMs), () => buffered)
  })
  // A wait for `Infinity` ends only when the replica stops.
  yield* replica.awaitApplied(Infinity).pipe(
    Effect.tapError((error) => Effect.sync(() => changes.stop(error))),
    Effect.ignore,
    Effect.forkScoped
  )
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => changes.stop(new Unavailable({ reason: "Stopping" })))
  )

  const follow = (spec: WatchSpec, after: WatchPoll["after"]) =>
    Effect.map(
      open(spec.collection, spec.filter, after, chunkEventsMax, graceMsOf(spec)),
      (watch) => {
        const resumedFrom = typeof after === "string" ? watch.position : undefined
        const waitMs = spec.progress === true ? progressMs : Infinity
        const toEvents = makeToEvents(spec, after)
        const nextChunk = awaitEvents(watch, waitMs, graceMsOf(spec)).pipe(
          Effect.mapError((error) =>
            // `ResumeExpired` is for the token that the caller passed. If a later position was evicted, the
            // consumer fell behind.
            error._tag === "ResumeExpired" && watch.position !== resumedFrom
              ? new SlowConsumer({ resume: currentToken(watch) })
              : error
          ),
          Effect.map((events) => toEvents({ start, events, token: currentToken(watch) }, true))
        )
        const start = currentToken(watch)
        return Stream.concat(
          Stream.fromArray(toEvents({ start, events: [], token: start }, /* hasWaited */ false)),
          Stream.fromIterableEffectRepeat(nextChunk)
        )
      }
    ).pipe(Stream.unwrap)

  return {
    watch: (spec) => startWatch<never>(read, spec, (after) => follow(spec, after)),
    poll: Effect.fnUntraced(function* (
      { after, collection, filter, limit, waitMs = 0 },
      graceMs = 0
    ) {
      const watch = yield* open(
        collection,
        filter,
        after,
        limit ?? WatchFilter.defaultLimits.seenMax,
        graceMs
      )
      const start = currentToken(watch)
      const events = yield* awaitEvents(watch, yield* capWaitMs(waitMs), graceMs)
      return { node: home, start, events, token: currentToken(watch) }
    })
  }
})

/** Opens a watch: resolves its start position, and waits until this node has applied the log that far. */
const makeOpen = (
  { changes, confirmLog, external, replica, sessionPosition }: Options,
  failWhenBehind: Freshness.FailWhenBehind
) => {
  const catchUpTo = (index: number, graceMs: number) =>
    replica.current().index >= index
      ? replica.awaitApplied(index)
      : Effect.timeoutOrElse(
          Effect.raceFirst(replica.awaitApplied(index), failWhenBehind(graceMs)),
          {
            duration: catchUpTimeout,
            orElse: () => Effect.fail(new Unavailable({ reason: "Behind" }))
          }
        )

  // A position in another log is invalid. But this node's own log may be the outdated one, so the node
  // confirms its log before it rejects the position.
  const rejectOtherLog = Effect.andThen(confirmLog, Effect.fail(new ResumeInvalid()))

  /** `after` is a resume token, or the version of an earlier read, or undefined to start from now. */
  const startPosition = Effect.fnUntraced(function* (
    collection: string,
    after: WatchPoll["after"],
    { log, seen }: SessionPosition,
    graceMs: number
  ) {
    if (typeof after === "string") {
      const token = Token.decode(after)
      if (token === undefined || token.collection !== collection) return yield* new ResumeInvalid()
      if (token.log !== log) return yield* rejectOtherLog
      // A position names the next change to read, so its entry may not be written yet.
      const { index, op } = token.place
      yield* catchUpTo(index - 1, graceMs)
      return external?.isLost?.(op === 0 ? index - 1 : index) ? yield* new ResumeInvalid() : token
    }
    if (after !== undefined) {
      const { log: callerLog } = yield* CurrentRequest
      // A request with an empty log id refers to this node's log.
      const logOfVersion = after.log ?? (callerLog || log)
      if (logOfVersion !== log) return yield* rejectOtherLog
    }
    const { collections, index } = yield* catchUpTo(Math.max(after?.version ?? 0, seen), graceMs)
    const version = after?.version ?? index
    if (external?.isLost?.(version)) return yield* new ResumeInvalid()
    const found = Tree.get(collections, collection)
    if (found !== undefined && found.uid <= version)
      return { uid: found.uid, place: WatchPosition.after(version) }
    // The caller read the collection at that version, so if it is missing or newer now, it was dropped.
    if (after !== undefined) return yield* new CollectionDropped({ collection })
    return yield* new CollectionNotFound({ collection })
  })

  return Effect.fnUntraced(function* (
    collection: string,
    filter: Fields | undefined,
    after: WatchPoll["after"],
    eventsMax: number,
    graceMs: number
  ): Effect.fn.Return<Watch, WatchError> {
    const { keys, matcher } = yield* Effect.flatten(changes.pacer.run(() => parseFilter(filter)))
    const session = yield* sessionPosition
    const { place: position, uid } = yield* startPosition(collection, after, session, graceMs)
    const limits = { ...WatchFilter.defaultLimits, seenMax: eventsMax }
    return {
      watchFilter: { collection, uid, ...matcher },
      keys,
      log: session.log,
      limits,
      position
    }
  })
}

/** Returns the next events of a watch and advances it. The result is empty only if `wait` is false. */
const makeNextEvents = ({ changes: { awaitChange, pacer, ring }, external, replica }: Options) => {
  /**
   * Waits until there may be events after `index`. If the buffer already has newer changes, waits until the
   * replica publishes the state that includes them. Otherwise waits for a matching change.
   */
  const awaitPossibleEvents = (watch: Watch, index: LogIndex) =>
    Effect.suspend((): Effect.Effect<unknown, Unavailable> => {
      const lastBuffered = ring.end.index - 1
      return lastBuffered > index ? replica.awaitApplied(lastBuffered) : awaitChange(watch)
    })

  return Effect.fnUntraced(function* (watch: Watch, wait: boolean) {
    const { limits, watchFilter } = watch
    for (;;) {
      // The pacer may delay the scan to a later time slice, so the scan reads the state only when it starts.
      let state!: State
      let scan = yield* pacer.run(() => {
        state = replica.current()
        return WatchFilter.readInSteps(ring, state, watchFilter, watch.position, limits)
      })
      // The buffer has evicted changes that the watch has not read.
      if (scan._tag === "Forgotten" && external !== undefined)
        scan = yield* readHistory(external, state, watchFilter, watch.position, limits)
      if (scan._tag === "Forgotten")
        return yield* new ResumeExpired({ oldest: oldestIndex(ring.oldest) })
      const { seen: events } = scan
      if (scan._tag === "Seen") watch.position = scan.next
      else {
        // The collection was dropped. The watch returns the events before the drop, then fails.
        const last = events.at(-1)
        if (last === undefined)
          return yield* new CollectionDropped({ collection: watchFilter.collection })
        watch.position = last.next
      }
      if (events.length > 0) return events.map((event) => toEvent(watch, event))
      if (scan._tag === "Seen" && !scan.done) yield* Effect.yieldNow
      else if (wait) yield* awaitPossibleEvents(watch, state.index)
      else return []
    }
  })
}

/**
 * The index of the first entry whose changes are all still buffered. `op` numbers the changes within an
 * entry.
 */
const oldestIndex = ({ index, op }: WatchPosition.WatchPosition) => (op === 0 ? index : index + 1)

/** How long a watch waits for this node to reach its start position. */
const catchUpTimeout = "5 seconds"
/** The most events in one chunk of a local watch. */
const chunkEventsMax = 100
/** Time reserved for sending the reply before the caller's deadline. */
const replyMarginMs = 500

/** The changes of this node's own copy of the database, for a live query. */
export const localChanges =
  (poll: Watches["poll"]): OpenChanges<never> =>
  ({ collection, filter }, version, graceMs) => {
    const watched = { collection, ...(filter !== undefined && { filter }) }
    let after: NonNullable<WatchPoll["after"]> = { version }
    return (wait) =>
      Effect.suspend(() => poll({ ...watched, after, waitMs: wait ? waitMaxMs : 0 }, graceMs)).pipe(
        Effect.tap(({ token }) => Effect.sync(() => (after = token))),
        // Ignore the request's deadline. Near it a poll returns at once, so the caller would spin.
        Effect.updateService(CurrentRequest, (request) => ({ ...request, deadlineMs: Infinity }))
      )
  }

/** Limits the wait of a long poll, so that the reply arrives before the deadline. */
export const capWaitMs = (waitMs: number) =>
  Effect.map(timeLeft, (remaining) =>
    Math.min(waitMs, waitMaxMs, Math.max(0, Duration.toMillis(remaining) - replyMarginMs))
  )

const parseFilter = (
  filter: Fields | undefined
): Effect.Effect<
  Pick<Subscription, "keys"> & { readonly matcher: Matcher.Matcher },
  FilterError
> => {
  if (filter === undefined) return Effect.succeed({ matcher: Matcher.always, keys: [] })
  const parsed = Filter.parse(filter)
  return parsed._tag === "Filter"
    ? Effect.succeed({ matcher: Matcher.make(parsed.node), keys: keysOf(parsed.node) })
    : Effect.fail(new FilterError(parsed))
}

const tokenOf = (
  { log, watchFilter: { collection, uid } }: Watch,
  position: WatchPosition.WatchPosition
) => ResumeToken.make(Token.encode({ log, collection, uid, place: position }))

const currentToken = (watch: Watch) => tokenOf(watch, watch.position)

const toEvent = (watch: Watch, { change, kind, next }: WatchFilter.WatchEvent): WatchedChange => ({
  kind,
  cause: change.kind,
  id: change.id,
  version: change.index,
  ...(change.before !== undefined && { before: change.before.document }),
  ...(change.after !== undefined && { after: change.after.document }),
  token: tokenOf(watch, next)
})

const changesMin = 100

/**
 * Serves a watch that is behind this node's buffer from the changes that an engine keeps.
 *
 * Like `WatchFilter.read`. The result is never `done`, because the buffer may have more.
 */
const readHistory = Effect.fnUntraced(function* (
  { history, run }: ExternalDocuments,
  state: State,
  watcher: Parameters<typeof WatchFilter.readInSteps>[2],
  from: WatchPosition.WatchPosition,
  limits: WatchFilter.ReadLimits
) {
  const max = Math.max(limits.seenMax, changesMin) + 1
  const older = yield* history(watcher.collection, from, state.index, max)
  if (older._tag === "Pruned") return yield* new ResumeExpired({ oldest: older.oldest })
  const { changes, isCut, through } = older
  const ring = new ChangeRing({ bytesMax: Infinity, changesMax: Infinity })
  ring.reset((from.index - 1) as LogIndex)
  ring.push(through, changes)
  // The token of an event names the next change, so the last of a cut list only serves for that.
  const changesMax = isCut ? changes.length - 1 : Infinity
  const read = yield* run(() =>
    WatchFilter.readInSteps(ring, { ...state, index: through }, watcher, from, {
      ...limits,
      changesMax
    })
  )
  return read._tag === "Seen" ? { ...read, done: false } : read
})
