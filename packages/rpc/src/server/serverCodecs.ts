/**
 * The server's codecs: decode request bodies and encode replies. There is one `BodyCodec` for each encoding
 * that a caller can choose (`Target.mode`).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as Scope from "effect/Scope"
import { memoize } from "effect/Function"
import { type Decoder, type Encoder, unbatched } from "../wire/Duplex.ts"
import { type BodyEncoding, codecsByMode, type DecodeError } from "../wire/bodies.ts"
import { isSuccessExit } from "../codec/values/Parts.ts"
import type { Target } from "../wire/Wire.ts"
import { schemaMismatch } from "../codec/Compatibility.ts"
import { Lease } from "../codec/values/DecodeBudget.ts"
import * as Fingerprint from "../service/Fingerprint.ts"
import * as JsonResult from "../wire/JsonResult.ts"
import { plainJson } from "../codec/json/plainJson.ts"
import * as Parts from "../codec/values/Parts.ts"
import { mapChildren } from "../base/effectInternals.ts"
import {
  bytesDecoderOf,
  refusesUnknownFields,
  strictBytesDecoder,
  strictTolerant
} from "../service/unknownFields.ts"
import type { Request } from "../request/RequestContext.ts"
import { InvalidPayload } from "../request/InvalidPayload.ts"
import { Overloaded, type RpcError } from "../request/RpcError.ts"
import * as Service from "../service/Service.ts"
import * as JsonCodec from "../codec/json/JsonCodec.ts"
import { budgetIn } from "../codec/values/ServerBudget.ts"

export interface BodyCodec {
  /** Decodes the request's payload. Only the mode `bytes` uses `params`, which come from the head. */
  readonly decode: (
    body: Uint8Array,
    params: ReadonlyArray<string>
  ) => Effect.Effect<unknown, WrappedRpcError>
  /** `success` and `failure` encode the handler's result and its typed error. */
  readonly success: (value: unknown) => Effect.Effect<Uint8Array, unknown>
  readonly failure: (error: unknown) => Effect.Effect<Uint8Array, unknown>
  /** `input` and `output` handle the items of the service's streams, if it has any. */
  readonly input: Decoder<WrappedRpcError> | undefined
  readonly output: Encoder<unknown> | undefined
}

/** A handler's registration that has this as `onBody` sees each request before it is decoded. */
export type OnBody = (request: Request, target: Target, body: Uint8Array) => void

/** Wraps an `RpcError` to distinguish it from the handler's own typed errors. A handler fails with it to pass one on. */
export class WrappedRpcError {
  readonly error: RpcError
  constructor(error: RpcError) {
    this.error = error
  }
}

/** Error messages are truncated to this length, because a schema or a handler may quote the whole payload. */
export const reasonMaxLength = 2000

/** Codecs depend only on their service, so the nodes of one process share them, as in a simulation. */
export const bodyCodecsOf = memoize((service: Service.Any): ((target: Target) => BodyCodec) => {
  if (hasMisplacedStream(service))
    throw new TypeError(
      `${service._tag} has a stream in an unsupported position. A service takes one stream or file: as its payload, or as a required field of a Schema.Struct without checks. To return a stream, set stream: true`
    )
  // These two are built eagerly, so that a schema that cannot be serialized fails at startup.
  const codecs: Partial<Record<Target["mode"], BodyCodec>> = {
    typed: withinBudget(service, typedCodec(service)),
    bytes: withinBudget(service, bytesCodec(service))
  }
  const fingerprint = Fingerprint.of(service)
  let withJsonResult: BodyCodec | undefined
  return (target) => {
    const { mode } = target
    const codec = (codecs[mode] ??= withinBudget(
      service,
      schemaCodec(service, mode as BodyEncoding)
    ))
    return JsonResult.isAskedBy(target, fingerprint)
      ? (withJsonResult ??= { ...codec, success: JsonResult.encoderOf(service) })
      : codec
  }
})

/**
 * Counts the decoded payload towards the server's budget until the request ends. Services with the option
 * `always` are never shed, and their bodies are small.
 */
const withinBudget = (service: Service.Any, codec: BodyCodec): BodyCodec => {
  if (Service.optionsOf(service).always) return codec
  const { decode } = codec
  return {
    ...codec,
    decode: (body, params) => {
      const decoded = decode(body, params)
      if (isSuccessExit(decoded)) return decoded
      return Effect.flatMap(openLease, (lease) =>
        Effect.mapError(lease.provide(decoded), (error) => (lease.isOverloaded ? noMemory : error))
      )
    }
  }
}

/**
 * The decoder for the input stream of one request. A batch counts towards the server's budget only until the
 * handler asks for more. Otherwise, streams that wait for their senders could take all the room, while those
 * senders, such as a gateway, wait for room themselves.
 */
export const inputWithinBudget = <E>(
  service: Service.Any,
  input: Decoder<E>
): Effect.Effect<Decoder<E>> => {
  if (Service.optionsOf(service).always) return Effect.succeed(input)
  return Effect.map(openLease, (lease) => {
    // A stream has started and cannot be sent again, so it waits for room. Flow control holds back its sender.
    const decode: Decoder<E>["decode"] = (batch) =>
      Effect.catchIf(
        Effect.suspend(() => {
          lease.release()
          return lease.provide(input.decode(batch))
        }),
        () => lease.isOverloaded,
        () => Effect.delay(decode(batch), retryAfterMs)
      )
    return { decode, release: () => lease.release() }
  })
}

const retryAfterMs = 100
const noMemory = new WrappedRpcError(new Overloaded({ reason: "memory", retryAfterMs }))

/** A lease that ends with the scope of the request. */
const openLease = Effect.withFiber(({ context }) => {
  const lease = new Lease(budgetIn(context))
  const scope = Context.getOrUndefined(context, Scope.Scope)
  if (scope === undefined) return Effect.succeed(new Lease(budgetIn(Context.empty())))
  return Effect.as(
    Scope.addFinalizer(
      scope,
      Effect.sync(() => lease.release())
    ),
    lease
  )
})

/** Whether a stream schema remains after `Parts.of` has taken out the supported ones. */
const hasMisplacedStream = (service: Service.Any): boolean => {
  const { error, input, output, payload, success } = Parts.of(service)
  // All stream schemas share this function, so it identifies them.
  const streamParser = Service.input(Schema.Never).ast.run
  let found = false
  const visit = (part: SchemaAST.AST): SchemaAST.AST => {
    found ||= part._tag === "Declaration" && part.run === streamParser
    return mapChildren(part, visit)
  }
  for (const schema of new Set([payload, input, success, output, error]))
    if (schema !== undefined) visit(schema.ast)
  return found
}

const invalidPayload = ({ _tag: service }: Service.Any, issue: string) =>
  new WrappedRpcError(new InvalidPayload({ service, issue: issue.slice(0, reasonMaxLength) }))

const schemaCodec = (service: Service.Any, mode: BodyEncoding): BodyCodec => {
  const { failure, input, output, payload, success } = {
    ...codecsByMode[mode](service),
    ...(mode === "tolerant" && refusesUnknownFields(service) && strictCodecs(service))
  }
  /** `started`: whether the handler is already running when these bytes are decoded. */
  const withRpcErrors =
    <A>(decode: (bytes: Uint8Array) => Effect.Effect<A, DecodeError>, started: boolean) =>
    (bytes: Uint8Array) => {
      const decoded = decode(bytes)
      if (isSuccessExit(decoded)) return decoded
      return Effect.mapError(decoded, (error) => {
        if (error._tag !== "ValueMismatch") return invalidPayload(service, error.message)
        const { path, readerType: node, writerType: caller } = error
        return new WrappedRpcError(schemaMismatch(service._tag, { path, caller, node }, started))
      })
    }
  return {
    decode: withRpcErrors(payload.decode, false),
    success: success.encode,
    failure: failure.encode,
    input: input && { decode: withRpcErrors(input.decode, true) },
    output
  }
}

const strictCodecs = (service: Service.Any) => {
  const { input, payload } = Parts.of(service)
  return {
    payload: strictTolerant(payload, "payload"),
    input: input && unbatched(strictTolerant(input, "input"))
  }
}

/** Effect's error names no service. */
const typedCodec = (service: Service.Any) =>
  Result.getOrThrowWith(
    Result.try(() => schemaCodec(service, "typed")),
    (cause) =>
      String(cause).includes("not uniquely identifiable")
        ? new TypeError(
            `${service._tag} has a union whose members a call cannot tell apart; give each struct a tag, as Schema.TaggedStruct does`,
            { cause }
          )
        : cause
  )

/**
 * The codec for raw bytes (`Client.sendData`). Typed errors are JSON. For a stream, the service's `bytes`
 * option converts each item. With an input stream, `params[0]` holds the other payload fields as JSON.
 */
const bytesCodec = (service: Service.Any): BodyCodec => {
  const { error, input, output, payload, success } = Parts.of(service)
  const errorToJson = plainJson(error)
  const codecOf = ({ decode, encode }: JsonCodec.AnyBytesCodec) => ({
    decode: (body: Uint8Array, params: ReadonlyArray<string> = []) =>
      Effect.mapErrorEager(decode(body, params), (issue) => invalidPayload(service, issue)),
    encode: (value: unknown) => Effect.mapError(encode(value), (issue) => new Error(issue))
  })
  const serviceCodec = codecOf({
    ...Service.optionsOf(service).bytes,
    decode: bytesDecoderOf(service)
  })
  const hasStream = input !== undefined || output !== undefined
  // In a direction with a stream, `serviceCodec` converts the items. This codec then converts what is left:
  // the payload's other fields, or the `Void` result.
  const remainderCodec = hasStream
    ? codecOf({
        ...JsonCodec.fromSchemas(payload, success),
        ...(input && refusesUnknownFields(service) && { decode: strictBytesDecoder(payload) })
      })
    : serviceCodec
  return {
    decode: input
      ? (_, [fields = "{}"]) => remainderCodec.decode(utf8(fields))
      : serviceCodec.decode,
    success: output ? remainderCodec.encode : serviceCodec.encode,
    failure: (value) => Effect.map(errorToJson(value), utf8),
    input: input && unbatched(serviceCodec),
    output: output && unbatched(serviceCodec)
  }
}

const utf8 = (text: string) => new TextEncoder().encode(text)
