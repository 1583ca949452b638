/**
 * Reads entries in order, without a JetStream consumer. An entry's index is its sequence number in the stream
 * plus `offset`, which is 0 unless the log was restored from a backup.
 *
 * The stream republishes each committed message to all nodes, at most once. A reader fetches what it has
 * missed from any NATS server that stores the stream. So the servers keep no state for a reader, and there is
 * none to recover when one of them fails.
 *
 * The timestamps of a stream may go back when its leader changes. The time of an entry is therefore the
 * maximum of all timestamps so far, and a reader starts at a snapshot, which records that maximum (JS2).
 *
 * A stream that has lost its last entries gives their indexes to new ones (a rollback). So after each fetch
 * and each reconnect, a reader checks its last delivered entry before it delivers more (JS5). If that index
 * now holds a later entry, the reader calls `state.recordRegression`, and all further calls to the log fail.
 */
import {
  Compacted,
  entryBytes,
  entryMaxBytes,
  type LogEntry,
  LogIndex,
  type LogTime
} from "@distri/log/protocol/ReplicatedLog"
import { DirectMsgHeaders } from "@nats-io/jetstream"
import { createInbox, type Msg } from "@nats-io/transport-node"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { attempt, attemptWhileConnected, requestTimeoutMs } from "./connection.ts"
import type { LogState } from "./logState.ts"
import type { Manifest, Position, Snapshots } from "./snapshots.ts"
import type { Streams } from "./streams.ts"

/** If its buffer of republished messages exceeds this size, a reader drops them all, and fetches later. */
const bufferMaxBytes = 8 * entryMaxBytes
const batchMaxEntries = 1024
/** An idle reader checks this often whether it has missed the last messages. */
const pollInterval = "1 second"
const retryDelay = "100 millis"

/** The `messages` that follow `position` without a gap, with times that never decrease. */
export const entriesAfter = (position: Position, messages: ReadonlyArray<LogEntry>) => {
  const entries: Array<LogEntry> = []
  for (const message of messages) {
    const { index, time } = entries.at(-1) ?? position
    if (message.index === index + 1)
      entries.push(message.time < time ? { ...message, time } : message)
  }
  return entries
}

/** Returns a function that streams the entries from an index on, and waits for new ones. */
export const make = (streams: Streams, snapshots: Snapshots, state: LogState) => {
  const { connectionState } = streams
  const ensureRunning = Effect.mapError(state.ensureRunning, (error) => state.regression ?? error)

  /** Where a reader of `from` starts: the newest earlier snapshot, or else the last compacted entry. */
  const positionBefore = Effect.fnUntraced(function* (from: number) {
    for (;;) {
      yield* ensureRunning
      const manifest = yield* Effect.orElseSucceed(snapshots.manifest, () => undefined)
      if (manifest !== undefined) {
        yield* failIfCompacted(manifest, from)
        // The manifest lists the newest snapshot first.
        return manifest.snapshots.find(({ index }) => index < from) ?? manifest.compacted
      }
      yield* Effect.sleep(retryDelay)
    }
  })

  /**
   * Returns an effect that reads the next batch each time it runs. It prefers the republished (`live`)
   * messages, and fetches at the start, after a gap or a reconnect, and when nothing arrives for
   * `pollInterval`.
   */
  const open = Effect.fnUntraced(function* (from: number) {
    let position: Position = yield* positionBefore(from)
    const live = yield* subscribeToLive(streams, state)
    let mustFetch = true
    let mustCheckRollback = true
    // The epoch changes with each disconnect and reconnect.
    let { epoch } = connectionState
    const arrivalOrNewEpoch = Effect.raceFirst(live.awaitArrival, connectionState.changed)
    return Effect.gen(function* () {
      for (;;) {
        yield* ensureRunning
        if (epoch !== connectionState.epoch) {
          // The stream may have lost what arrived before the outage.
          live.clear()
          mustFetch = mustCheckRollback = true
          epoch = connectionState.epoch
        }
        let entries = entriesAfter(position, live.takeFrom(position.index + 1))
        const hasGap = entries.length === 0 && live.hasMessages()
        if (entries.length > 0) mustFetch = false
        else if (mustFetch || hasGap) {
          const isBehind = state.commitIndex > position.index || hasGap
          mustCheckRollback = true
          const fetched = yield* fetchFrom(streams, position.index + 1)
          entries = entriesAfter(position, fetched)
          // The reader has caught up once a fetch returns nothing and no later entry is known.
          mustFetch = isBehind || fetched.length > 0
          if (mustFetch && entries.length === 0)
            yield* Effect.andThen(
              diagnoseGap(streams, snapshots, state, position.index + 1),
              Effect.sleep(retryDelay)
            )
        } else {
          const timedOut = yield* Effect.isFailure(Effect.timeout(arrivalOrNewEpoch, pollInterval))
          mustFetch = timedOut
        }
        if (entries.length > 0 && mustCheckRollback) {
          yield* detectRollback(streams, state, position)
          yield* ensureRunning
          mustCheckRollback = false
        }
        if (epoch !== connectionState.epoch) continue
        position = entries.at(-1) ?? position
        state.observe(position.index)
        // The reader starts at a snapshot, which may be far before `from`.
        const wanted = entries.filter(({ index }) => index >= from)
        if (Arr.isArrayNonEmpty(wanted)) return wanted
      }
    })
  })
  return (from: LogIndex) => Stream.scoped(Stream.fromPull(open(Math.max(1, from))))
}

/**
 * Finds out why a server lacks a committed entry. If the entry was compacted, fails with `Compacted`. If it
 * was lost, calls `state.recordRegression`. If the server only lags, does nothing.
 */
const diagnoseGap = Effect.fnUntraced(
  function* ({ api, log, offset }: Streams, snapshots: Snapshots, state: LogState, index: number) {
    const info = yield* attempt(() => api.info(log.name, { deleted_details: true }))
    const seq = index - offset
    const isRemoved = seq < info.state.first_seq || info.state.deleted?.includes(seq)
    if (!isRemoved) return
    // A plain read of the manifest may be stale. A no-op compare-and-swap returns the current one.
    yield* failIfCompacted(yield* snapshots.update(identity), index)
    state.recordRegression(`entry ${index}`, `that it was removed from the stream ${log.name}`)
  },
  Effect.catchTag("NatsError", () => Effect.void)
)

/** Records a regression if the stream's entry at `index` can be read, and is later than `time`. */
const detectRollback = Effect.fnUntraced(function* (
  { api, connectionState, log, offset }: Streams,
  state: LogState,
  { index, time }: Position
) {
  const isInStream = index > offset
  if (!isInStream) return
  const stored = yield* attemptWhileConnected(connectionState, () =>
    api.getMessage(log.name, { seq: index - offset })
  ).pipe(
    Effect.retry({
      schedule: Schedule.spaced(retryDelay),
      while: ({ isPermanent }): boolean => !isPermanent && !state.isClosed && !state.regression
    }),
    Effect.orElseSucceed(() => null)
  )
  if (stored !== null && stored.time.getTime() > time)
    state.recordRegression(
      `the entry ${index} that it has read`,
      `a later one in the stream ${log.name}`
    )
})

const failIfCompacted = ({ compacted, snapshots }: Manifest, index: number) =>
  index > compacted.index
    ? Effect.void
    : Effect.fail(
        new Compacted({ first: LogIndex.make(compacted.index + 1), snapshot: snapshots[0]! })
      )

/**
 * Subscribes until the scope closes. `onMessage` gets undefined for an error, and for a status message such
 * as the end of a batch.
 */
const subscribe = (
  { nats, offset }: Streams,
  subject: string,
  onMessage: (message: LogEntry | undefined) => void
) =>
  Effect.acquireRelease(
    attempt(async () =>
      nats.subscribe(subject, {
        callback: (error, message) => onMessage(error ? undefined : toEntry(message, offset))
      })
    ),
    (subscription) => Effect.sync(() => subscription.unsubscribe())
  )

const toEntry = ({ data, headers }: Msg, offset: number): LogEntry | undefined => {
  if (headers === undefined || headers.code !== 0) return undefined
  return {
    index: (offset + Number(headers.last(DirectMsgHeaders.Sequence))) as LogIndex,
    time: Date.parse(headers.last(DirectMsgHeaders.TimeStamp)) as LogTime,
    kind: headers.last(DirectMsgHeaders.Subject).endsWith(".command") ? "command" : "internal",
    data: new Uint8Array(data)
  }
}

const subscribeToLive = Effect.fnUntraced(function* (streams: Streams, state: LogState) {
  const arrived = yield* Latch.make()
  let buffer: Array<LogEntry> = []
  let bytes = 0
  const clear = () => void ([buffer, bytes] = [[], 0])
  yield* subscribe(streams, `${streams.prefix}.live.>`, (message) => {
    if (message === undefined) return
    if (bytes > bufferMaxBytes) clear()
    bytes += entryBytes(message.data)
    // Wake the reader after all messages that arrived together.
    if (buffer.push(message) === 1) queueMicrotask(() => arrived.openUnsafe())
  }).pipe(Effect.mapError(state.makeUnavailableError))
  return {
    awaitArrival: arrived.await,
    clear,
    hasMessages: () => buffer.length > 0,
    /** Removes and returns the messages up to a gap: at most a batch from `index` on, plus stale ones. */
    takeFrom: (index: number) => {
      arrived.closeUnsafe()
      let count = 0
      for (let next = index; next < index + batchMaxEntries; count += 1) {
        const message = buffer[count]
        if (message === undefined || message.index > next) break
        if (message.index === next) next += 1
        bytes -= entryBytes(message.data)
      }
      return buffer.splice(0, count)
    }
  }
})

/** Sends a batched direct get, and returns the messages that arrive in time. */
const fetchFrom = Effect.fnUntraced(function* (streams: Streams, index: number) {
  const { connectionState, log, nats, offset, prefix, settings } = streams
  const messages: Array<LogEntry> = []
  const ended = yield* Latch.make()
  const inbox = createInbox(settings.connection.inboxPrefix)
  const request = JSON.stringify({
    seq: index - offset,
    next_by_subj: `${prefix}.log.>`,
    batch: batchMaxEntries,
    max_bytes: entryMaxBytes
  })
  yield* subscribe(streams, inbox, (message) =>
    message ? messages.push(message) : ended.openUnsafe()
  ).pipe(
    Effect.andThen(
      attempt(async () => nats.publish(`$JS.API.DIRECT.GET.${log.name}`, request, { reply: inbox }))
    ),
    Effect.andThen(ended.await),
    Effect.raceFirst(connectionState.changed),
    Effect.timeout(requestTimeoutMs),
    Effect.scoped,
    Effect.ignore
  )
  return messages
})
