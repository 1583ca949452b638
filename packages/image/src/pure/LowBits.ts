/**
 * Writes bytes into the low bits of samples (the colour bytes of a picture), and reads them back.
 *
 * At 1, 2 or 4 bits per sample, a byte is spread over 8, 4 or 2 samples, its highest bits first. A table
 * holds those samples for each of the 256 bytes, so one mask and one "or" on a machine word place up to four
 * samples.
 *
 * The functions are generators that yield about every millisecond, so that `internal/sliced.ts` can keep the
 * event loop responsive.
 *
 * **Gotchas.** Word access requires the samples to be 4-byte aligned.
 */
import type { Bits } from "./CoverSize.ts"

const sliceSamples = 1 << 20

/** How to spread bytes over samples, for one value of `Bits`. */
interface Spread {
  /** The samples of byte `b` are the words at `b << shift` and, with shift 1, the next. */
  readonly table: Uint32Array | Uint16Array
  readonly shift: 0 | 1
  readonly keepMask: number
  readonly words: (samples: Uint8Array, from: number) => Uint32Array | Uint16Array
}

const buildTable = (bits: Bits): ArrayBuffer => {
  const perByte = 8 / bits
  const samples = new Uint8Array(256 * perByte)
  for (let byte = 0; byte < 256; byte++) {
    for (let nth = 0; nth < perByte; nth++) {
      samples[byte * perByte + nth] = (byte >> (8 - bits * (nth + 1))) & ((1 << bits) - 1)
    }
  }
  return samples.buffer
}

const view32 = (samples: Uint8Array, from: number) =>
  new Uint32Array(samples.buffer, samples.byteOffset + from, (samples.length - from) >> 2)
const view16 = (samples: Uint8Array, from: number) =>
  new Uint16Array(samples.buffer, samples.byteOffset + from, (samples.length - from) >> 1)

const spreads: Readonly<Record<Bits, Spread>> = {
  1: { table: new Uint32Array(buildTable(1)), shift: 1, keepMask: 0xfefefefe, words: view32 },
  2: { table: new Uint32Array(buildTable(2)), shift: 0, keepMask: 0xfcfcfcfc, words: view32 },
  4: { table: new Uint16Array(buildTable(4)), shift: 0, keepMask: 0xf0f0, words: view16 }
}

/**
 * Writes `bytes` into the low `bits` of the samples, starting at index `from`, a multiple of four. The caller
 * must ensure that the bytes fit.
 *
 * @category functions
 * @since 0.1.0
 */
export function* embed(
  samples: Uint8Array,
  from: number,
  bytes: Uint8Array,
  bits: Bits
): Generator<void, void> {
  const { keepMask, shift, table, words } = spreads[bits]
  const target = words(samples, from)
  const count = bytes.length << shift
  const slice = sliceSamples / target.BYTES_PER_ELEMENT
  for (let start = 0; start < count; start += slice) {
    const end = Math.min(start + slice, count)
    for (let at = start; at < end; at++) {
      target[at] = (target[at]! & keepMask) | table[(bytes[at >> shift]! << shift) | (at & shift)]!
    }
    yield
  }
}

/**
 * Reads `length` bytes from the low `bits` of the samples, starting at index `from`.
 *
 * @category functions
 * @since 0.1.0
 */
export function* extract(
  samples: Uint8Array,
  from: number,
  length: number,
  bits: Bits
): Generator<void, Uint8Array> {
  const bytes = new Uint8Array(length)
  const mask = (1 << bits) - 1
  const slice = (sliceSamples * bits) / 8
  let at = from
  for (let start = 0; start < length; start += slice) {
    const end = Math.min(start + slice, length)
    for (let nth = start; nth < end; nth++) {
      let byte = 0
      for (let bitsRead = 0; bitsRead < 8; bitsRead += bits)
        byte = (byte << bits) | (samples[at++]! & mask)
      bytes[nth] = byte
    }
    yield
  }
  return bytes
}

/** Sets the low bits of all samples to 0, and yields after every megabyte. @category functions */
export function* clear(samples: Uint8Array, bits: Bits): Generator<void, void> {
  for (let at = 0; at < samples.length; at++) {
    samples[at]! &= 0xff << bits
    if (at % 0x100000 === 0xfffff) yield
  }
}
