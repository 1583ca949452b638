/** `Documents` for clients: each operation is a call of a database service on some node. */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Validate from "@distri/store/command/validate"
import { language, type UserOperation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { pageMax } from "@distri/store/command/Limits"
import { FilterError, Refusal } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import { parse as parseFilter } from "@distri/store/filter/Filter"
import { CursorExpired, type ReadError, type WriteError } from "../../database/DatabaseError.ts"
import type { Documents, ReadOptions, WriteOptions } from "../../database/Documents.ts"
import { withIds } from "../../database/internal/writes.ts"
import * as WriteSession from "../../database/internal/writeSession.ts"
import { millisOf } from "../../millisOf.ts"
import {
  CountDocuments,
  DescribeCollection,
  Execute,
  ExplainQuery,
  OpenSession,
  ReadCollection
} from "../../database/DatabaseServices.ts"
import { Find } from "../../database/QueryServices.ts"
import { CurrentRequest, type Request } from "../../rpc/RequestContext.ts"
import type * as Service from "../../rpc/Service.ts"
import * as Address from "../../transport/Address.ts"
import type { CallError } from "../CallError.ts"
import type { CallOptions } from "../Client.ts"
import { traceOf } from "./clientTelemetry.ts"
import * as ReadBatcher from "./readBatcher.ts"
import * as WriteBatcher from "./writeBatcher.ts"

/** `Client.call`. */
export type Call = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<Service.Success<S>, Service.Error<S> | CallError>

/** If an earlier attempt of the call may have run, `unknownOutcome` is the error of that attempt. */
export interface DetailedReply<S extends Service.Any> {
  readonly value: Service.Success<S>
  readonly unknownOutcome: CallError | undefined
}

/** Like `Call`, but also reports whether an earlier attempt may have run. */
export type CallDetailed = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<DetailedReply<S>, Service.Error<S> | CallError>

export const make = Effect.fnUntraced(function* (call: Call, callDetailed: CallDetailed) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const documents: Omit<Documents<CallError>, "watch"> = {
    execute: yield* makeExecute(call, callDetailed, nowMs),
    read: (query, { consistency, cursor, limit, maxLag, mode, skip = 0, timeout } = {}) => {
      const page = {
        ...ReadBatcher.encodeConsistency({ consistency, maxLag }),
        ...omitUndefined({ cursor, limit: limit && Math.min(limit, pageMax), mode })
      }
      const defined = { ...omitUndefined(query), collection: query.collection }
      // Nodes of every release offer `ReadCollection`, so it serves what it can.
      const readAt = (options: CallOptions) =>
        skip === 0
          ? call(ReadCollection, { query: defined, ...page }, options)
          : call(Find, { ...defined, ...page, skip }, options)
      const read = readAt(callOptions(timeout)).pipe(
        Effect.catchTag("CursorElsewhere", ({ home }) =>
          readAtHome(home, readAt, callOptions(timeout))
        )
      )
      return withValidFilter(query.filter, read)
    },
    get: ReadBatcher.make(call, nowMs),
    count: (collection, filter, { timeout, ...readOptions } = {}) =>
      withValidFilter(
        filter,
        call(
          CountDocuments,
          {
            collection,
            ...ReadBatcher.encodeConsistency(readOptions),
            ...omitUndefined({ filter })
          },
          callOptions(timeout)
        )
      ),
    describe: (collection, { timeout } = {}) =>
      call(DescribeCollection, { collection }, callOptions(timeout)).pipe(
        Effect.catchTag("ServiceNotFound", () => Effect.undefined)
      ),
    explain: (query, { timeout, ...readOptions } = {}) =>
      withValidFilter(
        query.filter,
        call(
          ExplainQuery,
          { query, ...ReadBatcher.encodeConsistency(readOptions) },
          callOptions(timeout)
        )
      )
  }
  return documents
})

/**
 * Builds `Documents.execute`. A write without an idempotency key gets a sequence number in the client's write
 * session, so that the database can deduplicate retries. A ticket holds the session and that number.
 */
const makeExecute = Effect.fnUntraced(function* (
  call: Call,
  callDetailed: CallDetailed,
  nowMs: () => number
) {
  const random = yield* SecureRandom.SecureRandom
  const write: WriteBatcher.WriteBatcher = yield* WriteBatcher.make(callDetailed)
  const session = WriteSession.make((timeout) => call(OpenSession, undefined, { timeout }))

  /** `timeout`, capped by the deadline of the request that the current fiber is handling. */
  const leftMs = (timeout: Duration.Input, { deadlineMs }: Request) =>
    Math.min(millisOf(timeout), deadlineMs - nowMs())

  // The idempotency key is derived from the ticket, so an `UnknownOutcome` gives the caller a key to retry
  // with.
  const writeInSession = (
    operation: UserOperation,
    ticket: WriteSession.Ticket,
    timeout: Duration.Input
  ) =>
    Effect.flatMap(CurrentRequest, (request) =>
      write(WriteSession.keyOf(ticket), encode(operation, ticket), leftMs(timeout, request))
    )

  /** The fast path: if the session has a ticket available, queues the write without waiting. */
  const fastPath = (prepared: UserOperation, timeout: Duration.Input) =>
    Effect.withFiber<Written, WriteError | CallError>((fiber) => {
      const refused = Validate.check(prepared)
      if (refused !== undefined) return Effect.fail(toRefusal(refused))
      const request = Context.get(fiber.context, CurrentRequest)
      return Effect.callback((resume) => {
        const ticket = session.take()
        if (ticket === undefined) return resume(slowPath(prepared, { timeout }))
        const ms = leftMs(timeout, request)
        const untilMs = nowMs() + ms
        const onExit = (exit: WriteBatcher.WriteExit) =>
          resume(
            session.release(ticket, exit)
              ? slowPath(prepared, { timeout: Math.max(0, untilMs - nowMs()) })
              : exit
          )
        const key = WriteSession.keyOf(ticket)
        const command = encode(prepared, ticket)
        const cancel = write.begin(key, command, ms, onExit, traceOf(fiber.context))
        return Effect.suspend(() => {
          session.release(ticket, Exit.interrupt())
          return cancel
        })
      })
    })

  const slowPath = Effect.fnUntraced(function* (
    operation: UserOperation,
    { idempotencyKey, timeout = "10 seconds" }: WriteOptions = {}
  ): Effect.fn.Return<Written, WriteError | CallError> {
    const prepared = yield* withIds(random, operation)
    const refused = Validate.check(prepared)
    if (refused !== undefined) return yield* Effect.fail(toRefusal(refused))
    if (idempotencyKey === undefined)
      return yield* session(timeout, (ticket, left) =>
        ticket === undefined
          ? call(Execute, { operation: prepared }, { timeout: left })
          : writeInSession(prepared, ticket, left)
      )
    const ticket = WriteSession.ticketOf(idempotencyKey)
    return yield* ticket === undefined
      ? call(Execute, { operation: prepared }, { timeout, idempotencyKey })
      : writeInSession(prepared, ticket, timeout)
  })

  return (operation: UserOperation, options: WriteOptions = {}) => {
    const { idempotencyKey, timeout = defaultTimeout } = options
    if (idempotencyKey !== undefined) return slowPath(operation, options)
    const prepared = withIds(random, operation)
    return Exit.isExit(prepared) && Exit.isSuccess(prepared)
      ? fastPath(prepared.value as UserOperation, timeout)
      : Effect.flatMap(prepared, (operation) => fastPath(operation, timeout))
  }
})

/** The command as the log will hold it. */
const encode = (operation: UserOperation, { ack, seq, session }: WriteSession.Ticket) =>
  CommandCodec.encode({ language, sender: { _tag: "Session", session, seq, ack }, operation })

/** A `Duration`, so that the fast path does not parse a string for every write. */
const defaultTimeout = Duration.seconds(10)

/**
 * Rejects an invalid filter before it is sent: encoding might drop the invalid part, such as an `undefined`.
 */
export const withValidFilter = <A, E>(
  filter: unknown,
  read: Effect.Effect<A, E>
): Effect.Effect<A, E | FilterError> => {
  const parsed = filter === undefined ? undefined : parseFilter(filter)
  return parsed === undefined || parsed._tag === "Filter"
    ? read
    : Effect.fail(new FilterError(parsed))
}

const toRefusal = Schema.decodeSync(Refusal)

/**
 * Reads from `home`, the only node that holds the version that a cursor of `mode: "snapshot"` reads. If that
 * node is gone, the cursor expires.
 */
const readAtHome = <A>(
  home: string,
  read: (options: CallOptions) => Effect.Effect<A, ReadError | CallError>,
  options: CallOptions
): Effect.Effect<A, ReadError | CallError> => {
  const address = Address.parse(home)
  return address._tag === "Failure"
    ? Effect.fail(new CursorExpired())
    : read({ ...options, node: address.success }).pipe(
        // Perhaps only the connection was lost, and a read can be repeated safely.
        Effect.retry({ times: 1, while: ({ _tag }) => _tag === "UnknownOutcome" }),
        Effect.catchTag(homeGoneErrors, () => Effect.fail(new CursorExpired()))
      )
}

/** The node does not run, is stopping, has restarted, or was lost during the read. */
const homeGoneErrors = ["CloudUnreachable", "Draining", "NotReady", "UnknownOutcome"] as const

export const callOptions = (timeout: ReadOptions["timeout"] = "10 seconds"): CallOptions => ({
  timeout
})

type DefinedFields<T> = { readonly [K in keyof T]?: Exclude<T[K], undefined> }

/** The fields that have a value: on the wire, absent and `undefined` differ. */
export const omitUndefined = <T extends object>(fields: T): DefinedFields<T> =>
  Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined)
  ) as DefinedFields<T>
