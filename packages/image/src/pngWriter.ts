/**
 * Writes RGB samples (one byte per channel) as a PNG without compressing them.
 *
 * Encrypted bytes do not compress, yet a general encoder spends most of its time trying. So the rows go
 * unfiltered into "stored" (uncompressed) blocks of one zlib stream. The overhead is a filter byte per row
 * and a 5-byte block header per 64 KiB.
 *
 * Source: "PNG Specification (Third Edition)"; RFC 1950 (zlib) and RFC 1951 §3.2.4.
 */
import { crc32 } from "node:zlib"
import type { Size } from "./pure/CoverSize.ts"
import { sliceBytes, sliceItems } from "./sliced.ts"

const blockMaxBytes = 65_535
const signature = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]
const chunkOverheadBytes = 12 // length, type, checksum
const ihdrBytes = 13
// The zlib stream follows the signature, the IHDR chunk, and the length and type of the IDAT chunk.
const zlibOffset = signature.length + chunkOverheadBytes + ihdrBytes + 8

const zlibBytes = ({ height, width }: Size): number => {
  const allRowsBytes = (width * 3 + 1) * height
  // The zlib header, the rows, the block headers and the Adler-32 checksum.
  return 2 + allRowsBytes + 5 * Math.ceil(allRowsBytes / blockMaxBytes) + 4
}

/** The exact size of the file that `writeStoredPng` writes: headers, zlib stream, IDAT checksum, IEND. */
export const storedPngBytes = (size: Size): number =>
  zlibOffset + zlibBytes(size) + 4 + chunkOverheadBytes

/** `samples`: 3 bytes per pixel, row after row, without padding. */
export function* writeStoredPng(samples: Uint8Array, size: Size): Generator<void, Uint8Array> {
  const stride = size.width * 3
  const file = new Uint8Array(storedPngBytes(size))
  const view = new DataView(file.buffer)
  writeHeaders(file, view, size)

  let offset = zlibOffset + 2 // after the zlib header
  let remainingBytes = (stride + 1) * size.height // of all rows, each with its filter byte
  let blockFreeBytes = 0
  const openBlock = () => {
    blockFreeBytes = Math.min(blockMaxBytes, remainingBytes)
    file[offset] = blockFreeBytes === remainingBytes ? 1 : 0 // BFINAL: marks the last block
    view.setUint16(offset + 1, blockFreeBytes, true) // LEN
    view.setUint16(offset + 3, ~blockFreeBytes & 0xffff, true) // NLEN
    offset += 5
  }
  const adler = new Adler32()
  // `crc` covers the IDAT chunk up to this offset, starting with the chunk's type.
  let crcEnd = zlibOffset - 4
  let crc = 0
  const updateCrc = () => {
    crc = crc32(file.subarray(crcEnd, offset), crc)
    crcEnd = offset
  }

  for (let y = 0; y < size.height; y++) {
    if (y % sliceItems === sliceItems - 1) yield
    if (blockFreeBytes === 0) openBlock()
    // Each row starts with its filter type, 0 (none). The buffer is already zeroed.
    offset++
    blockFreeBytes--
    remainingBytes--
    adler.addZero()
    const rowEnd = (y + 1) * stride
    for (let from = y * stride; from < rowEnd;) {
      if (blockFreeBytes === 0) openBlock()
      const length = Math.min(blockFreeBytes, rowEnd - from)
      file.set(samples.subarray(from, from + length), offset)
      adler.add(samples, from, from + length)
      offset += length
      blockFreeBytes -= length
      remainingBytes -= length
      from += length
      if (offset - crcEnd >= sliceBytes) {
        updateCrc()
        yield
      }
    }
  }
  view.setUint32(offset, adler.value)
  offset += 4
  updateCrc()
  view.setUint32(offset, crc)
  writeChunk(file, view, offset + 4, "IEND", [])
  return file
}

const writeHeaders = (file: Uint8Array, view: DataView, size: Size) => {
  file.set(signature)
  const ihdr = new Uint8Array(ihdrBytes)
  new DataView(ihdr.buffer).setUint32(0, size.width)
  new DataView(ihdr.buffer).setUint32(4, size.height)
  ihdr.set([8, 2], 8) // 8 bits per sample, RGB; the compression, filter and interlace methods stay 0
  writeChunk(file, view, signature.length, "IHDR", ihdr)
  view.setUint32(zlibOffset - 8, zlibBytes(size))
  writeType(file, zlibOffset - 4, "IDAT")
  file.set([0x78, 0x01], zlibOffset) // zlib header: deflate with a 32 KiB window
}

const writeType = (file: Uint8Array, offset: number, type: string) => {
  for (let index = 0; index < 4; index++) file[offset + index] = type.charCodeAt(index)
}

const writeChunk = (
  file: Uint8Array,
  view: DataView,
  offset: number,
  type: string,
  data: ArrayLike<number>
) => {
  view.setUint32(offset, data.length)
  writeType(file, offset + 4, type)
  file.set(data, offset + 8)
  view.setUint32(
    offset + 8 + data.length,
    crc32(file.subarray(offset + 4, offset + 8 + data.length))
  )
}

/** An incremental Adler-32 checksum. */
class Adler32 {
  #low = 1
  #high = 0

  add(bytes: Uint8Array, from: number, to: number) {
    let low = this.#low
    let high = this.#high
    for (let offset = from; offset < to;) {
      // After more than 3,800 bytes, `high` could overflow V8's small integer range.
      const end = Math.min(offset + 3800, to)
      for (; offset < end; offset++) {
        low += bytes[offset]!
        high += low
      }
      low %= 65_521
      high %= 65_521
    }
    this.#low = low
    this.#high = high
  }

  addZero() {
    this.#high = (this.#high + this.#low) % 65_521
  }

  get value() {
    return ((this.#high << 16) | this.#low) >>> 0
  }
}
