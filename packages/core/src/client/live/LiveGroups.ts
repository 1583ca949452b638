/**
 * Follows live queries as JSON text, in groups that advance together. A `Client` has one group, and a gateway
 * one for each page. The groups share a few streams, which are open while they carry a subscription.
 */
import * as Clock from "effect/Clock"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import {
  payloadMaxLength,
  payloadTooLong,
  streamSubscriptionsMax
} from "@distri/functions/protocol/LiveService"
import { schemaMismatch } from "@distri/rpc/codec/Compatibility"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import type { NotAuthorized } from "@distri/rpc/request/RpcError"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { WireError } from "@distri/rpc/wire/wireError"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { ServiceError } from "@distri/rpc/calls/CallError"
import { callerOf } from "@distri/rpc/calls/caller"
import * as Wire from "./liveStream.ts"
import { makeOutageLog } from "../protocol/outages.ts"
import { type Answer, LiveGroup } from "../pure/LiveGroup.ts"

export type { Answer }
export type Message = Wire.Message

/** `A` is what its owner knows a subscription by. */
export interface Group<A> {
  /** Returns the function that unsubscribes. */
  readonly subscribe: (message: Message, owner: A) => () => void
  /**
   * Calls `onSynced` once all results contain every write that is acknowledged now (FN15). Returns the
   * function that cancels this.
   */
  readonly sync: (onSynced: () => void) => () => void
}

/** Gets all answers of a group that have changed up to `version`. It must not throw. */
export type OnChange<A> = (
  changed: ReadonlyArray<{ readonly owner: A; readonly answer: Answer }>,
  version: number
) => void

export type OpenGroup = <A>(onChange: OnChange<A>) => Group<A>

/** Returns the function that hears of each group when it gets its first subscription. */
export type Spreader = (
  pool: Pool
) => Effect.Effect<(group: Wire.Group) => void, never, Scope.Scope>

export interface Options {
  /** Connects to further nodes, for a stream that knows of none to move to. Default: asks all for stats. */
  readonly discover?: Effect.Effect<unknown>
  /** For many groups: spreads the streams over the nodes. */
  readonly spread?: boolean
  /** With `spread`: moves groups among the streams (`LiveSpreading.ts`). */
  readonly spreader?: Spreader
  /** A stream with this many subscriptions gets no further group. The rest is for its groups to grow. */
  readonly filledAt?: number
  /** A group that wants to grow beyond this moves to another stream. */
  readonly fullAt?: number
}

export const make = Effect.fnUntraced(function* (
  client: Wire.Options["client"] & { readonly collectStats?: Effect.Effect<unknown> },
  {
    discover = client.collectStats ?? Effect.void,
    filledAt = 2000,
    fullAt = streamSubscriptionsMax,
    spread = false,
    spreader
  }: Options = {}
) {
  // The streams run in this context, so they have no subscriber's deadline, user or span.
  const fork = yield* FiberSet.makeRuntime()
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const streams = new Map<Wire.LiveStream, Fiber.Fiber<never>>()
  const streamsAt = (address: string) =>
    Array.from(streams.keys()).filter((stream) => stream.address === address).length
  const options: Wire.Options = {
    client,
    discover,
    logIfLong: makeOutageLog("live results"),
    nowMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6,
    random: () => random.nextDoubleUnsafe(),
    streamsAt: spread ? streamsAt : undefined
  }
  const pool: Pool = {
    options,
    streams,
    filledAt,
    fullAt,
    make: (address) => new Wire.LiveStream(options, address),
    attach: (group, given) => {
      const hasRoom = ({ size }: Wire.LiveStream) => size + group.results.entries.size <= filledAt
      const stream = given ?? Array.from(streams.keys()).find(hasRoom) ?? pool.make()
      group.stream = stream
      stream.attach(group)
      if (!streams.has(stream)) streams.set(stream, fork(stream.run))
    },
    detach: (group) => {
      const stream = group.stream!
      group.stream = undefined
      stream.detach(group)
      if (stream.size > 0) return
      streams.get(stream)!.interruptUnsafe()
      streams.delete(stream)
    }
  }
  const onNew = spreader && (yield* spreader(pool))
  const open: OpenGroup = (onChange) => openGroup(pool, onChange, onNew)
  return open
})

/** The streams. One is open while it has a group. */
export interface Pool {
  readonly options: Wire.Options
  readonly streams: ReadonlyMap<Wire.LiveStream, unknown>
  readonly filledAt: number
  readonly fullAt: number
  readonly make: (address?: string) => Wire.LiveStream
  /** By default to the first stream that has room. */
  readonly attach: (group: Wire.Group, stream?: Wire.LiveStream) => void
  readonly detach: (group: Wire.Group) => void
}

const openGroup = <A>(
  pool: Pool,
  onChange: OnChange<A>,
  onNew: ((group: Wire.Group) => void) | undefined
): Group<A> => {
  const results = new LiveGroup<Wire.Subscription>()
  const release = () => {
    const released = results.release()
    if (released.changed.length > 0) onChange(released.changed as never, released.version)
    for (const onSynced of released.synced) onSynced()
  }
  const group: Wire.Group = { results, release, stream: undefined, id: 0 }
  const unsubscribe = (subscription: Wire.Subscription) => {
    if (!results.delete(subscription)) return
    group.stream!.unsubscribe(subscription)
    if (results.entries.size === 0) pool.detach(group)
    release()
  }
  return {
    subscribe: (message, owner) => {
      const size = group.stream?.size ?? 0
      if (size >= pool.fullAt && size > results.entries.size) pool.detach(group)
      if (results.entries.size === 0) onNew?.(group)
      const startMs = pool.options.nowMs()
      const subscription = results.add((serial) => ({
        serial,
        answer: undefined,
        group,
        message,
        owner,
        startMs,
        id: 0,
        refusals: 0
      }))
      if (group.stream === undefined) pool.attach(group)
      else group.stream.subscribe(subscription)
      return () => unsubscribe(subscription)
    },
    sync: (onSynced) => {
      const token = results.sync(onSynced)
      if (group.stream === undefined) release()
      else group.stream.sync(group)
      return () => results.cancelSync(token)
    }
  }
}

/** Encodes a subscription. `context` has its user, headers and span, as for a call. */
export const messageOf = (
  query: Service.Any,
  payload: unknown,
  context: Context.Context<never>
): Message | InvalidPayload | NotAuthorized => {
  const { _tag: service, payloadSchema } = query
  const text = Result.filterOrFail(
    jsonText(payloadSchema).encode(payload),
    ({ length }) => length <= payloadMaxLength,
    () => payloadTooLong
  )
  if (Result.isFailure(text)) return new InvalidPayload({ service, issue: text.failure })
  const caller = callerOf(context, service, Service.optionsOf(query).user)
  if (caller instanceof Error) return caller
  const traceparent = Tracing.toTraceparent(Tracing.spanOf(context))
  return { query: service, payload: text.success, ...caller, traceparent }
}

/** Returns the query's result, or its typed error or a `CallError`. */
export const decode = (query: Service.Any, answer: Answer): Result.Result<unknown, unknown> => {
  if (answer.kind === "broken") return Result.fail(answer.error)
  const { error, success } = Parts.of(query)
  const { decode: fromText } = jsonText(
    { success, failure: error, refused: WireError }[answer.kind]
  )
  // A schema's own transformation may throw.
  const tried = Result.try({ try: () => fromText(answer.json), catch: String })
  const decoded = Result.flatMap(tried, (result) => result)
  if (Result.isSuccess(decoded))
    return answer.kind === "success" ? decoded : Result.fail(decoded.success)
  // As the error of a group's middleware, which the query's class does not declare.
  const undeclared = answer.kind === "failure" ? jsonText(Schema.Json).decode(answer.json) : decoded
  if (Result.isSuccess(undeclared))
    return Result.fail(
      new ServiceError({ service: query._tag, error: undeclared.success as Schema.Json })
    )
  const difference = { path: "result", caller: decoded.failure, node: "another value" }
  return Result.fail(schemaMismatch(query._tag, difference, /* started */ true))
}

/**
 * The values that `subscribe` emits, up to its first error. A slow reader skips to the latest value, and
 * gets that one before the error.
 */
export const latest = <A, E, R>(
  subscribe: (emit: (result: Result.Result<A, E>) => void) => Effect.Effect<unknown, never, R>
): Stream.Stream<A, E, Exclude<R, Scope.Scope>> =>
  Stream.unwrap(
    Effect.suspend(() => {
      const hasNews = Latch.makeUnsafe(false)
      let unread: [A] | undefined
      let end: Effect.Effect<never, E> | undefined
      const emit = (result: Result.Result<A, E>) => {
        if (end !== undefined) return
        if (Result.isSuccess(result)) unread = [result.success]
        else end = Effect.fail(result.failure)
        hasNews.openUnsafe()
      }
      const pull = Effect.flatMap(hasNews.await, () => {
        const values = unread
        unread = undefined
        if (end === undefined) hasNews.closeUnsafe()
        return values === undefined ? end! : Effect.succeed(values)
      })
      return Effect.as(
        subscribe(emit),
        Stream.fromPull(Effect.succeed(pull)) as Stream.Stream<A, E>
      )
    })
  )
