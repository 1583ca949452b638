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
import { memoize } from "effect/Function"
import * as Parts from "../codec/values/Parts.ts"
import type * as Service from "./Service.ts"

/** The fingerprint of a service: 24 hexadecimal digits. */
export const of = memoize((service: Service.Any): string => {
  const { error, input, output, payload, success } = Parts.of(service)
  return hashToHex(payload, input) + hashToHex(success, output) + hashToHex(error)
})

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
