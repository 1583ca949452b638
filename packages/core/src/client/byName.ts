/**
 * Implements the untyped calls of `Client` (`sendData` and its variants): a service name and raw bytes.
 *
 * `call.ts` runs each call.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { databaseKindOf } from "@distri/rpc/calls/serviceNames"
import type { Request } from "@distri/rpc/wire/ClientConnection"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { type StreamKind, streamKindOf } from "@distri/rpc/codec/values/Parts"
import type { Codecs, EncodedRequest } from "@distri/rpc/wire/ServiceCodec"
import { unbatched } from "@distri/rpc/wire/Duplex"
import { ServiceError } from "@distri/rpc/calls/CallError"
import { type DecodeReply, resolveUnknownOutcome, type RunCall } from "@distri/rpc/calls/call"
import { callerByName } from "@distri/rpc/calls/caller"
import * as Streaming from "@distri/rpc/calls/streaming"
import { checkSendOptions, type SendOptions } from "@distri/rpc/calls/CallOptions"
import type { ClientMembers } from "./protocol/ClientMembers.ts"

type Calls = Pick<ClientMembers, "sendData" | "sendDataWithParams" | "streamData">
type Params = ReadonlyArray<string>
type CallArguments = [
  data: unknown,
  service: string,
  params: Params,
  options?: SendOptions | undefined
]

/**
 * The built-in services that, like streams, do not count towards a node's per-connection limits. An untyped
 * call has no service definition, so the client assumes that all other services count.
 */
const isExemptFromLimits = (service: string) =>
  service === StatsService._tag || databaseKindOf(service) === "poll"

export const make = (runCall: RunCall): Calls => {
  const send = <A>(
    [data, service, params, options]: CallArguments,
    decodeReply: DecodeReply<A, unknown>,
    streamKind?: StreamKind,
    onOpen?: Request["onOpen"]
  ) =>
    Effect.withFiber(({ context }) => {
      if (typeof service !== "string" || !Array.isArray(params))
        throw new TypeError(
          `pass the data, then the name of the service, then its parameters, if any: sendDataWithParams(data, "AddDocument", ["notes"])`
        )
      checkSendOptions(options)
      if (!isBytes(data)) return Effect.fail(notBytesError(service, data))
      const { codecs, target: defaultTarget } = targetAndCodecsOf(service)
      // An untyped call has no schema to fingerprint, so `fingerprint` carries its stream kind instead.
      const target: EncodedRequest["target"] =
        params.length === 0 && streamKind === undefined
          ? defaultTarget
          : { service, mode: "bytes", params, ...(streamKind && { fingerprint: streamKind }) }
      const countsTowardLimits = !streamKind && !isExemptFromLimits(service)
      const caller = callerByName(context, service, options?.user)
      if (caller instanceof Error) return Effect.fail(caller)
      return runCall(
        context,
        { request: { target, body: data, codecs }, countsTowardLimits, onOpen, caller },
        options,
        decodeReply
      )
    })
  const makeStreamingCall = (
    returnsStream: boolean,
    [data, service, params, options]: CallArguments
  ) => {
    const input = Stream.isStream(data) ? data : undefined
    // If the data is a stream, the request that opens the call has an empty body.
    const openingArgs: CallArguments = [input ? new Uint8Array() : data, service, params, options]
    const streamKind = streamKindOf(input !== undefined, returnsStream)
    return Effect.succeed<Streaming.StreamingCall>({
      service,
      input,
      timeout: options?.timeout,
      // `Streaming` needs the request, for its codecs, instead of the decoded reply.
      open: (onOpen) =>
        send(openingArgs, (_, request) => Effect.succeed(request), streamKind, onOpen)
    })
  }
  const sendDataWithParams = (...args: CallArguments) =>
    Stream.isStream(args[0])
      ? Streaming.result(makeStreamingCall(false, args))
      : send(args, decodeResult)
  return {
    sendDataWithParams,
    sendData: (data: unknown, service: string, options?: SendOptions) =>
      sendDataWithParams(data, service, [], options),
    streamData: (data, service, given) => {
      const { params, ...options } = given ?? {}
      return Streaming.items(makeStreamingCall(true, [data, service, params ?? [], options]))
    }
  } as Calls
}

/**
 * `unknownOutcome` is the error of an earlier attempt that may have run. It replaces an error in the reply
 * that applies only to the latest attempt, such as "no leader" for a write.
 */
const decodeResult: DecodeReply<unknown, unknown> = (reply, { codecs, target }, unknownOutcome) => {
  if (unknownOutcome === undefined || reply.head.outcome === "success") return codecs.decode(reply)
  const error = parseJsonOrNull(reply.body)
  const errorToReport = resolveUnknownOutcome(target.service, unknownOutcome, error)
  return errorToReport === error ? codecs.decode(reply) : Effect.fail(errorToReport)
}

const targetCache = new Map<string, Omit<EncodedRequest, "body">>()
const targetCacheMax = 1000

/** The target is for calls of `service` without parameters or streams. The codecs fit every call. */
const targetAndCodecsOf = (service: string) => {
  if (!targetCache.has(service)) {
    if (targetCache.size >= targetCacheMax) targetCache.clear()
    targetCache.set(service, {
      target: { service, mode: "bytes", params: [] },
      codecs: codecsOf(service)
    })
  }
  return targetCache.get(service)!
}

const codecsOf = (service: string): Codecs => {
  const itemCodec = unbatched({
    encode: (item) =>
      isBytes(item) ? Effect.succeed(item) : Effect.fail(notBytesError(service, item)),
    decode: Effect.succeed
  })
  return {
    decode: ({ body, head }) =>
      head.outcome === "success"
        ? Effect.succeed(body)
        : Effect.fail(new ServiceError({ service, error: parseJsonOrNull(body) })),
    input: itemCodec,
    output: itemCodec
  }
}

/** Also accepts a `Uint8Array` from another realm, as in tests that run in a `vm`. */
const isBytes = (data: unknown): data is Uint8Array =>
  data instanceof Uint8Array || Object.prototype.toString.call(data) === "[object Uint8Array]"

/**
 * JavaScript callers can pass any value. Without this error, a string would be sent as one NUL byte per
 * character.
 */
const notBytesError = (service: string, data: unknown) => {
  const advice =
    Symbol.asyncIterator in Object(data)
      ? "for a service that takes a stream, wrap it: Stream.fromAsyncIterable(data, (error) => error)"
      : typeof data === "string"
        ? "encode the text: new TextEncoder().encode(text)"
        : data instanceof ArrayBuffer
          ? "wrap the buffer: new Uint8Array(buffer)"
          : ArrayBuffer.isView(data)
            ? "take its bytes: new Uint8Array(data.buffer, data.byteOffset, data.byteLength)"
            : "encode the value, for example as JSON: new TextEncoder().encode(JSON.stringify(value))"
  return new InvalidPayload({ service, issue: `the data has to be a Uint8Array; ${advice}` })
}

const parseJsonOrNull = (body: Uint8Array): Schema.Json =>
  Result.getOrElse(
    Schema.decodeUnknownResult(Schema.fromJsonString(Schema.Json))(new TextDecoder().decode(body)),
    () => null
  )
