/**
 * Vectors, such as embeddings, for the search by `$near`.
 *
 * ```ts
 * const Note = Schema.Struct({ _id: Schema.String, embedding: Vector.schema(384) })
 *
 * const vector = Vector.from(numbers)
 * db(Notes).find({ filter: { $near: { field: "embedding", vector } }, limit: 10 })
 * ```
 */
import * as Schema from "effect/Schema"
import { dimensionsMax } from "@distri/store/command/Limits"
import { cosineTo, isVector, quantize, squareOf } from "@distri/store/vector/Vector"
import { dimensionsKey } from "@distri/rpc/codec/json/vectorLists"
import { wrongDimensions } from "./schema/vectorFields.ts"

/**
 * The direction of a list of numbers, in one byte for each dimension. Documents, filters and payloads all use this form.
 *
 * @category models
 */
export type Vector = Uint8Array

/**
 * Converts the output of an embedding model. **The conversion is lossy**: it drops the vector's length, and rounds each
 * number to one of 255 levels. Throws a `RangeError` if a number is not finite, or if all are 0.
 *
 * @category constructors
 */
export const from = (numbers: ReadonlyArray<number> | Float32Array | Float64Array): Vector => {
  if (!Array.isArray(numbers) && !(ArrayBuffer.isView(numbers) && numbers.BYTES_PER_ELEMENT > 1))
    throw new TypeError("Vector.from takes a list of numbers, a Float32Array or a Float64Array")
  const vector = quantize(numbers)
  if (typeof vector === "string") throw new RangeError(vector)
  return vector
}

/**
 * The schema of a vector with 1 to 4,096 `dimensions`, for a field of a document or of a payload.
 *
 * @category schemas
 */
export const schema = (dimensions: number): Schema.Uint8Array => {
  if (!Number.isInteger(dimensions) || dimensions < 1 || dimensions > dimensionsMax)
    throw new RangeError(`a vector has 1 to ${dimensionsMax} dimensions, but got ${dimensions}`)
  const findIssue = (bytes: Uint8Array) => {
    if (bytes.length !== dimensions) return wrongDimensions(dimensions, bytes.length)
    return isVector(bytes) || "a vector of only zeros has no direction"
  }
  return Schema.Uint8Array.annotate({
    expected: "a vector as bytes, which Vector.from makes from numbers",
    [dimensionsKey]: dimensions
  }).check(
    Schema.makeFilter(findIssue, {
      arbitraryConstraint: { minLength: dimensions, maxLength: dimensions }
    })
  )
}

/**
 * The cosine of two vectors, from -1 to 1. It equals the `$score` of a search.
 *
 * @category getters
 */
export const similarity = (a: Vector, b: Vector): number => {
  if (!isVector(a) || !isVector(b))
    throw new TypeError("Vector.similarity takes two results of Vector.from")
  if (a.length !== b.length)
    throw new RangeError(`the vectors have ${a.length} and ${b.length} dimensions`)
  return cosineTo(a, squareOf(a), b)
}

/**
 * Returns numbers with the vector's direction and a length of 1. They only approximate the input of `from`.
 *
 * @category getters
 */
export const toNumbers = (vector: Vector): Array<number> => {
  const length = Math.sqrt(squareOf(vector))
  return Array.from(new Int8Array(vector), (value) => value / length)
}
