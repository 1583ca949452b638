/**
 * The caller's side of a call that takes or returns a stream.
 *
 * Until a node accepts the call, it is retried like any other call, and the input stream is not consumed.
 * After that the call is bound to that node. If it then breaks, `StreamBroken` reports its progress.
 */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { millisOf } from "../base/millisOf.ts"
import type { OpenStream, Reply } from "../wire/ClientConnection.ts"
import type { Decoder } from "../wire/Duplex.ts"
import * as Parts from "../codec/values/Parts.ts"
import * as Files from "../service/files.ts"
import { isTraced } from "../service/rpcFeatures.ts"
import type { BodyTooLarge } from "../request/RpcError.ts"
import { InvalidPayload } from "../request/InvalidPayload.ts"
import type * as Service from "../service/Service.ts"
import * as Tracing from "../wire/Tracing.ts"
import { StreamBroken } from "./CallError.ts"
import type { EncodedRequest } from "../wire/ServiceCodec.ts"

export interface StreamingCall {
  readonly service: string
  /** Default true. */
  readonly isTraced?: boolean
  /** Sends the request. Returns it in the encoding that the node accepted, with the matching codecs. */
  readonly open: (
    onOpen: (stream: OpenStream) => void
  ) => Effect.Effect<EncodedRequest, unknown, Scope.Scope>
  /** Undefined if the service takes no stream. */
  readonly input: Stream.Stream<unknown, unknown, unknown> | undefined
  /** The idle timeout: the longest time without an item in either direction. Default: 30 seconds. */
  readonly timeout: Duration.Input | undefined
}

/** The items of a service that returns a stream. */
export const items = (prepared: Effect.Effect<StreamingCall, unknown>) =>
  Stream.unwrap(
    Effect.flatMap(prepared, (call) => {
      const output = Stream.unwrap(Effect.map(openStream(call), ({ output }) => output))
      return call.isTraced === false
        ? Effect.succeed(output)
        : Tracing.withStreamSpan(output, call.service)
    })
  )

/** The result of a service that takes a stream and returns a single value. */
export const result = (prepared: Effect.Effect<StreamingCall, unknown>) =>
  Effect.flatMap(prepared, (call) =>
    openStream(call).pipe(
      // `output` has no items, but reading it applies the idle timeout and reports a failure of the input.
      Effect.flatMap(({ output, outcome }) => Effect.andThen(Stream.runDrain(output), outcome)),
      Effect.scoped,
      (effect) => (call.isTraced === false ? effect : Tracing.withCallSpan(effect, call.service))
    )
  )

const openStream = Effect.fnUntraced(function* ({
  input,
  open,
  timeout = "30 seconds"
}: StreamingCall) {
  const idleMs = millisOf(timeout)
  let stream: OpenStream | undefined
  yield* Effect.addFinalizer(() => Effect.sync(() => stream?.cancel()))
  const { codecs, target } = yield* open((opened) => (stream = opened))
  // `open` succeeds only after it has set `stream`. `duplex` carries the items in both directions.
  // `finalReply` ends the call, and is undefined if the connection was lost.
  const { cancel, duplex, finalReply, node } = stream!
  const failBroken = (reason: StreamBroken["reason"]) =>
    Effect.failSync(() => {
      const { acknowledged: taken, received } = duplex
      return new StreamBroken({ service: target.service, node, reason, received, taken })
    })
  const outcomeOf = (reply: Reply | undefined) => {
    if (reply === undefined) return failBroken("Lost")
    const { refusal } = reply.head
    if (refusal === undefined) return codecs.decode(reply)
    const isUnavailable = refusal._tag === "Draining" || refusal._tag === "NotReady"
    return isUnavailable ? failBroken("Draining") : Effect.fail(refusal)
  }
  const outcome = yield* Effect.cached(Effect.flatMap(Deferred.await(finalReply), outcomeOf))

  const writeInput =
    input === undefined
      ? Effect.void
      : Effect.andThen(
          duplex.write<unknown, unknown, unknown>(input, codecs.input!, identity),
          duplex.closeSend
        )
  // Sends the input until the final reply arrives. If the input fails first, the call is cancelled.
  yield* Effect.raceFirst(
    Deferred.await(finalReply),
    Effect.andThen(writeInput, Effect.never)
  ).pipe(
    Effect.matchCause({
      onSuccess: () => duplex.end(Effect.andThen(outcome, Cause.done())),
      onFailure: (cause) => {
        cancel()
        duplex.end(Effect.failCause(cause))
      }
    }),
    Effect.forkScoped
  )
  const endAsIdle = Effect.sync(() => duplex.end(failBroken("Idle")))
  if (idleMs < Infinity) yield* Effect.forkScoped(Effect.andThen(duplex.idle(idleMs), endAsIdle))
  return { output: duplex.read(codecs.output ?? noItems, /* chunkSize */ Infinity), outcome }
})

const noItems: Decoder<never> = { decode: () => Effect.succeed([]) }

/** The method of `Client` and `Peer` that calls a service of this stream kind. */
const methodFor = (streamKind: Parts.StreamKind | undefined) =>
  streamKind === undefined ? "call" : streamKind === "a stream in" ? "upload" : "stream"

/** Prepares a typed call of a client or a peer. `send` gets the payload without its stream. */
export const prepare = (
  method: "stream" | "upload",
  service: Service.Any,
  payload: unknown,
  timeout: StreamingCall["timeout"],
  send: (fields: unknown, onOpen: (stream: OpenStream) => void) => ReturnType<StreamingCall["open"]>
): Effect.Effect<StreamingCall, InvalidPayload | BodyTooLarge> =>
  Effect.map(split(method, service, payload), ({ fields, input }): StreamingCall => ({
    service: service._tag,
    isTraced: isTraced(service, "client"),
    input,
    timeout,
    open: (onOpen) => send(fields, onOpen)
  }))

/** Splits a payload into its stream and its other fields. Dies if `method` is wrong for this service. */
const split = Effect.fnUntraced(function* (
  method: "stream" | "upload",
  service: Service.Any,
  payload: unknown
) {
  const { file, inputField, streamKind, input: itemSchema } = Parts.of(service)
  if (method !== methodFor(streamKind))
    throw new TypeError(
      `${service._tag} has ${Parts.describeStreamKind(streamKind)}: use ${methodFor(streamKind)}(...) to call it`
    )
  if (itemSchema === undefined) return { fields: payload, input: undefined }
  if (file !== undefined) return yield* Files.split(service._tag, file, payload)
  if (inputField === undefined) {
    // The payload itself is the stream.
    if (Stream.isStream(payload)) return { fields: undefined, input: payload }
  } else {
    const { [inputField]: input, ...fields } = Object(payload)
    if (Stream.isStream(input)) return { fields, input }
  }
  const issue = `${inputField ?? "it"} has to be a Stream, such as Stream.fromIterable(items)`
  return yield* new InvalidPayload({ service: service._tag, issue })
})
