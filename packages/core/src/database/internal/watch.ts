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
import { Unavailable } from "../../log/ReplicatedLog.ts"
import { CurrentRequest, timeLeft } from "../../rpc/RequestContext.ts"
import {
  CollectionDropped,
  ResumeExpired,
  ResumeInvalid,
  SlowConsumer,
  type WatchError
} from "../DatabaseError.ts"
import { ResumeToken, type ChangeEvent, type Documents, type WatchSpec } from "../Documents.ts"
import { waitMaxMs, type WatchedChange, type WatchPoll, type WatchReply } from "../WatchPoll.ts"
import type { Changes, Subscription } from "./changes.ts"
import type { SessionPosition } from "./readConsistency.ts"
import type { AppliedState } from "./replica.ts"
import { fromStart } from "./watchStart.ts"

export interface Options {
  readonly changes: Changes
  readonly replica: AppliedState
  readonly read: Documents["read"]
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
  readonly poll: (request: WatchPoll) => Effect.Effect<WatchReply, WatchError>
}

export const make = Effect.fnUntraced(function* (
  options: Options
): Effect.fn.Return<Watches, never, Scope.Scope> {
  const { changes, replica, home, read } = options
  const open = makeOpen(options)
  const nextEvents = makeNextEvents(changes, replica)
  // A wait for `Infinity` ends only when the replica stops.
  yield* replica.awaitApplied(Infinity).pipe(
    Effect.tapError((error) => Effect.sync(() => changes.stop(error))),
    Effect.ignore,
    Effect.forkScoped
  )
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => changes.stop(new Unavailable({ reason: "Stopping" })))
  )

  const follow = (
    { collection, filter }: WatchSpec,
    after: WatchPoll["after"]
  ): Stream.Stream<ChangeEvent, WatchError> =>
    Stream.unwrap(
      Effect.map(open(collection, filter, after), (watch) => {
        const resumedFrom = typeof after === "string" ? watch.position : undefined
        const nextChunk = Effect.mapError(nextEvents(watch, /* wait */ true), (error) =>
          // `ResumeExpired` is for the token that the caller passed. If a later position was evicted, the
          // consumer fell behind.
          error._tag === "ResumeExpired" && watch.position !== resumedFrom
            ? new SlowConsumer({ resume: currentToken(watch) })
            : error
        )
        // A watch that resumes from a token emits no `ready`.
        const ready: ChangeEvent = { kind: "ready", token: currentToken(watch) }
        return Stream.concat(
          resumedFrom === undefined ? Stream.succeed(ready) : Stream.empty,
          Stream.paginate(undefined, () =>
            Effect.map(nextChunk, (chunk) => [chunk, Option.some(undefined)])
          )
        )
      })
    )

  return {
    watch: (spec: WatchSpec): Stream.Stream<ChangeEvent, WatchError> => {
      const { from = "now" } = spec
      if (from === "now") return follow(spec, undefined)
      return from === "start"
        ? fromStart<never>(read, spec, (after) => follow(spec, after))
        : follow(spec, from)
    },
    poll: Effect.fnUntraced(function* ({
      after,
      collection,
      filter,
      limit = WatchFilter.defaultLimits.seenMax,
      waitMs = 0
    }: WatchPoll): Effect.fn.Return<WatchReply, WatchError> {
      const watch = yield* open(collection, filter, after, limit)
      const start = currentToken(watch)
      const buffered = yield* nextEvents(watch, /* wait */ false)
      if (buffered.length > 0 || waitMs === 0)
        return { node: home, start, events: buffered, token: currentToken(watch) }
      const awaited = yield* Effect.timeoutOption(
        nextEvents(watch, /* wait */ true),
        yield* capWaitMs(waitMs)
      )
      const events = Option.getOrElse(awaited, () => buffered) // Empty after a timeout.
      return { node: home, start, events, token: currentToken(watch) }
    })
  }
})

/** Opens a watch: resolves its start position, and waits until this node has applied the log that far. */
const makeOpen = ({ changes, confirmLog, replica, sessionPosition }: Options) => {
  const catchUpTo = (index: number) =>
    Effect.timeoutOrElse(replica.awaitApplied(index), {
      duration: catchUpTimeout,
      orElse: () => Effect.fail(new Unavailable({ reason: "Behind" }))
    })

  // A position in another log is invalid. But this node's own log may be the outdated one, so the node
  // confirms its log before it rejects the position.
  const rejectOtherLog = Effect.andThen(confirmLog, Effect.fail(new ResumeInvalid()))

  /** `after` is a resume token, or the version of an earlier read, or undefined to start from now. */
  const startPosition = Effect.fnUntraced(function* (
    collection: string,
    after: WatchPoll["after"],
    { log, seen }: SessionPosition
  ) {
    if (typeof after === "string") {
      const token = Token.decode(after)
      if (token === undefined || token.collection !== collection) return yield* new ResumeInvalid()
      if (token.log !== log) return yield* rejectOtherLog
      // A position names the next change to read, so its entry may not be written yet.
      yield* catchUpTo(token.place.index - 1)
      return token
    }
    if (after !== undefined) {
      const { log: callerLog } = yield* CurrentRequest
      // A request with an empty log id refers to this node's log.
      const logOfVersion = after.log ?? (callerLog || log)
      if (logOfVersion !== log) return yield* rejectOtherLog
    }
    const { collections, index } = yield* catchUpTo(Math.max(after?.version ?? 0, seen))
    const version = after?.version ?? index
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
    eventsMax: number = chunkEventsMax
  ): Effect.fn.Return<Watch, WatchError> {
    const { keys, matcher } = yield* Effect.flatten(changes.pacer.run(() => parseFilter(filter)))
    const session = yield* sessionPosition
    const { place: position, uid } = yield* startPosition(collection, after, session)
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
const makeNextEvents = ({ awaitChange, pacer, ring }: Changes, replica: AppliedState) => {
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
      const scan = yield* pacer.run(() => {
        state = replica.current()
        return WatchFilter.readInSteps(ring, state, watchFilter, watch.position, limits)
      })
      // The buffer has evicted changes that the watch has not read.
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
