/** How the bodies of a request become the values of its handler, and back, for each `Target.mode`. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { type Decoder, type Encoder, singly } from "../Duplex.ts"
import { bodiesOf, isDone, type TypedMode, type Unreadable } from "../codec/bodies.ts"
import type { Target } from "../Wire.ts"
import { schemaMismatch } from "../codec/Compatibility.ts"
import * as Parts from "../codec/Parts.ts"
import type { RpcError } from "../RpcError.ts"
import * as Service from "../Service.ts"
import * as JsonCodec from "../codec/JsonCodec.ts"

export interface Form {
  readonly decode: (
    body: Uint8Array,
    params: ReadonlyArray<string>
  ) => Effect.Effect<unknown, Refused>
  readonly success: (value: unknown) => Effect.Effect<Uint8Array, unknown>
  readonly failure: (error: unknown) => Effect.Effect<Uint8Array, unknown>
  readonly input: Decoder<Refused> | undefined
  readonly output: Encoder<unknown> | undefined
}

/** Ends a request with a refusal. The handler's own errors are never of this class. */
export class Refused {
  readonly refusal: RpcError
  constructor(refusal: RpcError) {
    this.refusal = refusal
  }
}

/** The message of a schema may repeat the whole payload, and so may a handler. */
export const reasonMaxLength = 2000

export const formsOf = (service: Service.Any): ((mode: Target["mode"]) => Form) => {
  if (hasStrayStream(service))
    throw new TypeError(
      `${service._tag} has a stream where none can travel. A service takes one stream: as its payload, or as a required field of a Schema.Struct without checks. It gives one with stream: true`
    )
  // At once, so that a schema that cannot travel shows when the node starts.
  const forms: Partial<Record<Target["mode"], Form>> = {
    typed: typedForm(service, "typed"),
    bytes: bytesForm(service)
  }
  return (mode) => (forms[mode] ??= typedForm(service, mode as TypedMode))
}

const hasStrayStream = (service: Service.Any): boolean => {
  const { error, input = error, output = error, payload, success } = Parts.of(service)
  const { run } = Service.input(Schema.Never).ast
  let found = false
  const visit = (part: SchemaAST.AST): SchemaAST.AST => {
    found ||= part._tag === "Declaration" && part.run === run
    return Parts.mapParts(part, visit)
  }
  for (const { ast } of new Set([payload, input, success, output, error])) visit(ast)
  return found
}

const invalid = ({ _tag: service }: Service.Any, issue: string) =>
  new Refused(new JsonCodec.InvalidPayload({ service, issue: issue.slice(0, reasonMaxLength) }))

const typedForm = (service: Service.Any, mode: TypedMode): Form => {
  const { failure, input, output, payload, success } = bodiesOf[mode](service)
  const refusing =
    <A>(decode: (bytes: Uint8Array) => Effect.Effect<A, Unreadable>, started: boolean) =>
    (bytes: Uint8Array) => {
      const decoded = decode(bytes)
      if (isDone(decoded)) return decoded
      return Effect.mapError(decoded, (error) => {
        if (error._tag !== "ValueMismatch") return invalid(service, error.message)
        const { path, read: node, written: caller } = error
        return new Refused(schemaMismatch(service._tag, { path, caller, node }, started))
      })
    }
  return {
    decode: refusing(payload.decode, false),
    success: success.encode,
    failure: failure.encode,
    input: input && { decode: refusing(input.decode, true) },
    output
  }
}

/**
 * The caller's own bytes. Typed errors are JSON. Of a stream, `bytes` turns each item, and the other fields
 * of the payload are the first parameter, as JSON.
 */
const bytesForm = (service: Service.Any): Form => {
  const { error, input, output, payload, success } = Parts.of(service)
  const toJson = Schema.encodeUnknownEffect(
    Schema.fromJsonString(Schema.toCodecJson(error)) as unknown as Schema.Codec<unknown, string>
  )
  const codecOf = ({ decode, encode }: JsonCodec.ServiceBytes) => ({
    decode: (body: Uint8Array, params: ReadonlyArray<string> = []) =>
      Effect.mapError(decode(body, params), (issue) => invalid(service, issue)),
    encode: (value: unknown) => Effect.mapError(encode(value), (issue) => new Error(issue))
  })
  const own = codecOf(Service.optionsOf(service).bytes)
  const rest = (input ?? output) ? codecOf(JsonCodec.fromSchemas(payload, success)) : own
  return {
    decode: input ? (_, [fields = "{}"]) => rest.decode(utf8(fields)) : own.decode,
    success: output ? rest.encode : own.encode,
    failure: (error) => Effect.map(toJson(error), utf8),
    input: input && singly(own),
    output: output && singly(own)
  }
}

const utf8 = (text: string) => new TextEncoder().encode(text)
