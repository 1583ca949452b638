/** Calls services by name, with the caller's own bytes. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { StatsService } from "../../cloud/PublicServices.ts"
import { Watch } from "../../database/WatchService.ts"
import type { Request } from "../../rpc/ClientConnection.ts"
import { InvalidPayload } from "../../rpc/codec/JsonCodec.ts"
import { type Flow, flowOf } from "../../rpc/codec/Parts.ts"
import type { Codecs, Form } from "../../rpc/codec/ServiceCodec.ts"
import { singly } from "../../rpc/Duplex.ts"
import { ServiceError } from "../CallError.ts"
import type { CallOptions, Client } from "../Client.ts"
import { type DecodeReply, type RunCall, resolveUnknownOutcome } from "./call.ts"
import * as Streaming from "./streaming.ts"

type Calls = Pick<Client["Service"], "sendData" | "sendDataWithParams" | "streamData">
type Params = ReadonlyArray<string>
type Given = [data: unknown, service: string, params: Params, options?: CallOptions | undefined]

export const make = (runCall: RunCall): Calls => {
  const send = <A>(
    [body, service, params, options]: Given,
    decodeReply: DecodeReply<A, unknown>,
    flow?: Flow,
    opened?: Request["opened"]
  ) =>
    Effect.withFiber(({ context }) => {
      if (typeof service !== "string" || !Array.isArray(params))
        throw new TypeError(
          `after the data comes the name of the service, and then its parameters, if any: sendDataWithParams(data, "AddDocument", ["notes"])`
        )
      if (!isBytes(body)) return Effect.fail(noBytes(service, body))
      const { codecs, target: plain } = knownOf(service)
      const target: Form["target"] =
        params.length === 0 && flow === undefined
          ? plain
          : { service, mode: "bytes", params, ...(flow && { fingerprint: flow }) }
      // These are no load. Of other services their name does not say it.
      const isLoad = !flow && service !== Watch._tag && service !== StatsService._tag
      return runCall(
        context,
        { form: { target, body, codecs }, isLoad, opened },
        options,
        decodeReply
      )
    })
  const streamed = (gives: boolean, [data, service, params, options]: Given) => {
    const input = Stream.isStream(data) ? data : undefined
    const first: Given = [input ? new Uint8Array() : data, service, params, options]
    const flow = flowOf(input !== undefined, gives)
    return Effect.succeed<Streaming.Streamed>({
      input,
      timeout: options?.timeout,
      open: (opened) => send(first, (_, form) => Effect.succeed(form), flow, opened)
    })
  }
  const sendDataWithParams = (...given: Given) =>
    Stream.isStream(given[0]) ? Streaming.result(streamed(false, given)) : send(given, resultOf)
  return {
    sendDataWithParams,
    sendData: (data: unknown, service: string, options?: CallOptions) =>
      sendDataWithParams(data, service, [], options),
    streamData: (data, service, options) =>
      Streaming.items(streamed(true, [data, service, options?.params ?? [], options]))
  } as Calls
}

const resultOf: DecodeReply<unknown, unknown> = (reply, { codecs, target }, unknownOutcome) => {
  if (unknownOutcome === undefined || reply.head.outcome === "success") return codecs.decode(reply)
  const error = parseJson(reply.body)
  const outcome = resolveUnknownOutcome(target.service, unknownOutcome, error)
  return outcome === error ? codecs.decode(reply) : Effect.fail(outcome)
}

const known = new Map<string, Omit<Form, "body">>()
const knownMax = 1000

/** What the calls of a service without parameters have in common. */
const knownOf = (service: string) => {
  if (!known.has(service)) {
    if (known.size >= knownMax) known.clear()
    known.set(service, {
      target: { service, mode: "bytes", params: [] },
      codecs: codecsOf(service)
    })
  }
  return known.get(service)!
}

const codecsOf = (service: string): Codecs => {
  const items = singly({
    encode: (item) => (isBytes(item) ? Effect.succeed(item) : Effect.fail(noBytes(service, item))),
    decode: Effect.succeed
  })
  return {
    decode: ({ body, head }) =>
      head.outcome === "success"
        ? Effect.succeed(body)
        : Effect.fail(new ServiceError({ service, error: parseJson(body) })),
    input: items,
    output: items
  }
}

/** Also of another realm, as in tests that run in a `vm`. */
const isBytes = (data: unknown): data is Uint8Array =>
  data instanceof Uint8Array || Object.prototype.toString.call(data) === "[object Uint8Array]"

/** Without types anything may come. Sent as it is, a text would arrive as so many zeros. */
const noBytes = (service: string, data: unknown) => {
  const cure =
    Symbol.asyncIterator in Object(data)
      ? "for a service that takes a stream, wrap it: Stream.fromAsyncIterable(data, (error) => error)"
      : typeof data === "string"
        ? "encode the text: new TextEncoder().encode(text)"
        : data instanceof ArrayBuffer
          ? "wrap the buffer: new Uint8Array(buffer)"
          : ArrayBuffer.isView(data)
            ? "take its bytes: new Uint8Array(data.buffer, data.byteOffset, data.byteLength)"
            : "encode the value, for example as JSON: new TextEncoder().encode(JSON.stringify(value))"
  return new InvalidPayload({ service, issue: `the data has to be a Uint8Array; ${cure}` })
}

const parseJson = (body: Uint8Array): Schema.Json =>
  Result.getOrElse(
    Schema.decodeUnknownResult(Schema.fromJsonString(Schema.Json))(new TextDecoder().decode(body)),
    () => null
  )
