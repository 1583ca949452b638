/**
 * CRC-32C (Castagnoli), least significant bit first. Detects every burst error of up to 32 bits.
 *
 * Processes eight bytes at a time (Kounavis and Berry, "slicing-by-8"), since every stored byte is
 * checksummed.
 */
import { isLittleEndian } from "./ByteOrder.ts"

/** For each byte value, its remainder after division by the CRC polynomial. */
const table0 = Int32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte
  for (let bit = 0; bit < 8; bit += 1)
    remainder = remainder & 1 ? (remainder >>> 1) ^ 0x82f63b78 : remainder >>> 1
  return remainder
})

/** Derives the table for the same byte followed by one more zero byte. */
const nextTable = (table: Int32Array): Int32Array =>
  table.map((remainder) => table0[remainder & 0xff]! ^ (remainder >>> 8))

const table1 = nextTable(table0)
const table2 = nextTable(table1)
const table3 = nextTable(table2)
const table4 = nextTable(table3)
const table5 = nextTable(table4)
const table6 = nextTable(table5)
const table7 = nextTable(table6)

/**
 * Computes the checksum. `initial` is the checksum of the preceding bytes, so `of(b, of(a))` is the
 * checksum of `a` followed by `b`. A random `initial` acts as a salt.
 *
 * @category constructors
 */
export const of = (bytes: Uint8Array, initial = 0): number => {
  const { buffer, byteOffset, length } = bytes
  if (!isLittleEndian || length < 8) return ~updateBytewise(bytes, 0, length, ~initial) >>> 0
  // An `Int32Array` must be aligned to four bytes.
  const bytesBeforeWords = -byteOffset & 3
  const wordCount = ((length - bytesBeforeWords) >>> 3) * 2
  const words = new Int32Array(buffer, byteOffset + bytesBeforeWords, wordCount)
  let remainder = updateBytewise(bytes, 0, bytesBeforeWords, ~initial)
  for (let at = 0; at < wordCount; at += 2) {
    const low = remainder ^ words[at]!
    const high = words[at + 1]!
    remainder =
      table7[low & 0xff]! ^
      table6[(low >>> 8) & 0xff]! ^
      table5[(low >>> 16) & 0xff]! ^
      table4[low >>> 24]! ^
      table3[high & 0xff]! ^
      table2[(high >>> 8) & 0xff]! ^
      table1[(high >>> 16) & 0xff]! ^
      table0[high >>> 24]!
  }
  return ~updateBytewise(bytes, bytesBeforeWords + 4 * wordCount, length, remainder) >>> 0
}

const updateBytewise = (
  bytes: Uint8Array,
  from: number,
  to: number,
  remainderBefore: number
): number => {
  let remainder = remainderBefore
  for (let at = from; at < to; at += 1)
    remainder = table0[(remainder ^ bytes[at]!) & 0xff]! ^ (remainder >>> 8)
  return remainder
}
