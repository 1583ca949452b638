/**
 * Writes bytes into the low bits of samples (the colour bytes of a picture), and reads them back.
 *
 * At 1, 2 or 4 bits per sample, a byte is spread over 8, 4 or 2 samples, its highest bits first. A table
 * holds those samples for each of the 256 bytes, so one mask and one OR on a machine word place up to four
 * samples.
 *
 * The functions are generators that yield about every millisecond, so that `sliced.ts` can keep the
 * event loop responsive.
 *
 * **Gotcha**: `embed` accesses words, so `samples.byteOffset` must be a multiple of four.
 */
import type { Bits } from "./CoverSize.ts"

/** The number of samples between two yields. */
const sliceSamples = 1 << 18

/** The lookup table for one value of `Bits`. `keepMask` selects the bits of a word that stay unchanged. */
interface EmbedTable {
  /** The words for byte `b` start at `table[b << shift]`. */
  readonly table: Uint32Array | Uint16Array
  /** A byte takes `1 << shift` words. */
  readonly shift: 0 | 1
  readonly keepMask: number
  readonly wordView: (samples: Uint8Array, from: number) => Uint32Array | Uint16Array
}

const buildTable = (bits: Bits): ArrayBuffer => {
  const samplesPerByte = 8 / bits
  const samples = new Uint8Array(256 * samplesPerByte)
  for (let byte = 0; byte < 256; byte++) {
    for (let index = 0; index < samplesPerByte; index++) {
      samples[byte * samplesPerByte + index] =
        (byte >> (8 - bits * (index + 1))) & ((1 << bits) - 1)
    }
  }
  return samples.buffer
}

const view32 = (samples: Uint8Array, from: number) =>
  new Uint32Array(samples.buffer, samples.byteOffset + from, (samples.length - from) >> 2)
const view16 = (samples: Uint8Array, from: number) =>
  new Uint16Array(samples.buffer, samples.byteOffset + from, (samples.length - from) >> 1)

const embedTables: Readonly<Record<Bits, EmbedTable>> = {
  1: { table: new Uint32Array(buildTable(1)), shift: 1, keepMask: 0xfefefefe, wordView: view32 },
  2: { table: new Uint32Array(buildTable(2)), shift: 0, keepMask: 0xfcfcfcfc, wordView: view32 },
  4: { table: new Uint16Array(buildTable(4)), shift: 0, keepMask: 0xf0f0, wordView: view16 }
}

/**
 * Writes `bytes` into the low `bits` of the samples, starting at index `from`, a multiple of four. The caller
 * must ensure that the bytes fit.
 *
 * @category functions
 */
export function* embed(
  samples: Uint8Array,
  from: number,
  bytes: Uint8Array,
  bits: Bits
): Generator<void, void> {
  const { keepMask, shift, table, wordView } = embedTables[bits]
  const target = wordView(samples, from)
  const wordCount = bytes.length << shift
  const sliceWords = sliceSamples / target.BYTES_PER_ELEMENT
  for (let start = 0; start < wordCount; start += sliceWords) {
    const end = Math.min(start + sliceWords, wordCount)
    for (let position = start; position < end; position++) {
      // With `shift` 1, a byte takes two words, and `position & shift` selects the first or the second.
      target[position] =
        (target[position]! & keepMask) |
        table[(bytes[position >> shift]! << shift) | (position & shift)]!
    }
    yield
  }
}

/**
 * Reads `length` bytes from the low `bits` of the samples, starting at index `from`.
 *
 * @category functions
 */
export function* extract(
  samples: Uint8Array,
  from: number,
  length: number,
  bits: Bits
): Generator<void, Uint8Array> {
  const bytes = new Uint8Array(length)
  const mask = (1 << bits) - 1
  const sliceBytes = (sliceSamples * bits) / 8
  let position = from
  for (let start = 0; start < length; start += sliceBytes) {
    const end = Math.min(start + sliceBytes, length)
    for (let index = start; index < end; index++) {
      let byte = 0
      for (let bitsRead = 0; bitsRead < 8; bitsRead += bits)
        byte = (byte << bits) | (samples[position++]! & mask)
      bytes[index] = byte
    }
    yield
  }
  return bytes
}

/** Sets the low bits of all samples to 0. @category functions */
export function* clear(samples: Uint8Array, bits: Bits): Generator<void, void> {
  for (let start = 0; start < samples.length; start += sliceSamples) {
    const end = Math.min(start + sliceSamples, samples.length)
    for (let position = start; position < end; position++) samples[position]! &= 0xff << bits
    yield
  }
}
