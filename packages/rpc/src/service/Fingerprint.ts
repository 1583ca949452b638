/**
 * Hashes the schemas of a service, so that a caller and a node can detect that their schemas differ.
 *
 * The fingerprint covers the encoded side of payload, success, error and stream items, without annotations
 * and checks. It is part of the wire format. If their fingerprints are equal, caller and node use the fast
 * encoding of `CompactCodec.ts`. Otherwise the caller compares the schemas field by field
 * (`Compatibility.ts`).
 */
import * as Hash from "effect/Hash"
import * as Schema from "effect/Schema"
import * as Parts from "../codec/values/Parts.ts"
import type * as Service from "./Service.ts"

const cache = new WeakMap<Service.Any, string>()

/**
 * The fingerprint of a service: 24 hexadecimal digits.
 *
 * @category getters
 */
export const of = (service: Service.Any): string => {
  const cached = cache.get(service)
  if (cached !== undefined) return cached
  const { error, input: inputItem, output: outputItem, payload, success } = Parts.of(service)
  const fingerprint =
    hashToHex(payload, inputItem) + hashToHex(success, outputItem) + hashToHex(error)
  cache.set(service, fingerprint)
  return fingerprint
}

const hashToHex = (schema: Schema.Top, streamItem?: Schema.Top): string => {
  const text = textOf(schema) + (streamItem === undefined ? "" : textOf(streamItem))
  return (Hash.string(text) >>> 0).toString(16).padStart(8, "0")
}

const textOf = (schema: Schema.Top) =>
  JSON.stringify(Schema.toRepresentation(Schema.toEncoded(schema)), jsonReplacer)

const jsonReplacer = (key: string, value: unknown): unknown => {
  if (key === "annotations" || key === "checks") return undefined
  // JSON has no bigint, and the literal `1n` must hash differently from `1` and `"1"`.
  return typeof value === "bigint" ? { bigint: String(value) } : value
}
