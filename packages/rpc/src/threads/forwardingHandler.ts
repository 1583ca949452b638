/** The handler that stands for a threaded one on the main thread: passes the call on, and decodes the replies. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as References from "effect/References"
import type * as Rpc from "effect/rpc/Rpc"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { monotonicMsOf } from "../base/monotonicMs.ts"
import { PeerIdentity } from "../request/Access.ts"
import { codecsByMode } from "../wire/bodies.ts"
import { WrappedRpcError } from "../server/serverCodecs.ts"
import { CurrentRequest, redirect, type Request, shownToCaller } from "../request/RequestContext.ts"
import { DeadlineExceeded } from "../request/RpcError.ts"
import type * as Service from "../service/Service.ts"
import { spanOf, toTraceparent } from "../wire/Tracing.ts"
import { bodyOf, userTextOf } from "./callInput.ts"
import { isPlainData, restoreError } from "./cloning.ts"
import type { Body, Call, Reply } from "./messages.ts"
import type { Thread } from "./Thread.ts"
import { runTimeoutHeader } from "./ThreadStats.ts"

interface HandlerOptions {
  readonly rpc: Service.Any
  readonly client: Rpc.ServerClient
}

export interface Lender {
  readonly borrow: Effect.Effect<Thread, never, Scope.Scope>
  /** Like `borrow`, but without the cost of a scope. */
  readonly use: <A, E>(call: (thread: Thread) => Effect.Effect<A, E>) => Effect.Effect<A, E>
}

/** `layerContext` tells the services of the program from those that a middleware has provided. */
export const makeForwardingHandler = (
  service: Service.Any,
  { borrow, use }: Lender,
  layerContext: Context.Context<never>
) => {
  const { failure, output, success } = codecsByMode.compact(service)

  const resultOf = (reply: Reply): Effect.Effect<unknown, unknown> => {
    switch (reply._tag) {
      case "Succeeded":
        return Effect.orDie(success.decode(reply.bytes))
      case "Failed":
        return Effect.flatMap(Effect.orDie(failure.decode(reply.bytes)), Effect.fail)
      case "Died":
        return Effect.die(withReason(restoreError(reply.error), reply.reason))
      case "Redirected":
        return redirect(reply.reason, reply)
      default:
        return Effect.interrupt
    }
  }

  const timeOut = () =>
    Effect.fail(new WrappedRpcError(new DeadlineExceeded({ service: service._tag, started: true })))

  const send = Effect.fnUntraced(function* (
    thread: Thread,
    payload: unknown,
    options: HandlerOptions
  ) {
    const { client, rpc: served } = options
    // The request in the fiber's context may be a middleware's copy.
    const request = Context.get(client.annotations, CurrentRequest)
    const body = yield* bodyOf(service, served, request, payload)
    const context = yield* Effect.context<never>()
    const provided = served.middlewares.size === 0 ? [] : providedIn(context, layerContext)
    const reply = thread.call(callOf(served, body, provided, context), context)
    const duration = runTimeoutMsOf(Context.get(context, CurrentRequest))
    return yield* duration === Infinity
      ? reply
      : Effect.timeoutOrElse(reply, { duration, orElse: timeOut })
  })

  return (payload: unknown, options: HandlerOptions) => {
    if (output === undefined)
      return Effect.flatMap(
        use((thread) => send(thread, payload, options)),
        resultOf
      )
    const itemsFrom = (thread: Thread) =>
      Stream.paginate(
        send(thread, payload, options),
        Effect.fnUntraced(function* (nextReply) {
          const reply = yield* nextReply
          if (reply._tag !== "Items") return yield* Effect.as(resultOf(reply), endOfStream)
          return [
            yield* Effect.orDie(output.decode(reply.bytes)),
            Option.some(thread.continue)
          ] as const
        })
      )
    return Stream.unwrap(Effect.map(borrow, itemsFrom))
  }
}

const endOfStream = [[], Option.none()] as const

const withReason = (error: Error, reason: string | undefined) =>
  reason === undefined ? error : Object.defineProperty(error, shownToCaller, { value: reason })

const runTimeoutMsOf = ({ headers }: Request) => {
  const ms = Number(headers?.[runTimeoutHeader])
  return ms >= 0 ? ms : Infinity
}

const providedIn = (context: Context.Context<never>, layerContext: Context.Context<never>) =>
  Array.from(context.mapUnsafe).filter(
    ([key, value]) =>
      !/^(effect|@distri)\//.test(key) &&
      layerContext.mapUnsafe.get(key) !== value &&
      isPlainData(value)
  )

const callOf = (
  service: Service.Any,
  { bytes, mode, params, snapshot }: Body,
  provided: Call["provided"],
  context: Context.Context<never>
): Call => {
  const request = { ...Context.get(context, CurrentRequest), admitted: undefined }
  const nowMs = monotonicMsOf(Context.get(context, Clock.Clock))
  return {
    _tag: "Call",
    service: service._tag,
    bytes,
    mode,
    params,
    snapshot,
    request,
    identity: Context.get(context, PeerIdentity),
    timeLeftMs: Math.min(request.deadlineMs - nowMs, runTimeoutMsOf(request)),
    user: userTextOf(service, request, context),
    provided,
    logLevel: Context.get(context, References.MinimumLogLevel),
    traceparent: toTraceparent(spanOf(context))
  }
}
