/** The handler that stands for a threaded one on the main thread: encodes the call, and decodes the replies. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { PeerIdentity } from "../rpc/Access.ts"
import { codecsByMode } from "../rpc/codec/bodies.ts"
import { jsonText } from "../rpc/codec/jsonText.ts"
import { WrappedRpcError } from "../rpc/internal/serverCodecs.ts"
import { CurrentRequest, redirect, type Request, shownToCaller } from "../rpc/RequestContext.ts"
import { DeadlineExceeded } from "../rpc/RpcError.ts"
import * as Service from "../rpc/Service.ts"
import { spanOf, toTraceparent } from "../rpc/Tracing.ts"
import { isPlainData, restoreError } from "./cloning.ts"
import type { Call, Reply } from "./messages.ts"
import type { Thread } from "./Thread.ts"
import { runTimeoutHeader } from "./ThreadStats.ts"

/** `layerContext` tells the services of the program from those that a middleware has provided. */
export const makeForwardingHandler = (
  service: Service.Any,
  borrow: Effect.Effect<Thread, never, Scope.Scope>,
  layerContext: Context.Context<never>
) => {
  const { failure, output, payload: payloadCodec, success } = codecsByMode.compact(service)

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

  const send = Effect.fnUntraced(function* (thread: Thread, payload: unknown, served: Service.Any) {
    const bytes = yield* Effect.orDie(payloadCodec.encode(payload))
    const context = yield* Effect.context<never>()
    const provided = served.middlewares.size === 0 ? [] : providedIn(context, layerContext)
    const reply = thread.call(callOf(service, bytes, provided, context), context)
    const duration = runTimeoutMsOf(Context.get(context, CurrentRequest))
    return yield* duration === Infinity
      ? reply
      : Effect.timeoutOrElse(reply, { duration, orElse: timeOut })
  })

  return (payload: unknown, { rpc }: { readonly rpc: Service.Any }) => {
    if (output === undefined)
      return Effect.flatMap(borrow, (thread) => send(thread, payload, rpc)).pipe(
        Effect.scoped,
        Effect.flatMap(resultOf)
      )
    const itemsFrom = (thread: Thread) =>
      Stream.paginate(
        send(thread, payload, rpc),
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
  bytes: Uint8Array,
  provided: Call["provided"],
  context: Context.Context<never>
): Call => {
  const { admitted: _, ...request } = Context.get(context, CurrentRequest)
  const nowMs = Number(Context.get(context, Clock.Clock).monotonicTimeNanosUnsafe()) / 1e6
  const { user: userKey } = Service.optionsOf(service)
  const user: unknown = userKey && Context.getOrUndefined(context, userKey)
  return {
    _tag: "Call",
    service: service._tag,
    bytes,
    request,
    identity: Context.get(context, PeerIdentity),
    timeLeftMs: Math.min(request.deadlineMs - nowMs, runTimeoutMsOf(request)),
    user:
      user === undefined ? undefined : Result.getOrThrow(jsonText(userKey!.schema).encode(user)),
    provided,
    logLevel: Context.get(context, References.MinimumLogLevel),
    traceparent: toTraceparent(spanOf(context))
  }
}
