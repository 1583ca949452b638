/**
 * Encodes database values for the wire as one `Uint8Array`, preserving dates and bytes.
 * `@distri/store/value/Packed` defines the format.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import { isDate, isPlain } from "@distri/store/value/Compare"
import * as PackedFormat from "@distri/store/value/Packed"
import type { Value } from "@distri/store/value/Value"
import { alreadyUnshared } from "@distri/rpc/codec/values/unshared"

/**
 * Wraps `schema` so that it encodes to packed bytes. The encoded type of `schema` may contain only JSON
 * values, dates and bytes.
 */
export const packed = <T, E>(schema: Schema.Codec<T, E>): Schema.Codec<T, Uint8Array> =>
  Schema.Uint8Array.pipe(
    Schema.decodeTo(Schema.Unknown.annotate(alreadyUnshared), {
      decode: SchemaGetter.transformEffect((bytes: Uint8Array, options) => {
        const decoded = PackedFormat.decode(bytes)
        return decoded._tag === "Value"
          ? Effect.succeed<unknown>(decoded.value)
          : Effect.fail(
              new SchemaIssue.InvalidValue(
                { message: `${decoded.issue} at ${decoded.path || "the root"}` },
                bytes,
                options
              )
            )
      }),
      encode: SchemaGetter.transformEffect((value: unknown, options) => {
        const issue = encodingIssue(value, 0)
        return issue === undefined
          ? Effect.succeed(PackedFormat.encode(value as Value))
          : Effect.fail(new SchemaIssue.InvalidValue({ message: issue }, value, options))
      })
    }),
    Schema.decodeTo(schema as unknown as Schema.Codec<T, unknown>)
  )

/** Enough for the deepest document inside an operation inside a batch, with a margin. */
const depthMax = 128

/**
 * Describes the first part of `value` that would not survive encoding, if any. Properties that are
 * `undefined` are not an issue: encoding omits them, as JSON does.
 */
const encodingIssue = (value: unknown, depth: number): string | undefined => {
  switch (typeof value) {
    case "string":
    case "boolean":
      return undefined
    case "number":
      return Number.isFinite(value) ? undefined : "a number that is not finite"
    case "object":
      if (value === null || value instanceof Uint8Array) return undefined
      if (depth > depthMax) return `more than ${depthMax} levels`
      if (Array.isArray(value)) return firstIssue(value, depth)
      if (isDate(value))
        return Number.isFinite(value.getTime()) ? undefined : "a date that is not valid"
      if (!isPlain(value)) return "an object that is not plain"
      return firstIssue(
        Object.values(value).filter((member) => member !== undefined),
        depth
      )
    default:
      return `a value that cannot be stored (${typeof value})`
  }
}

const firstIssue = (members: ReadonlyArray<unknown>, depth: number): string | undefined => {
  for (const member of members) {
    const issue = encodingIssue(member, depth + 1)
    if (issue !== undefined) return issue
  }
  return undefined
}
