/**
 * Batches the reads by id that start in one event loop tick, because a request costs much more than a lookup.
 *
 * Each read gets its own result. A single read is sent as a plain `GetDocument`. If a batch fails with one of
 * `fallbackErrors`, its reads are resent singly.
 */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { CurrentRelied } from "@distri/database/collection/uses"
import type { ReadError } from "@distri/database/protocol/DatabaseError"
import type { Documents, Found, ReadOptions } from "@distri/database/protocol/Documents"
import { millisOf } from "@distri/rpc/base/millisOf"
import { GetDocument, GetDocuments } from "@distri/database/protocol/DocumentServices"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { withoutSpan } from "@distri/rpc/wire/Tracing"
import type { CallError } from "@distri/rpc/calls/CallError"
import { traceBatch, traceOf } from "@distri/rpc/calls/clientTelemetry"
import type { Call } from "../protocol/ClientMembers.ts"
import { BatchScheduler, cancel, isAwaited, type Operation } from "./batchScheduler.ts"

/** The most reads per request. A node looks up this many documents in less than a millisecond. */
const batchMax = 64

type Failure = ReadError | CallError
type ReadExit = Exit.Exit<Option.Option<Found>, Failure>

interface Read extends Operation<ReadExit> {
  readonly id: string
}

/** Reads with the same collection, options, deadline, `seen` and `CurrentRelied`. */
interface Batch {
  readonly collection: string
  readonly options: ReadOptions
  /** The context of the fiber that started the first read, without its span. */
  readonly context: Context.Context<never>
  /** If the reads were started inside a handler, the deadline of its request. Otherwise `Infinity`. */
  readonly deadlineMs: number
  /** If the reads were started inside a handler, the version that its caller has seen. Otherwise 0. */
  readonly seen: number
  /** When `options.timeout` expires, counted from the start of the first read. */
  readonly timeoutAtMs: number
  readonly reads: Array<Read>
}

/** `Documents.get` of a client. */
export const make = (call: Call, nowMs: () => number): Documents<CallError>["get"] => {
  const batcher = new ReadBatcher(call, nowMs)
  return (collection, id, options = noOptions) =>
    Effect.withFiber((fiber) =>
      Effect.callback((resume) => {
        const read: Read = {
          id,
          trace: traceOf(fiber.context),
          onResult: resume,
          cancelRequest: undefined
        }
        batcher.enqueue(fiber, collection, options, read)
        return cancel(read) // Runs only on interruption.
      })
    )
}

class ReadBatcher {
  readonly #call: Call
  readonly #nowMs: () => number
  /** The batches of the current tick, not sent yet. */
  #pending: Array<Batch> = []
  /** The newest pending batch of each collection, which further reads may join. */
  readonly #openBatches = new Map<string, Batch>()
  readonly #hasPending = () => this.#pending.length > 0
  readonly #scheduler = new BatchScheduler(() => this.#flush(), this.#hasPending)

  constructor(call: Call, nowMs: () => number) {
    this.#call = call
    this.#nowMs = nowMs
  }

  enqueue(
    fiber: Fiber.Fiber<unknown, unknown>,
    collection: string,
    options: ReadOptions,
    read: Read
  ): void {
    const request = fiber.getRef(CurrentRequest)
    const { deadlineMs, seen } = request
    const openBatch = this.#openBatches.get(collection)
    const canJoin =
      openBatch !== undefined &&
      openBatch.reads.length < batchMax &&
      openBatch.deadlineMs === deadlineMs &&
      openBatch.seen === seen &&
      Context.get(openBatch.context, CurrentRelied) === fiber.getRef(CurrentRelied) &&
      openBatch.options.consistency === options.consistency &&
      openBatch.options.maxLag === options.maxLag &&
      openBatch.options.timeout === options.timeout
    if (canJoin) return void openBatch.reads.push(read)
    const { currentDispatcher } = fiber
    const own = read.trace ? withoutSpan(fiber.context) : fiber.context
    // Other parties may join, and must not wait for the share of this one.
    const context = request.party
      ? Context.add(own, CurrentRequest, { ...request, party: undefined })
      : own
    if (this.#pending.length === 0)
      this.#scheduler.scheduleFlush((task) => currentDispatcher.scheduleTask(task, 0))
    const timeoutAtMs = this.#nowMs() + millisOf(options.timeout ?? defaultTimeout)
    const batch = { collection, options, context, deadlineMs, seen, timeoutAtMs, reads: [read] }
    this.#pending.push(batch)
    this.#openBatches.set(collection, batch)
  }

  #flush(): void {
    const batches = this.#pending
    this.#pending = []
    this.#openBatches.clear()
    for (const batch of batches) this.#send(batch, batch.reads)
  }

  /** Sends a subset of a batch's reads, skipping the cancelled ones. */
  #send(batch: Batch, subset: ReadonlyArray<Read>): void {
    const reads = subset.filter(isAwaited)
    if (reads.length > 1) this.#startRequest(batch, reads)
    else this.#sendOneByOne(batch, reads)
  }

  #sendOneByOne(batch: Batch, reads: ReadonlyArray<Read>): void {
    for (const read of reads) this.#startRequest(batch, [read])
  }

  #startRequest(batch: Batch, reads: ReadonlyArray<Read>): void {
    const request = Effect.runForkWith(batch.context)(
      traceBatch(this.#makeRequest(batch, reads), reads)
    )
    this.#scheduler.track(request, reads, (exit) => this.#deliverResults(batch, reads, exit))
  }

  #makeRequest(
    { collection, options, timeoutAtMs }: Batch,
    reads: ReadonlyArray<Read>
  ): Effect.Effect<ReadonlyArray<Found | null>, Failure> {
    const consistencyFields = encodeConsistency(options)
    const timeout = timeoutAtMs - this.#nowMs()
    const ids = reads.map(({ id }) => id)
    return ids.length > 1
      ? this.#call(GetDocuments, { collection, ids, ...consistencyFields }, { timeout })
      : Effect.map(
          this.#call(GetDocument, { collection, id: ids[0]!, ...consistencyFields }, { timeout }),
          ({ found = null }) => [found]
        )
  }

  #deliverResults(
    batch: Batch,
    reads: ReadonlyArray<Read>,
    exit: Exit.Exit<ReadonlyArray<Found | null>, Failure>
  ): void {
    if (Exit.isSuccess(exit)) {
      const results = exit.value
      for (const [index, found] of results.entries())
        reads[index]?.onResult?.(Exit.succeed(Option.fromNullOr(found)))
      // If the documents did not all fit into one reply, request the rest.
      const rest = reads.slice(results.length)
      // After an empty reply, resending the batch would make no progress.
      return results.length > 0 ? this.#send(batch, rest) : this.#sendOneByOne(batch, rest)
    }
    const error = Option.getOrUndefined(Exit.findErrorOption(exit))
    const canFallBack = reads.length > 1 && error !== undefined && fallbackErrors.has(error._tag)
    if (canFallBack) {
      this.#sendOneByOne(batch, reads.filter(isAwaited))
    } else {
      for (const read of reads) read.onResult?.(Exit.failCause(exit.cause))
    }
  }
}

const noOptions: ReadOptions = {}
const defaultTimeout = Duration.seconds(10)

/** Errors of a batch after which its reads may still succeed one by one. */
const fallbackErrors: ReadonlySet<string> = new Set(["NotReady", "Draining", "UnknownOutcome"])

/** The consistency options in wire format: `maxLag` in milliseconds, and undefined fields omitted. */
export const encodeConsistency = ({ consistency, maxLag }: ReadOptions) => ({
  ...(consistency !== undefined && { consistency }),
  ...(maxLag !== undefined && { maxLag: millisOf(maxLag) })
})
