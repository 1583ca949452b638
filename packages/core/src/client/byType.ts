/**
 * Implements the typed calls of `Client` (`call`, `stream`, `upload`), encoded with the service's schemas.
 *
 * `runCall` (see `call.ts`) selects a node and retries. `callDetailed` is `call` for the database client: its
 * result also says whether an earlier attempt may have run.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Request } from "@distri/rpc/wire/ClientConnection"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import * as ServiceCodec from "@distri/rpc/wire/ServiceCodec"
import { refuseInCaller } from "@distri/rpc/service/rpcFeatures"
import type * as Service from "@distri/rpc/service/Service"
import { type DecodeReply, resolveUnknownOutcome, type RunCall } from "@distri/rpc/calls/call"
import { callerOf } from "@distri/rpc/calls/caller"
import * as Streaming from "@distri/rpc/calls/streaming"
import { type CallOptions, checkCallOptions } from "@distri/rpc/calls/CallOptions"
import type { CallDetailed, ClientMembers } from "./protocol/ClientMembers.ts"

type Calls = Pick<ClientMembers, "call" | "stream" | "upload"> & {
  readonly callDetailed: CallDetailed
}
type CallArguments = [
  service: Service.Any,
  payload: unknown,
  options?: (CallOptions & ServiceCodec.WithCodec) | undefined
]

/** `runAsNode` runs the calls of services that are for nodes only. `layerContext` is that of the client's layer. */
export const make = (
  runCall: RunCall,
  runAsNode = runCall,
  layerContext = Context.empty()
): Calls => {
  const send = <A>(
    context: Context.Context<never>,
    [service, payload, options]: CallArguments,
    decodeReply: DecodeReply<A, unknown>,
    onOpen?: Request["onOpen"]
  ) => {
    checkCallOptions(options)
    const codec = options?.[ServiceCodec.option] ?? ServiceCodec.of(service)
    refuseInCaller(service, context, layerContext)
    const { countsTowardLimits, repeat } = codec
    const caller = codec.carriesClaims ? callerOf(context, service._tag, codec.user) : undefined
    if (caller instanceof Error) return Effect.fail(caller)
    const run = (request: ServiceCodec.EncodedRequest) =>
      (codec.isForNodes ? runAsNode : runCall)(
        context,
        { request, service, codec, payload, countsTowardLimits, repeat, onOpen, caller },
        options,
        decodeReply
      )
    const encoded = codec.encode(payload)
    return isSuccessExit(encoded) ? run(encoded.value) : Effect.flatMap(encoded, run)
  }
  const makeStreamingCall = (
    method: "stream" | "upload",
    [service, payload, options]: CallArguments
  ) =>
    Streaming.prepare(method, service, payload, options?.timeout, (fields, onOpen) =>
      Effect.withFiber(({ context }) =>
        // Returns the accepted request instead of a decoded reply: its codecs decode the stream.
        send(context, [service, fields, options], (_, request) => Effect.succeed(request), onOpen)
      )
    )
  const upload = (...args: CallArguments) => Streaming.result(makeStreamingCall("upload", args))
  return {
    call: (...args: CallArguments) =>
      Effect.withFiber(({ context }) => {
        const hasStream = ServiceCodec.of(args[0]).streamKind !== undefined
        // If the service returns a stream, `upload` dies with a message that points to `stream`.
        return hasStream ? upload(...args) : send(context, args, decodeResult)
      }),
    callDetailed: (...args: CallArguments) =>
      Effect.withFiber(({ context }) => send(context, args, decodeDetailed)),
    stream: (...args: CallArguments) => Streaming.items(makeStreamingCall("stream", args)),
    upload
  } as Calls
}

/** If an earlier attempt may have run, its error (`unknownOutcome`) can replace the error of this reply. */
const decodeResult: DecodeReply<unknown, unknown> = (reply, { codecs, target }, unknownOutcome) => {
  const decoded = codecs.decode(reply)
  return unknownOutcome === undefined
    ? decoded
    : Effect.mapError(decoded, (error) =>
        resolveUnknownOutcome(target.service, unknownOutcome, error)
      )
}

const decodeDetailed: DecodeReply<unknown, unknown> = (reply, request, unknownOutcome) =>
  Effect.map(decodeResult(reply, request, unknownOutcome), (value) => ({ value, unknownOutcome }))
