/** Finds a result too large before it is encoded: its strings may be shared, but their encoding is a copy (TH17). */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { compact } from "../codec/binary/CompactCodec.ts"

/** Gives the bytes, or only a lower bound of their length if that exceeds `bytesMax`. */
export const encoderWithin = <A>(
  schema: Schema.Top,
  { encode }: { readonly encode: (value: A) => Effect.Effect<Uint8Array, Schema.SchemaError> },
  bytesMax: number
) => {
  // The other encoding may write a repeated string once.
  const isCompact = compact(schema) !== undefined
  const measure = (value: unknown) => bytesAtLeast(value, isCompact ? undefined : new Set())
  return Effect.fnUntraced(function* (
    value: A
  ): Effect.fn.Return<ArrayLike<number>, Schema.SchemaError> {
    if (measure(value) <= bytesMax) return yield* encode(value)
    // The schema may drop or shrink parts of the value.
    const length = measure(
      yield* Schema.encodeEffect(schema as Schema.Codec<unknown, unknown>)(value)
    )
    return length > bytesMax && length < Infinity ? { length } : yield* encode(value)
  })
}

/** A shorter string may be a literal, which takes no space. */
const [stringLengthMin, depthMax] = [256, 64]

/** Counts bytes and long strings. Returns `Infinity` for a value that may be cyclic. */
const bytesAtLeast = (value: unknown, seen: Set<string> | undefined, depth = 0): number => {
  if (typeof value === "string")
    return value.length < stringLengthMin || (seen && seen.size === seen.add(value).size)
      ? 0
      : value.length
  if (!Predicate.isObjectOrArray(value)) return 0
  if (ArrayBuffer.isView(value)) return value.byteLength
  if (depth > depthMax) return Infinity
  let bytes = 0
  for (const member of Array.isArray(value) ? value : Object.values(value))
    if ((bytes += bytesAtLeast(member, seen, depth + 1)) === Infinity) break
  return bytes
}
