/**
 * Defines the stored form of a vector, and the cosine of two vectors (VE1, VE2).
 *
 * A vector is stored as bytes: one int8 for each dimension, and at least one of them is not 0. A cosine does not depend
 * on a vector's length, so no scale is stored.
 *
 * All sums are integers below 2^31, and IEEE 754 defines a square root and a division exactly. So every CPU computes the
 * same cosine, as the log requires (TX3).
 */
import { dimensionsMax } from "../command/Limits.ts"

/** @category guards */
export const isVector = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array && value.length <= dimensionsMax && value.some((byte) => byte !== 0)

/**
 * Scales the largest magnitude to 127, and rounds. Returns the reason if the numbers have no direction.
 *
 * @category constructors
 */
export const quantize = (numbers: ArrayLike<unknown>): Uint8Array | string => {
  const { length } = numbers
  if (!(length >= 1 && length <= dimensionsMax))
    return `a vector has 1 to ${dimensionsMax} dimensions, but this one has ${length}`
  let largest = 0
  for (let at = 0; at < length; at += 1) {
    if (!Number.isFinite(numbers[at]))
      return `a vector has only finite numbers, but dimension ${at} is not one`
    largest = Math.max(largest, Math.abs(numbers[at] as number))
  }
  if (largest === 0) return "a vector of only zeros has no direction, and so no cosine"
  const vector = new Uint8Array(length)
  for (let at = 0; at < length; at += 1)
    vector[at] = Math.round(((numbers[at] as number) / largest) * 127)
  return vector
}

/** `vector · vector`. @category getters */
export const squareOf = (vector: Uint8Array): number =>
  new Int8Array(vector).reduce((sum, value) => sum + value * value, 0)

/** The cosine of two vectors of the same dimensions, given a · a. It reads them once. @category getters */
export const cosineTo = (a: Uint8Array, aa: number, b: Uint8Array): number => {
  let [ab, bb] = [0, 0]
  for (let at = 0; at < a.length; at += 1) {
    // The shifts restore the sign.
    const value = (b[at]! << 24) >> 24
    ab = (ab + Math.imul((a[at]! << 24) >> 24, value)) | 0
    bb = (bb + Math.imul(value, value)) | 0
  }
  return cosine(ab, aa, bb)
}

/** From -1 to 1, given a · b, a · a and b · b. @category getters */
export const cosine = (ab: number, aa: number, bb: number): number => ab / Math.sqrt(aa * bb)
