/**
 * Appends entries to the log stream, and implements the barrier. JetStream has no linearizable read, so a
 * barrier appends an empty entry and returns its index.
 *
 * Messages have no `Nats-Msg-Id`: an append may be retried with its id (RL8); the database skips duplicates.
 */
import { mayGrow } from "@distri/database/node/writes/mayGrow"
import {
  Ambiguous,
  type AppendError,
  entryBytes,
  entryMaxBytes,
  type LogEntry,
  type LogIndex,
  type ReplicatedLog,
  TooLarge,
  Unavailable
} from "@distri/log/protocol/ReplicatedLog"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Semaphore from "effect/Semaphore"
import { attemptWhileConnected, codes, type NatsError, requestTimeoutMs } from "./connection.ts"
import type { LogState } from "./logState.ts"
import type { Streams } from "./streams.ts"

/** Appends are rejected while the published but unacknowledged entries exceed this size. */
const pendingMaxBytes = 8 * entryMaxBytes

/**
 * The limit on concurrent appends; the others wait on this node. In a long queue on the server they would
 * time out, and their retries would add to the load.
 */
const inFlightMax = 256

const overloaded = () => new Overloaded({ reason: "log", retryAfterMs: 100 })

/** The outcome is unknown, unless the error is one that a server returns before it replicates (RL9). */
const toAppendError = (
  { code, hasNoResponders, isStreamFull }: NatsError,
  id: string
): AppendError => {
  if (hasNoResponders) return new Unavailable({ reason: "NoLeader" })
  if (code === codes.accountFull) return new Unavailable({ reason: "StorageFull" })
  return isStreamFull || code === codes.tooManyRequests ? overloaded() : new Ambiguous({ id })
}

export const make = Effect.fnUntraced(function* (
  { client, connectionState, offset, prefix }: Streams,
  state: LogState
) {
  let pendingBytes = 0
  const appendSlots = yield* Semaphore.make(inFlightMax)

  const publish = Effect.fnUntraced(function* (
    kind: LogEntry["kind"],
    data: Uint8Array,
    id: string,
    timeoutMs: number
  ) {
    // Fails if the log is closed or has lost entries.
    yield* state.ensureRunning
    if (data.length > entryMaxBytes)
      return yield* new TooLarge({ bytes: data.length, maxBytes: entryMaxBytes })
    if (kind === "command" && pendingBytes > pendingMaxBytes) return yield* overloaded()
    // The rest of the stream is for barriers, and for the deletes that let a snapshot fit again.
    if (kind === "command" && state.isShortOfRoom && mayGrow(data))
      return yield* new Unavailable({ reason: "StorageFull" })
    if (!connectionState.isConnected) return yield* state.makeUnavailableError()
    const commitIndexBefore = state.commitIndex
    const { seq } = yield* attemptWhileConnected(connectionState, () => {
      pendingBytes += entryBytes(data)
      // `retries` counts all attempts, so 1 means that the NATS client never publishes twice.
      return client
        .publish(`${prefix}.log.${kind}`, data, { timeout: timeoutMs, retries: 1 })
        .finally(() => (pendingBytes -= entryBytes(data)))
    }).pipe(Effect.mapError((error) => toAppendError(error, id)))
    // `offset` is 0, unless the log was restored from a backup.
    const index = (offset + seq) as LogIndex
    // If the new entry got an index that was already committed, the stream has lost entries (JS5).
    if (index <= commitIndexBefore) {
      state.recordRegression(`at least ${commitIndexBefore} entries`, `${index - 1}`)
      return yield* new Ambiguous({ id })
    }
    state.observe(index)
    return index
  })

  const append: ReplicatedLog["Service"]["append"] = (data, options) => {
    const { deadline: timeout = "10 seconds", id } = options
    const publishTimeoutMs = Math.max(1, Math.min(Duration.toMillis(timeout), requestTimeoutMs))
    return Effect.suspend(() => {
      let mayBePublished = false
      const send = Effect.suspend(() => {
        mayBePublished = true
        return publish("command", data, id, publishTimeoutMs)
      })
      return Effect.timeoutOrElse(appendSlots.withPermit(send), {
        duration: timeout,
        orElse: () => Effect.fail(mayBePublished ? new Ambiguous({ id }) : overloaded())
      })
    })
  }

  // The id is empty, because it would appear only in `Ambiguous`, which becomes `Unavailable` here.
  const appendEmptyEntry = Effect.mapError(
    publish("internal", new Uint8Array(), "", requestTimeoutMs),
    (error) => {
      // `pendingMaxBytes` limits only commands, so `Overloaded` means that NATS had no room for the entry.
      if (error._tag === "Overloaded") return new Unavailable({ reason: "StorageFull" })
      return error._tag === "Unavailable" ? error : state.makeUnavailableError()
    }
  )
  return { append, barrier: Effect.andThen(state.ensureRunning, yield* coalesce(appendEmptyEntry)) }
})

/** Lets callers share runs of `effect`. Each gets the result of a run that began after its call (JS3). */
export const coalesce = Effect.fnUntraced(function* <A>(effect: Effect.Effect<A, Unavailable>) {
  const requested = yield* Latch.make()
  let nextResult = Deferred.makeUnsafe<A, Unavailable>()
  let currentResult = nextResult
  yield* Effect.addFinalizer(() =>
    Effect.forEach([currentResult, nextResult], (result) =>
      Deferred.fail(result, new Unavailable({ reason: "Stopping" }))
    )
  )
  const run = Effect.suspend(() => {
    requested.closeUnsafe()
    currentResult = nextResult
    nextResult = Deferred.makeUnsafe()
    return Effect.flatMap(Effect.result(effect), (result) =>
      Deferred.completeWith(currentResult, Effect.fromResult(result))
    )
  })
  yield* Effect.forkScoped(Effect.forever(requested.whenOpen(run)))
  return Effect.suspend(() => {
    const result = nextResult
    requested.openUnsafe()
    return Deferred.await(result)
  })
})
