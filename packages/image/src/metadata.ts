/**
 * Keeps from sharp the metadata that it would process on the main thread (IM14).
 *
 * sharp decodes in the thread pool, but then makes a JavaScript call for each warning of the decoder, and
 * `metadata()` makes strings of all PNG text and XMP. A file within the size limit can make either take seconds.
 *
 * Nothing here validates a file: what cannot be parsed is left to the decoder. The input is never modified, and
 * is copied only if something has to go.
 */
import { formatOf } from "./pure/MagicBytes.ts"
import * as Sliced from "./sliced.ts"

const viewOf = (file: Uint8Array) => new DataView(file.buffer, file.byteOffset, file.length)

const typeAt = (file: Uint8Array, at: number) =>
  String.fromCharCode(file[at]!, file[at + 1]!, file[at + 2]!, file[at + 3]!)

const textChunks = new Set(["tEXt", "zTXt", "iTXt"])
/** The chunks besides IDAT that can affect the decoded pixels. A valid PNG has at most one of each. */
const pixelChunks = new Set(
  "IHDR PLTE IEND tRNS iCCP sRGB gAMA cHRM cICP sBIT bKGD eXIf".split(" ")
)
/** For each type of `pixelChunks`, and for all other types together. */
const chunksMax = 16

/** Removes the text and the surplus chunks of a PNG. Returns any other file as it is. */
export function* withoutSurplusChunks(file: Uint8Array): Generator<void, Uint8Array> {
  if (formatOf(file) !== "png") return file
  const view = viewOf(file)
  const counts = new Map<string, number>()
  const isSurplus = (type: string) => {
    if (type === "IDAT") return false
    if (textChunks.has(type)) return true
    const kind = pixelChunks.has(type) ? type : "other"
    const count = (counts.get(kind) ?? 0) + 1
    counts.set(kind, count)
    return count > chunksMax
  }
  let output: Uint8Array | undefined
  let outputBytes = 0
  let keptFrom = 0
  let yieldedAt = 0
  for (let at = 8, chunks = 1; at + 12 <= file.length; chunks++) {
    const end = at + 12 + view.getUint32(at) // length, type, data, checksum
    if (end > file.length) break
    if (isSurplus(typeAt(file, at + 4))) {
      output ??= new Uint8Array(file.length)
      if (at > keptFrom) yield* Sliced.copy(file.subarray(keptFrom, at), output, outputBytes)
      outputBytes += at - keptFrom
      keptFrom = end
    }
    at = end
    if (chunks % Sliced.sliceItems === 0 || outputBytes - yieldedAt >= Sliced.sliceBytes) {
      yieldedAt = outputBytes
      yield
    }
  }
  if (output === undefined) return file
  yield* Sliced.copy(file.subarray(keptFrom), output, outputBytes)
  return output.subarray(0, outputBytes + file.length - keptFrom)
}

/**
 * Gives the XMP of a WebP, TIFF or HEIF file a type that decoders skip. That of a JPEG has at most 64 KiB. Only
 * `metadata()` needs this.
 */
export function* withoutXmp(file: Uint8Array): Generator<void, Uint8Array> {
  let output = file
  let entries = 0
  for (const at of entriesOf(file)) {
    if (++entries % Sliced.sliceItems === 0) yield
    if (at === undefined) continue
    if (output === file) output = yield* Sliced.concat(file)
    output[at] = 0x78
  }
  return output
}

/** For each entry of a container: the offset of its type if it is XMP, and otherwise undefined. */
type Entries = Iterable<number | undefined>

const entriesOf = (file: Uint8Array): Entries => {
  const format = formatOf(file)
  if (format === "webp") return webpChunks(file)
  if (format === "tiff") return tiffTags(file)
  return format === "avif" || format === "heic" ? heifBoxes(file) : []
}

function* webpChunks(file: Uint8Array): Entries {
  const view = viewOf(file)
  for (let at = 12; at + 8 <= file.length;) {
    const type = typeAt(file, at)
    yield type === "XMP " ? at : undefined
    // A frame has 16 bytes of its own, and then chunks.
    const length = type === "ANMF" ? 16 : view.getUint32(at + 4, true)
    at += 8 + length + (length % 2)
  }
}

const tiffXmpTag = 700

/** The tags of the first page. BigTIFF has offsets and counts of 64 bits. */
function* tiffTags(file: Uint8Array): Entries {
  if (file.length < 16) return
  const view = viewOf(file)
  const isLittle = file[0] === 0x49
  const isBig = view.getUint16(2, isLittle) === 43
  const page = isBig ? Number(view.getBigUint64(8, isLittle)) : view.getUint32(4, isLittle)
  if (page + 8 > file.length) return
  const count = isBig ? Number(view.getBigUint64(page, isLittle)) : view.getUint16(page, isLittle)
  const first = page + (isBig ? 8 : 2)
  const tagBytes = isBig ? 20 : 12
  const end = Math.min(first + count * tagBytes, file.length)
  for (let at = first; at + tagBytes <= end; at += tagBytes)
    yield view.getUint16(at, isLittle) === tiffXmpTag ? at : undefined
}

/** XMP is an item of the type `mime`, which a box `infe` in `iinf` in `meta` declares (ISO 14496-12 §8.11). */
function* heifBoxes(file: Uint8Array): Entries {
  const view = viewOf(file)
  for (let at = 0; at + 16 <= file.length;) {
    const type = typeAt(file, at + 4)
    const isLarge = view.getUint32(at) === 1
    const length = isLarge ? Number(view.getBigUint64(at + 8)) : view.getUint32(at)
    const content = at + (isLarge ? 16 : 8)
    const version = file[content]
    const itemType = content + (version === 2 ? 8 : 10)
    yield type === "infe" && typeAt(file, itemType).toLowerCase() === "mime" ? itemType : undefined
    if (type === "meta") at = content + 4
    else if (type === "iinf") at = content + (version === 0 ? 6 : 8)
    else if (length >= 8) at += length
    else return
  }
}
