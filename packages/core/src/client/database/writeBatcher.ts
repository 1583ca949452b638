/**
 * Batches the writes that start in one event loop tick, because a request costs much more than a write.
 *
 * A batch is not a transaction: each write succeeds or fails independently. The database deduplicates each
 * write by its sequence number in the session, so a whole batch is safe to retry.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Struct from "effect/Struct"
import type * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import type { Written } from "@distri/store/command/Result"
import { CurrentRelied } from "@distri/database/collection/uses"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { ExecuteAll } from "@distri/database/protocol/DocumentServices"
import type { ExecuteAllV2 } from "@distri/database/protocol/WriteServices"
import { DeadlineExceeded } from "@distri/rpc/request/RpcError"
import { type CallError, CloudUnreachable, UnknownOutcome } from "@distri/rpc/calls/CallError"
import { type Claim, Claimant } from "@distri/rpc/calls/Interceptor"
import { countdown } from "@distri/rpc/calls/timeouts"
import { resolveUnknownOutcome } from "@distri/rpc/calls/call"
import { traceBatch, traceOf } from "@distri/rpc/calls/clientTelemetry"
import type { CallDetailed, DetailedReply } from "../protocol/ClientMembers.ts"
import {
  BatchScheduler,
  cancel as cancellationOf,
  isAwaited,
  type Operation as BatchedOperation
} from "./batchScheduler.ts"

/**
 * The most writes per request. A larger burst is split into several requests. A request takes fewer
 * writes if their results may contain documents.
 */
const batchMaxOf = ({ _tag }: BatchService) => (_tag === ExecuteAll._tag ? 128 : 32)
/**
 * The most bytes per batch, since a body over 64 KiB may have to wait for the node's permission to send it (a
 * `Proceed` frame). A larger write is sent alone.
 */
const batchMaxBytes = 60 * 1024
/**
 * A write joins a batch only if its timeout is within both tolerances of the timeout of the batch's first
 * write. The request uses the shortest timeout in the batch.
 */
const timeoutToleranceMs = 100
const timeoutToleranceRatio = 0.05

type BatchService = typeof ExecuteAll | typeof ExecuteAllV2
type Failure = WriteError | CallError

export type WriteExit = Exit.Exit<Written, Failure>

export interface WriteBatcher {
  /** Sends one write, encoded as the log stores it (`command`), and waits for its result. */
  (idempotencyKey: string, command: Uint8Array, timeoutMs: number): Effect.Effect<Written, Failure>
  /** The callback form, for the hot path. Returns an effect that cancels the write. */
  readonly enqueue: WriteQueue["enqueue"]
}

interface Write extends BatchedOperation<WriteExit> {
  /** Only for errors: with this key, the caller can retry the write. */
  readonly idempotencyKey: string
  readonly command: Uint8Array
  readonly timeoutMs: number
  readonly claim: Claim | undefined
  readonly relied: string | undefined
}

/** When the scope closes, all unfinished writes fail. */
export const make = Effect.fnUntraced(function* (
  callDetailed: CallDetailed,
  batchService: BatchService = ExecuteAll
) {
  const claimant = yield* Claimant
  const call: SendBatch = (commands, timeout, { claim, relied }) => {
    const calling = callDetailed(batchService, { commands }, { timeout })
    const request = relied ? Effect.provideService(calling, CurrentRelied, relied) : calling
    return claimant?.pinned(request, claim) ?? request
  }
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const writes = new WriteQueue(
    call,
    batchMaxOf(batchService),
    Effect.runForkWith(yield* Effect.context<never>()),
    (task) => dispatcher.scheduleTask(task, 0)
  )
  yield* Effect.addFinalizer(() => writes.close)
  const enqueue = writes.enqueue.bind(writes)
  const write = (idempotencyKey: string, command: Uint8Array, timeoutMs: number, claim?: Claim) =>
    Effect.withFiber(({ context }) =>
      Effect.callback<Written, Failure>((resume) =>
        enqueue(idempotencyKey, command, timeoutMs, resume, context, claim)
      )
    )
  const writeWithClaim: typeof write = Effect.fnUntraced(function* (key, command, timeoutMs) {
    const { leftMs, within } = yield* countdown(service, timeoutMs)
    const claim = yield* within(claimant!.claim)
    return yield* write(key, command, leftMs(), claim)
  })
  return Object.assign(claimant ? writeWithClaim : write, { enqueue }) satisfies WriteBatcher
})

type SendBatch = (
  commands: ReadonlyArray<Uint8Array>,
  timeoutMs: number,
  first: Write
) => Effect.Effect<DetailedReply<BatchService>, Failure>
type Fork = <A, E>(request: Effect.Effect<A, E>) => Fiber.Fiber<A, E>

class WriteQueue {
  readonly #call: SendBatch
  readonly #batchMax: number
  readonly #fork: Fork
  readonly #defer: (task: () => void) => void
  #pending: Array<Write> = []
  readonly #scheduler = new BatchScheduler(
    () => this.#flush(),
    () => this.#pending.length > 0
  )
  #isClosed = false

  constructor(call: SendBatch, batchMax: number, fork: Fork, defer: (task: () => void) => void) {
    this.#call = call
    this.#batchMax = batchMax
    this.#fork = fork
    this.#defer = defer
  }

  enqueue(
    idempotencyKey: string,
    command: Uint8Array,
    timeoutMs: number,
    onResult: (exit: WriteExit) => void,
    context: Context.Context<never>,
    claim?: Claim
  ): Effect.Effect<void> {
    if (this.#isClosed) {
      onResult(clientClosedExit)
      return Effect.void
    }
    const write: Write = {
      idempotencyKey,
      command,
      timeoutMs,
      trace: traceOf(context),
      claim,
      relied: Context.get(context, CurrentRelied),
      onResult,
      cancelRequest: undefined
    }
    this.#pending.push(write)
    if (this.#pending.length === 1) this.#scheduler.scheduleFlush(this.#defer)
    return cancellationOf(write)
  }

  /** Fails pending writes and interrupts requests in flight. Completes once every write has a result. */
  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    this.#isClosed = true
    for (const { onResult } of this.#pending) onResult?.(clientClosedExit)
    this.#pending = []
    return this.#scheduler.interruptAll
  })

  #flush(): void {
    const writes = this.#pending.filter(isAwaited)
    this.#pending = []
    // A node refuses all writes of a request for what one of them relies on.
    for (const relied of new Set(writes.map((each) => each.relied))) {
      const group = writes.filter((each) => each.relied === relied)
      for (const batch of toBatches(group, this.#batchMax)) this.#send(batch)
    }
  }

  #send(writes: ReadonlyArray<Write>): void {
    const commands = writes.map(({ command }) => command)
    const timeout = writes.reduce((least, { timeoutMs }) => Math.min(least, timeoutMs), Infinity)
    const request = this.#fork(traceBatch(this.#call(commands, timeout, writes[0]!), writes))
    this.#scheduler.track(request, writes, (exit) => {
      for (const [index, write] of writes.entries())
        write.onResult?.(resultOfWrite(exit, index, write))
    })
  }
}

/** The service name in the errors that this file creates, for both services. */
const service = ExecuteAll._tag

/** Splits writes into batches by count, size, timeout and claim, keeping their order. */
const toBatches = (
  writes: ReadonlyArray<Write>,
  batchMax: number
): ReadonlyArray<ReadonlyArray<Write>> => {
  const batches: Array<Array<Write>> = []
  let bytes = 0
  for (const write of writes) {
    const last = batches.at(-1)
    bytes += write.command.length
    const fits =
      last !== undefined &&
      last.length < batchMax &&
      bytes <= batchMaxBytes &&
      isSimilarTimeout(last[0]!.timeoutMs, write.timeoutMs) &&
      isSameClaim(last[0]!.claim, write.claim)
    if (fits) last.push(write)
    else {
      batches.push([write])
      bytes = write.command.length
    }
  }
  return batches
}

const isSameClaim = (one: Claim | undefined, other: Claim | undefined): boolean =>
  one === other || JSON.stringify(one?.()) === JSON.stringify(other?.())

const isSimilarTimeout = (one: number, other: number): boolean =>
  Math.abs(one - other) <=
  Math.min(timeoutToleranceMs, timeoutToleranceRatio * Math.max(one, other))

const resultOfWrite = (
  exit: Exit.Exit<DetailedReply<BatchService>, Failure>,
  index: number,
  { idempotencyKey }: Write
): WriteExit => {
  if (Exit.isSuccess(exit)) {
    const { unknownOutcome: earlierUnknownOutcome, value: results } = exit.value
    const result = results[index]
    if (result?._tag === "Written") return Exit.succeed(result)
    return result === undefined
      ? failUnknownOutcome(idempotencyKey, "a node that returned too few results")
      : Exit.fail(
          withKey(resolveUnknownOutcome(service, earlierUnknownOutcome, result), idempotencyKey)
        )
  }
  const { cause } = exit
  if (Cause.hasInterruptsOnly(cause)) return failUnknownOutcome(idempotencyKey, "this client")
  return Exit.failCause(Cause.map(cause, (error) => withKey(error, idempotencyKey)))
}

/** `whatWasLost` completes the message "... was lost after the request was sent". */
const failUnknownOutcome = (idempotencyKey: string, whatWasLost: string) =>
  Exit.fail(new UnknownOutcome({ service, node: whatWasLost, idempotencyKey }))

/** The result of a write that was not sent because the client has closed. */
const clientClosedExit = Exit.fail(new CloudUnreachable({ service, tried: [] }))

/** Puts the idempotency key of one write into an error of its batch. */
const withKey = (error: Failure, idempotencyKey: string): Failure => {
  if (error._tag === "UnknownOutcome")
    return new UnknownOutcome({ ...Struct.pick(error, ["service", "node", "why"]), idempotencyKey })
  if (error._tag === "DeadlineExceeded")
    return new DeadlineExceeded({
      service: error.service,
      started: error.started,
      idempotencyKey
    })
  return error
}
