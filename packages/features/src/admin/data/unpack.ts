/** Decodes the values that an operator's tools send as bytes, whose size the request's decoder has not seen (LI31). */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Packed from "@distri/store/value/Packed"
import type { Value } from "@distri/store/value/Value"
import { hold, largeLengthMin } from "@distri/rpc/codec/values/DecodeBudget"
import { measureJson, plainJson } from "@distri/rpc/codec/values/ValueLimits"

/** A schema copies the value that it checks. */
const copies = 2

/** Undefined if the bytes are malformed. Fails with the limit that the value would exceed. */
export const unpack = Effect.fnUntraced(function* (
  bytes: Uint8Array
): Effect.fn.Return<Value | undefined, string> {
  if (bytes.length >= largeLengthMin) yield* hold(bytes.length, () => measure(bytes))
  const decoded = Packed.decode(bytes)
  return decoded._tag === "Value" ? decoded.value : undefined
})

export const unpackAs = <S extends Schema.Codec<unknown, unknown>>(schema: S, bytes: Uint8Array) =>
  Effect.flatMap(unpack(bytes), (value) =>
    Effect.mapError(Schema.decodeUnknownEffect(schema)(value), ({ message }) => message)
  )

/** The bytes begin with the length of their JSON text. */
const measure = (bytes: Uint8Array) => {
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0)
  const size = measureJson(new TextDecoder().decode(bytes.subarray(4, 4 + length)), plainJson)
  return typeof size === "number" ? copies * size : size
}
