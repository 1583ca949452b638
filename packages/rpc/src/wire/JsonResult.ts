/**
 * Lets a caller that only passes a result on as JSON, as a gateway does, get that JSON from the node. This saves
 * two of three conversions.
 *
 * The request is that of the `compact` mode, with a suffix on its fingerprint. So a node refuses it before its
 * handler runs, if it has other schemas or does not know the suffix. The caller then makes ordinary calls on that
 * connection. The suffix is part of the wire format.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type * as Schema from "effect/Schema"
import * as SchemaJITCompiler from "effect/schema/SchemaJITCompiler"
import * as SchemaAST from "effect/SchemaAST"
import type { ClientConnection } from "./ClientConnection.ts"
import * as Service from "../service/Service.ts"
import type { Target } from "./Wire.ts"
import { plainWriter } from "../codec/json/compiledJson.ts"
import * as Fingerprint from "../service/Fingerprint.ts"
import { lossCheckOf, noLossCheck } from "../codec/json/jsonLoss.ts"
import * as Parts from "../codec/values/Parts.ts"
import { isPlain } from "../codec/values/plainCopier.ts"
import { plainJson, shortLengthMax } from "../codec/json/plainJson.ts"
import * as ServiceCodec from "./ServiceCodec.ts"
import * as ValueLimits from "../codec/values/ValueLimits.ts"

/** A result as JSON in UTF-8. */
export class JsonResult {
  readonly bytes: Uint8Array
  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }
}

const suffix = "+json"

/** Whether a request asks for JSON, from a service with this fingerprint. */
export const isAskedBy = (target: Target, fingerprint: string): boolean =>
  target.mode === "compact" &&
  target.fingerprint?.length === fingerprint.length + suffix.length &&
  target.fingerprint.startsWith(fingerprint) &&
  target.fingerprint.endsWith(suffix)

const utf8 = new TextEncoder()
/** Node.js cuts a small result from a shared buffer. One of its own costs as much as its JSON. */
const toBytes: (text: string) => Uint8Array =
  Object(globalThis).Buffer?.from ?? ((text) => utf8.encode(text))

/** For each schema: the results of mutations, with the text that `plainWriter` has made for their outcomes. */
export const outcomeTextsOf = memoize<Schema.Top, WeakMap<object, string>>(() => new WeakMap())

/** The node's side: encodes a result. */
export const encoderOf = (
  service: Service.Any
): ((value: unknown) => Effect.Effect<Uint8Array, unknown>) => {
  const { success } = Parts.of(service)
  const encode = plainJson(success, ({ ast }) => SchemaJITCompiler.enable(SchemaAST.flip(ast)))
  const write = plainWriter(success)
  // A middleware may have changed the result.
  const hasOutcome =
    Service.optionsOf(service).kind === "mutation" && service.middlewares.size === 0
  const known = hasOutcome ? outcomeTextsOf(service.successSchema) : undefined
  return ValueLimits.checkingInput<Uint8Array, unknown>(
    success.ast,
    (value) => {
      const text = known?.get(value as object) ?? write(value, shortLengthMax)
      return Effect.mapEager(text === undefined ? encode(value) : Effect.succeed(text), toBytes)
    },
    (excess) => excess
  )
}

/**
 * The caller's side: options with which a call succeeds with a `JsonResult` where it can, and otherwise with the
 * result itself.
 */
export const callOptionsOf = (service: Service.Any): ServiceCodec.WithCodec => {
  const { streamKind, success } = Parts.of(service)
  // Only the binary encodings turn an untyped part, which may hold a date, into JSON.
  const isTyped = lossCheckOf(success) === noLossCheck
  return isTyped && streamKind === undefined ? { [ServiceCodec.option]: codecOf(service) } : {}
}

/** Whether decoding a result and encoding it again would give the node's JSON anyway. */
export const isVerbatim = (service: Service.Any): boolean => isPlain(Parts.of(service).success.ast)

const codecOf = (service: Service.Any): ServiceCodec.ServiceCodec => {
  const ordinary = ServiceCodec.of(service)
  const fingerprint = Fingerprint.of(service) + suffix
  const target: Target = { service: service._tag, mode: "compact", fingerprint }
  const refusing = new WeakSet<ClientConnection>()
  const accepts = (connection: ClientConnection) =>
    ordinary.acceptsCompact(connection) && !refusing.has(connection)
  const askForJson = ({ body, codecs }: ServiceCodec.EncodedRequest) => {
    const decode: typeof codecs.decode = (reply) =>
      reply.head.outcome === "success"
        ? Effect.succeed(new JsonResult(reply.body))
        : codecs.decode(reply)
    return { target, body, codecs: { decode } }
  }
  return {
    ...ordinary,
    acceptsCompact: accepts,
    encode: (payload, connection) =>
      connection === undefined || accepts(connection)
        ? Effect.mapEager(ordinary.encode(payload), askForJson)
        : ordinary.encode(payload, connection),
    renegotiate: (connection, request, reply) => {
      if (request.target !== target) return ordinary.renegotiate(connection, request, reply)
      const { refusal } = reply.head
      if (refusal?._tag !== "VersionMismatch" || refusal.ours !== fingerprint) return false
      refusing.add(connection)
      return true
    }
  }
}
