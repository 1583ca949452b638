/**
 * Writes RGB samples (one byte per colour) as a PNG without compressing them.
 *
 * Encrypted bytes do not compress, yet a general encoder spends most of its time trying. So the rows go
 * unfiltered into "stored" (uncompressed) blocks of one zlib stream. The overhead is a filter byte per row
 * and a 5-byte block header per 64 KiB.
 *
 * Source: "PNG Specification (Third Edition)"; RFC 1950 (zlib) and RFC 1951 §3.2.4.
 */
import { crc32 } from "node:zlib"
import type { Size } from "../pure/CoverSize.ts"

const blockMax = 65_535
const sliceBytes = 1 << 19
const signature = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]
const chunkOverhead = 12 // length, type, checksum
const headerLength = 13
// The zlib stream follows the signature, the IHDR chunk, and the length and type of the IDAT chunk.
const zlibOffset = signature.length + chunkOverhead + headerLength + 8

const zlibBytes = ({ height, width }: Size): number => {
  const rows = (width * 3 + 1) * height
  return 2 + rows + 5 * Math.ceil(rows / blockMax) + 4
}

/** The exact size of the file that `writeStoredPng` writes. */
export const storedPngBytes = (size: Size): number =>
  zlibOffset + zlibBytes(size) + 4 + chunkOverhead

/** `samples`: 3 bytes per pixel, row after row, without padding. Yields every half MiB. */
export function* writeStoredPng(samples: Uint8Array, size: Size): Generator<void, Uint8Array> {
  const stride = size.width * 3
  const file = new Uint8Array(storedPngBytes(size))
  const view = new DataView(file.buffer)
  writeHeaders(file, view, size)

  let at = zlibOffset + 2
  let left = (stride + 1) * size.height // bytes of rows still to write
  let room = 0 // free bytes in the current block
  const openBlock = () => {
    room = Math.min(blockMax, left)
    file[at] = room === left ? 1 : 0 // BFINAL: marks the last block
    view.setUint16(at + 1, room, true)
    view.setUint16(at + 3, ~room & 0xffff, true)
    at += 5
  }
  const adler = new Adler()
  let crcEnd = zlibOffset - 4 // the checksum of a chunk covers its type
  let crc = 0
  const updateCrc = () => {
    crc = crc32(file.subarray(crcEnd, at), crc)
    crcEnd = at
  }

  for (let y = 0; y < size.height; y++) {
    // Each row starts with its filter type, 0 (none). The buffer is already zeroed.
    if (room === 0) openBlock()
    at++
    room--
    left--
    adler.addZero()
    const end = (y + 1) * stride
    for (let from = end - stride; from < end;) {
      if (room === 0) openBlock()
      const length = Math.min(room, end - from, sliceBytes)
      file.set(samples.subarray(from, from + length), at)
      adler.add(samples, from, from + length)
      at += length
      room -= length
      left -= length
      from += length
      if (at - crcEnd >= sliceBytes) {
        updateCrc()
        yield
      }
    }
  }
  view.setUint32(at, adler.value)
  at += 4
  updateCrc()
  view.setUint32(at, crc)
  writeChunk(file, view, at + 4, "IEND", [])
  return file
}

const writeHeaders = (file: Uint8Array, view: DataView, size: Size) => {
  file.set(signature)
  const dimensions = new Uint8Array(headerLength)
  new DataView(dimensions.buffer).setUint32(0, size.width)
  new DataView(dimensions.buffer).setUint32(4, size.height)
  dimensions.set([8, 2], 8) // 8 bits per sample, RGB; deflate, the usual filters, not interlaced
  writeChunk(file, view, signature.length, "IHDR", dimensions)
  view.setUint32(zlibOffset - 8, zlibBytes(size))
  writeType(file, zlibOffset - 4, "IDAT")
  file.set([0x78, 0x01], zlibOffset)
}

const writeType = (file: Uint8Array, at: number, type: string) => {
  for (let nth = 0; nth < 4; nth++) file[at + nth] = type.charCodeAt(nth)
}

const writeChunk = (
  file: Uint8Array,
  view: DataView,
  at: number,
  type: string,
  data: ArrayLike<number>
) => {
  view.setUint32(at, data.length)
  writeType(file, at + 4, type)
  file.set(data, at + 8)
  view.setUint32(at + 8 + data.length, crc32(file.subarray(at + 4, at + 8 + data.length)))
}

/** Adler-32, fed piece by piece. */
class Adler {
  #low = 1
  #high = 0

  add(bytes: Uint8Array, from: number, to: number) {
    let low = this.#low
    let high = this.#high
    for (let at = from; at < to;) {
      // After more than 3,800 bytes, `high` could overflow V8's small integer range.
      const end = Math.min(at + 3800, to)
      for (; at < end; at++) {
        low += bytes[at]!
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
