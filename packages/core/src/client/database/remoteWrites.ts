/** Implements a client's writes and transactions as calls of the database services. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { UserOperation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import type { Written } from "@distri/store/command/Result"
import { isConflict } from "@distri/store/command/retries"
import * as Validate from "@distri/store/command/validate"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { ExecuteAll, OpenSession } from "@distri/database/protocol/DocumentServices"
import { callAnyRelease } from "@distri/database/protocol/numberedServices"
import { ExecuteAllV2, ExecuteV2, Preview, Reserve } from "@distri/database/protocol/WriteServices"
import type { WriteOptions } from "@distri/database/protocol/Documents"
import { refuse } from "@distri/database/protocol/refusals"
import type { PreviewRequest } from "@distri/database/protocol/transactionRequests"
import * as Transactions from "@distri/database/caller/direct/transactions"
import { withIds } from "@distri/database/caller/withIds"
import * as WriteSession from "@distri/database/caller/writeSession"
import { millisOf } from "@distri/rpc/base/millisOf"
import { CurrentRequest, type Request } from "@distri/rpc/request/RequestContext"
import type { Address } from "@distri/rpc/transport/Address"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import { Claimant } from "@distri/rpc/calls/Interceptor"
import type { Call, CallDetailed } from "../protocol/ClientMembers.ts"
import { snapshotNodeGoneErrors } from "./remoteDocuments.ts"
import * as WriteBatcher from "./writeBatcher.ts"

type Failure = WriteError | CallError

export const make = Effect.fnUntraced(function* (call: Call, callDetailed: CallDetailed) {
  const execute = yield* makeExecute(call, callDetailed)

  const callPreview = (request: PreviewRequest, options: CallOptions) =>
    callAnyRelease(Preview, (service) => call(service, request, options))

  /**
   * Runs a preview (a dry run) on the leader. A node that lacks the transaction's snapshot reports a
   * conflict, and the preview is then repeated at `home`, the node that took the snapshot. If that node is
   * gone, the preview fails with the conflict.
   */
  const preview = (request: PreviewRequest, timeout: Duration.Input) =>
    Effect.catchTag(callPreview(request, { timeout }), "InvalidCommand", (error) =>
      request.snapshot === undefined || !isConflict(error)
        ? Effect.fail(error)
        : callPreview(request, {
            timeout,
            node: request.snapshot.home as Address
          }).pipe(Effect.catchTag(snapshotNodeGoneErrors, () => Effect.fail(error)))
    )

  return yield* Transactions.make<CallError>({
    execute,
    preview,
    // A reservation is only an advisory lock, so the transaction can run without it.
    reserve: (reservation) => Effect.ignore(call(Reserve, reservation))
  })
})

/**
 * Builds `Documents.execute`. A write without an idempotency key gets a sequence number in the client's write
 * session, so that the database can deduplicate retries. A ticket holds the session and that number.
 */
const makeExecute = Effect.fnUntraced(function* (call: Call, callDetailed: CallDetailed) {
  const random = yield* SecureRandom.SecureRandom
  const hasClaims = (yield* Claimant) !== undefined
  const session = WriteSession.make((timeout) => call(OpenSession, undefined, { timeout }))
  const { batcherFor, cappedTimeoutMs, nowMs, writeInSession } = yield* makeSender(callDetailed)
  const writeWithoutSession = (operation: UserOperation, options: CallOptions) =>
    callAnyRelease(ExecuteV2, (service) => call(service, { operation }, options))

  /**
   * Queues the write at once. Falls back to `slowPath` if the session cannot issue a ticket without waiting,
   * or has expired.
   */
  const fastPath = (operationWithIds: UserOperation, timeout: Duration.Input) =>
    Effect.withFiber<Written, Failure>((fiber) => {
      const refused = Validate.check(operationWithIds)
      if (refused !== undefined) return refuse(refused)
      const request = Context.get(fiber.context, CurrentRequest)
      return Effect.callback((resume) => {
        const ticket = session.take()
        if (ticket === undefined) return resume(slowPath(operationWithIds, { timeout }))
        const timeoutMs = cappedTimeoutMs(timeout, request)
        const deadlineMs = nowMs() + timeoutMs
        const onExit = (exit: WriteBatcher.WriteExit) => {
          const hadSessionExpired = session.release(ticket, exit)
          resume(
            hadSessionExpired
              ? slowPath(operationWithIds, { timeout: Math.max(0, deadlineMs - nowMs()) })
              : exit
          )
        }
        const key = WriteSession.keyOf(ticket)
        const command = encode(operationWithIds, ticket)
        const cancel = batcherFor(operationWithIds).enqueue(
          key,
          command,
          timeoutMs,
          onExit,
          fiber.context
        )
        return Effect.suspend(() => {
          session.release(ticket, Exit.interrupt())
          return cancel
        })
      })
    })

  /** Handles every case: waits for a session and a ticket, or uses the caller's idempotency key. */
  const slowPath = Effect.fnUntraced(function* (
    operation: UserOperation,
    { idempotencyKey, timeout = defaultTimeoutMs }: WriteOptions = {}
  ): Effect.fn.Return<Written, Failure> {
    const operationWithIds = yield* withIds(random, operation)
    const refused = Validate.check(operationWithIds)
    if (refused !== undefined) return yield* refuse(refused)
    // Calling `session` waits for a ticket. It passes none if the database has too many sessions, or too many
    // writes have followed one that is still pending.
    if (idempotencyKey === undefined)
      return yield* session(timeout, (ticket, remaining) =>
        ticket === undefined
          ? writeWithoutSession(operationWithIds, { timeout: remaining })
          : writeInSession(operationWithIds, ticket, remaining)
      )
    // A caller that retries after `UnknownOutcome` passes a key that encodes the first attempt's ticket.
    const ticket = WriteSession.ticketOf(idempotencyKey)
    return yield* ticket === undefined
      ? writeWithoutSession(operationWithIds, { timeout, idempotencyKey })
      : writeInSession(operationWithIds, ticket, timeout)
  })

  return (operation: UserOperation, options: WriteOptions = {}) => {
    const { idempotencyKey, timeout = defaultTimeoutMs } = options
    // Only `slowPath` waits for a claim.
    if (hasClaims || idempotencyKey !== undefined) return slowPath(operation, options)
    const addIds = withIds(random, operation)
    // If `withIds` has finished synchronously, skip the `flatMap`.
    return Exit.isExit(addIds) && Exit.isSuccess(addIds)
      ? fastPath(addIds.value as UserOperation, timeout)
      : Effect.flatMap(addIds, (operationWithIds) => fastPath(operationWithIds, timeout))
  }
})

/** Sends writes that have a ticket, in batches. */
const makeSender = Effect.fnUntraced(function* (callDetailed: CallDetailed) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const plain = yield* WriteBatcher.make(callDetailed, ExecuteAll)
  const returning = yield* WriteBatcher.make(callDetailed, ExecuteAllV2)
  const batcherFor = (operation: UserOperation) => (returnsData(operation) ? returning : plain)

  /** `timeout`, capped by the deadline of the request that the current fiber is handling. */
  const cappedTimeoutMs = (timeout: Duration.Input, { deadlineMs }: Request) =>
    Math.min(millisOf(timeout), deadlineMs === Infinity ? Infinity : deadlineMs - nowMs())

  // The idempotency key is derived from the ticket, so an `UnknownOutcome` gives the caller a key to retry
  // with.
  const writeInSession = (
    operation: UserOperation,
    ticket: WriteSession.Ticket,
    timeout: Duration.Input
  ): Effect.Effect<Written, Failure> =>
    Effect.flatMap(CurrentRequest, (request) =>
      batcherFor(operation)(
        WriteSession.keyOf(ticket),
        encode(operation, ticket),
        cappedTimeoutMs(timeout, request)
      )
    )
  return { batcherFor, cappedTimeoutMs, nowMs, writeInSession }
})

/** Whether the result may have documents or a cursor. */
const returnsData = (operation: UserOperation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.some(returnsData)
    : operation._tag === "UpdateDocuments" || "returning" in operation

/** The command as the log will hold it. */
const encode = (operation: UserOperation, { ack, seq, session }: WriteSession.Ticket) =>
  CommandCodec.encode({
    language: Language.of(operation),
    sender: { _tag: "Session", session, seq, ack },
    operation
  })

const defaultTimeoutMs = 10_000
