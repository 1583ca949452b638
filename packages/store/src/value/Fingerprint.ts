/**
 * Computes 52-bit hashes of strings, and order-independent sums of these hashes.
 *
 * They detect accidents, such as replicas that differ or a cursor used with another query, but do not resist
 * deliberate collisions. With 52 bits, the sum of two hashes is still a safe integer.
 *
 * Commands and snapshots store these hashes, and nodes compare them: the algorithm must never change.
 */

const modulus = 2 ** 52

/**
 * Hashes `text`. Two 32-bit accumulators ("lanes") each take two UTF-16 code units per round, by rotating and
 * multiplying. Both end with the finalizer of MurmurHash3 (`fmix32`).
 *
 * @category constructors
 */
export const of = (text: string): number => {
  let low = lowSeed
  let high = highSeed
  const evenLength = text.length & ~1
  for (let at = 0; at < evenLength; at += 2) {
    const word = text.charCodeAt(at) | (text.charCodeAt(at + 1) << 16)
    low = Math.imul(rotate(low ^ word, 13), lowFactor)
    high = Math.imul(rotate(high ^ word, 17), highFactor)
  }
  const tailUnit = evenLength < text.length ? text.charCodeAt(evenLength) : 0
  return finish(low, high, tailUnit, text.length)
}

/** Like `of`, for a string given as the first `length` code units of `units`. @category constructors */
export const ofUnits = (units: Uint16Array | Uint8Array, length: number): number => {
  let low = lowSeed
  let high = highSeed
  const evenLength = length & ~1
  for (let at = 0; at < evenLength; at += 2) {
    const word = units[at]! | (units[at + 1]! << 16)
    low = Math.imul(rotate(low ^ word, 13), lowFactor)
    high = Math.imul(rotate(high ^ word, 17), highFactor)
  }
  return finish(low, high, evenLength < length ? units[evenLength]! : 0, length)
}

/** @category combinators */
export const add = (sum: number, fingerprint: number): number => wrap(sum + fingerprint)

/** Reverses an `add`. @category combinators */
export const subtract = (sum: number, fingerprint: number): number =>
  wrap(sum - fingerprint + modulus)

/** `sum % modulus` of a sum below twice the modulus, without a division of floats. */
const wrap = (sum: number) => (sum < modulus ? sum : sum - modulus)

/** 13 hexadecimal digits. @category getters */
export const toHex = (fingerprint: number): string => fingerprint.toString(16).padStart(13, "0")

const lowSeed = 0x2545f491
const highSeed = 0x6c8e9cf5
const lowFactor = 0xcc9e2d51
const highFactor = 0x1b873593

const rotate = (lane: number, by: number) => (lane << by) | (lane >>> (32 - by))

/** `tailUnit` is the last code unit if `length` is odd, otherwise 0. */
const finish = (low: number, high: number, tailUnit: number, length: number) => {
  const finalLow = Math.imul(rotate(low ^ tailUnit, 13), lowFactor)
  const finalHigh = Math.imul(rotate(high ^ tailUnit, 17), highFactor)
  const mixed = fmix32(finalLow ^ length ^ (finalHigh >>> 11))
  return (fmix32(finalHigh ^ mixed) & 0xfffff) * 2 ** 32 + mixed
}

const fmix32 = (lane: number) => {
  let mixed = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
