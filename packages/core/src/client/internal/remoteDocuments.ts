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
import { CurrentRequest, type Request } from "../../rpc/RequestContext.ts"
import type * as Service from "../../rpc/Service.ts"
import * as Address from "../../transport/Address.ts"
import type { CallError } from "../CallError.ts"
import type { CallOptions } from "../Client.ts"
import * as ReadBatcher from "./readBatcher.ts"
import { freshness } from "./readBatcher.ts"
import * as WriteBatcher from "./writeBatcher.ts"

/** `Client.call`. */
export type Call = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<Service.Success<S>, Service.Error<S> | CallError>

/** `unknownOutcome`: why an earlier attempt of the call may have run, if one may. */
export interface Answered<S extends Service.Any> {
  readonly value: Service.Success<S>
  readonly unknownOutcome: CallError | undefined
}

/** As `Call`. */
export type CallDetailed = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<Answered<S>, Service.Error<S> | CallError>

export const make = Effect.fnUntraced(function* (call: Call, ask: CallDetailed) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const documents: Omit<Documents<CallError>, "watch"> = {
    execute: yield* writer(call, ask, nowMs),
    read: (query, { consistency, cursor, limit, maxLag, mode, timeout } = {}) => {
      const payload = {
        query,
        ...freshness({ consistency, maxLag }),
        ...given({ cursor, limit: limit && Math.min(limit, pageMax), mode })
      } as Service.Payload<typeof ReadCollection>
      const readAt = (options: CallOptions) => call(ReadCollection, payload, options)
      const read = readAt(waiting(timeout)).pipe(
        Effect.catchTag("CursorElsewhere", ({ home }) => atHome(home, readAt, waiting(timeout)))
      )
      return checked(query.filter, read)
    },
    get: ReadBatcher.make(call, nowMs),
    count: (collection, filter, { timeout, ...fresh } = {}) =>
      checked(
        filter,
        call(
          CountDocuments,
          { collection, ...freshness(fresh), ...given({ filter }) },
          waiting(timeout)
        )
      ),
    describe: (collection, { timeout } = {}) =>
      call(DescribeCollection, { collection }, waiting(timeout)).pipe(
        Effect.catchTag("ServiceNotFound", () => Effect.undefined)
      ),
    explain: (query, { timeout, ...fresh } = {}) =>
      checked(query.filter, call(ExplainQuery, { query, ...freshness(fresh) }, waiting(timeout)))
  }
  return documents
})

/** Numbers its writes in a session, unless the caller names them. */
const writer = Effect.fnUntraced(function* (call: Call, ask: CallDetailed, nowMs: () => number) {
  const random = yield* SecureRandom.SecureRandom
  const write = yield* WriteBatcher.make(ask)
  const session = WriteSession.make((timeout) => call(OpenSession, undefined, { timeout }))

  /** `timeout`, or what is left to the request that the fiber works for, if that is less. */
  const leftMs = (timeout: Duration.Input, { deadlineMs }: Request) =>
    Math.min(millisOf(timeout), deadlineMs - nowMs())

  // The ticket's name is the key, so an error in doubt says how to ask again.
  const numbered = (
    operation: UserOperation,
    ticket: WriteSession.Ticket,
    timeout: Duration.Input
  ) =>
    Effect.flatMap(CurrentRequest, (request) =>
      write(WriteSession.keyOf(ticket), encoded(operation, ticket), leftMs(timeout, request))
    )

  /** With an open session, sends the write at once, and waits for its answer only. */
  const quick = (named: UserOperation, timeout: Duration.Input) =>
    Effect.withFiber<Written, WriteError | CallError>((fiber) => {
      const refused = Validate.check(named)
      if (refused !== undefined) return Effect.fail(toRefusal(refused))
      const request = Context.get(fiber.context, CurrentRequest)
      return Effect.callback((resume) => {
        const ticket = session.take()
        if (ticket === undefined) return resume(slow(named, { timeout }))
        const ms = leftMs(timeout, request)
        const untilMs = nowMs() + ms
        const ended = (exit: WriteBatcher.Answer) =>
          resume(
            session.ended(ticket, exit)
              ? slow(named, { timeout: Math.max(0, untilMs - nowMs()) })
              : exit
          )
        const abandon = write.begin(WriteSession.keyOf(ticket), encoded(named, ticket), ms, ended)
        return Effect.suspend(() => {
          session.ended(ticket, Exit.interrupt())
          return abandon
        })
      })
    })

  const slow = Effect.fnUntraced(function* (
    operation: UserOperation,
    { idempotencyKey, timeout = "10 seconds" }: WriteOptions = {}
  ): Effect.fn.Return<Written, WriteError | CallError> {
    const named = yield* withIds(random, operation)
    const refused = Validate.check(named)
    if (refused !== undefined) return yield* Effect.fail(toRefusal(refused))
    if (idempotencyKey === undefined)
      return yield* session(timeout, (ticket, left) =>
        ticket === undefined
          ? call(Execute, { operation: named }, { timeout: left })
          : numbered(named, ticket, left)
      )
    const ticket = WriteSession.ticketOf(idempotencyKey)
    return yield* ticket === undefined
      ? call(Execute, { operation: named }, { timeout, idempotencyKey })
      : numbered(named, ticket, timeout)
  })

  return (operation: UserOperation, options: WriteOptions = {}) => {
    const { idempotencyKey, timeout = defaultTimeout } = options
    if (idempotencyKey !== undefined) return slow(operation, options)
    const named = withIds(random, operation)
    return Exit.isExit(named) && Exit.isSuccess(named)
      ? quick(named.value as UserOperation, timeout)
      : Effect.flatMap(named, (operation) => quick(operation, timeout))
  }
})

/** The command as the log will hold it. */
const encoded = (operation: UserOperation, { ack, seq, session }: WriteSession.Ticket) =>
  CommandCodec.encode({ language, sender: { _tag: "Session", session, seq, ack }, operation })

/** Made once, as every write uses it. */
const defaultTimeout = Duration.seconds(10)

/** Refuses an invalid filter before it is sent: JSON might drop the part that is wrong. */
const checked = <A, E>(
  filter: unknown,
  ask: Effect.Effect<A, E>
): Effect.Effect<A, E | FilterError> => {
  const parsed = filter === undefined ? undefined : parseFilter(filter)
  return parsed === undefined || parsed._tag === "Filter"
    ? ask
    : Effect.fail(new FilterError(parsed))
}

const toRefusal = Schema.decodeSync(Refusal)

/** Asks the one node that keeps the snapshot. If it cannot answer, the snapshot is gone. */
const atHome = <A>(
  home: string,
  ask: (options: CallOptions) => Effect.Effect<A, ReadError | CallError>,
  options: CallOptions
): Effect.Effect<A, ReadError | CallError> => {
  const address = Address.parse(home)
  return address._tag === "Failure"
    ? Effect.fail(new CursorExpired())
    : ask({ ...options, node: address.success }).pipe(
        // Perhaps only the connection was lost, and a read can be repeated safely.
        Effect.retry({ times: 1, while: ({ _tag }) => _tag === "UnknownOutcome" }),
        Effect.catchTag(homeIsGone, () => Effect.fail(new CursorExpired()))
      )
}

/** The node does not run, is stopping, has restarted, or was lost during the read. */
const homeIsGone = ["CloudUnreachable", "Draining", "NotReady", "UnknownOutcome"] as const

const waiting = (timeout: ReadOptions["timeout"] = "10 seconds"): CallOptions => ({ timeout })

type Given<T> = { readonly [K in keyof T]?: Exclude<T[K], undefined> }

/** The fields that have a value: on the wire, absent and `undefined` differ. */
const given = <T extends object>(fields: T): Given<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Given<T>
