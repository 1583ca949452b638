/**
 * Refuses a payload with a field that its service does not declare (SC5). A node that dropped `dryRun: true` would do
 * what its caller has ruled out. Only the receiver of a call loads this file.
 *
 * A field is unknown if decoding drops it, so unions and records follow the schema's own rules.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import { isObject } from "@distri/store/value/Compare"
import { defaultBytesCodec, optionsOf } from "./serviceOptions.ts"
import type * as Service from "./Service.ts"
import * as JsonCodec from "../codec/json/JsonCodec.ts"
import * as Parts from "../codec/values/Parts.ts"
import { tolerant } from "../codec/json/TolerantCodec.ts"
import { ValueMismatch } from "../codec/values/ValueMismatch.ts"

/** The names of Distri's own services, other than the database's. A field that needs a refusal gets a new service. */
const ownName =
  /^distri\/|^(Stats|JoinLog|LeaveLog|AppendEntry|LogBarrier|ReadEntries|ReadSnapshot)$/

export const refusesUnknownFields = (service: Service.Any): boolean => {
  const { access, kind, unknownFields } = optionsOf(service)
  const isOwn = access === "database" || ownName.test(service._tag)
  return kind !== "query" && !isOwn && unknownFields !== "ignore"
}

type Path = Array<string | number>

/** The first field of `given` that `kept` lacks. `undefined` counts as absent. */
export const findDropped = (given: unknown, kept: unknown): Path | undefined => {
  if (given === kept || typeof given !== "object") return undefined
  const isList = Array.isArray(given)
  if (!isList && !isObject(given)) return undefined
  const [from, to] = [given as Record<string | number, unknown>, Object(kept)]
  for (const key of isList ? given.keys() : Object.keys(from)) {
    if (from[key] === undefined) continue
    const path = isList || Object.hasOwn(to, key) ? findDropped(from[key], to[key]) : []
    if (path !== undefined) return [key, ...path]
  }
  return undefined
}

const encodedDecoderOf = memoize((codec: Schema.Top) =>
  Schema.decodeUnknownOption(Schema.toEncoded(codec) as Schema.Codec<unknown>)
)

/** `codec` has decoded `given` to `decoded`. */
const findUnknown = (codec: Schema.Top, given: unknown, decoded: unknown): Path | undefined => {
  const { ast } = codec
  // A struct without fields passes its input through.
  if (ast._tag === "Objects" && ast.propertySignatures.length + ast.indexSignatures.length === 0)
    return findDropped(given, {})
  if (findDropped(given, decoded) === undefined) return undefined
  // A transformation may have renamed the field, or moved it into a `Map`.
  const kept = encodedDecoderOf(codec)(given)
  return kept._tag === "Some" ? findDropped(given, kept.value) : undefined
}

const formatPath = (path: Path) =>
  path.map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("")

/** The tolerant codec, for the receiver of a service that refuses unknown fields. */
export const strictTolerant = (schema: Schema.Top, part: string) =>
  tolerant(schema, part, (codec, given, decoded) => {
    const path = findUnknown(codec, given, decoded)
    const types = { writerType: "this field", readerType: "no such field" }
    return path && new ValueMismatch({ path: part + formatPath(path), ...types })
  })

export const nameOfField = (path: Path): string => formatPath(path).replace(/^\./, "").slice(0, 200)

const issueAt = (path: Path) =>
  `it has no field "${nameOfField(path)}". Leave the field out, or declare it. To drop unknown fields, give the service the option unknownFields: "ignore"`

type ToError<E> = (message: string, mismatch?: Schema.SchemaError, unknownField?: Path) => E

/** Like `JsonCodec.jsonDecoder`. A `Void` payload takes any data but a JSON object with fields. */
export const strictJsonDecoder = <E>(
  schema: Schema.Top,
  toError: ToError<E>
): ((input: JsonCodec.JsonInput) => Effect.Effect<unknown, E>) => {
  const refusalOf = (path: Path | undefined) => path && toError(issueAt(path), undefined, path)
  if (!JsonCodec.isVoid(schema))
    return JsonCodec.jsonDecoder(schema, toError, (...all) => refusalOf(findUnknown(...all)))
  return ({ data }) => {
    if (data.length === 0) return Effect.void
    return Effect.matchEffect(Effect.flatMap(JsonCodec.decodeUtf8(data), JsonCodec.jsonOf), {
      onFailure: () => Effect.void,
      onSuccess: (json) => {
        const refusal = refusalOf(findDropped(json, {}))
        return refusal === undefined ? Effect.void : Effect.fail(refusal)
      }
    })
  }
}

/** The default decoder of `bytes` for a part of a payload. */
export const strictBytesDecoder = (schema: Schema.Top): JsonCodec.AnyBytesCodec["decode"] => {
  if (JsonCodec.isBytes(schema)) return Effect.succeed
  const decode = strictJsonDecoder(schema, (message) => message)
  return (data) => Effect.suspend(() => decode({ data }))
}

/** The decoder of a call by name. One from the option `bytes` decides for itself. */
export const bytesDecoderOf = (service: Service.Any): JsonCodec.AnyBytesCodec["decode"] => {
  const { decode } = optionsOf(service).bytes
  const { input, payload } = Parts.of(service)
  return refusesUnknownFields(service) && decode === defaultBytesCodec(service).decode
    ? strictBytesDecoder(input ?? payload)
    : decode
}
