/**
 * Encrypts with AES-256-GCM (NIST SP 800-38D) into `nonce, ciphertext, tag`, in Base64url.
 *
 * Node.js needs a new native cipher for each message, which costs a tenth of a whole mutation. So one AES cipher
 * encrypts the counter blocks of many messages at once, and this file computes the tag. Decryption is rare, and uses
 * Node's GCM.
 *
 * **Gotchas**
 *
 * The tag uses tables of 4 bits, as OpenSSL's portable code does. Their timing depends on the key of the hash, which
 * decrypts nothing.
 */
import * as crypto from "node:crypto"

const [nonceBytes, blockBytes] = [12, 16]

const padded = (bytes: number) => Math.ceil(bytes / blockBytes) * blockBytes

/** One call of AES prepares so many messages, of up to `preparedBlocks - 1` blocks. */
const [preparedMessages, preparedBlocks] = [128, 5]

/** `context` is authenticated, and not a part of the result. */
export const makeSeal = (key: Uint8Array): ((text: string, context: string) => string) => {
  const aes = crypto.createCipheriv("aes-256-ecb", key, null)
  const table = tableOf(aes.update(Buffer.alloc(blockBytes)))
  const random = crypto.randomBytes(nonceBytes)
  const base = [0, 4, 8].map((at) => random.readInt32BE(at))
  // Nonces count from a random base. One key seals every outcome of a cloud, and random ones are safe for only 2^32.
  const writeNonce = (to: DataView, at: number, message: number) => {
    to.setInt32(at, base[0]!)
    to.setInt32(at + 4, base[1]! ^ Math.floor(message / 2 ** 32))
    to.setInt32(at + 8, base[2]! ^ message)
  }
  let [counters, countersView] = allocate(0)
  /** The first block of each message masks its tag. */
  const keyStream = (first: number, messages: number, blocks: number) => {
    const bytes = messages * blocks * blockBytes
    if (counters.length < bytes) [counters, countersView] = allocate(bytes)
    for (let block = 0; block < messages * blocks; block += 1) {
      writeNonce(countersView, block * blockBytes, first + Math.floor(block / blocks))
      countersView.setInt32(block * blockBytes + nonceBytes, (block % blocks) + 1)
    }
    return aes.update(counters.subarray(0, bytes))
  }
  let count = 0
  let prepared: Buffer
  let [buffer, view] = allocate(1024)

  return (text, context) => {
    const message = count++
    const slot = message % preparedMessages
    if (slot === 0) prepared = keyStream(message, preparedMessages, preparedBlocks)

    // The input of the hash follows a block for its result: the context, the ciphertext, and their lengths.
    const bytesMax = 3 * (context.length + text.length) + 4 * blockBytes
    if (buffer.length < bytesMax) [buffer, view] = allocate(bytesMax)
    const contextBytes = writePadded(buffer, context, blockBytes)
    const start = blockBytes + padded(contextBytes)
    const textBytes = writePadded(buffer, text, start)
    const lengths = start + padded(textBytes)
    writeWords(view, lengths, 0, contextBytes * 8, 0, textBytes * 8)

    const blocks = 1 + padded(textBytes) / blockBytes
    const stream = blocks > preparedBlocks ? keyStream(message, 1, blocks) : prepared
    const from = stream === prepared ? slot * preparedBlocks * blockBytes : 0
    for (let at = 0; at < textBytes; at += 1) buffer[start + at]! ^= stream[from + blockBytes + at]!
    hash(table, buffer, view, lengths + blockBytes)

    const end = start + textBytes
    for (let at = 0; at < blockBytes; at += 1) buffer[end + at] = buffer[at]! ^ stream[from + at]!
    writeNonce(view, start - nonceBytes, message)
    return buffer.toString("base64url", start - nonceBytes, end + blockBytes)
  }
}

/** Undefined unless `sealed` was made with this key and `context`. */
export const open = (key: Uint8Array, sealed: string, context: string): string | undefined => {
  const bytes = Buffer.from(sealed, "base64url")
  try {
    const cipher = crypto.createDecipheriv("aes-256-gcm", key, bytes.subarray(0, nonceBytes), {
      authTagLength: blockBytes
    })
    cipher.setAAD(Buffer.from(context)).setAuthTag(bytes.subarray(-blockBytes))
    const text = cipher.update(bytes.subarray(nonceBytes, -blockBytes))
    return Buffer.concat([text, cipher.final()]).toString()
  } catch {
    return undefined
  }
}

const allocate = (bytes: number) => {
  const memory = new ArrayBuffer(bytes)
  return [Buffer.from(memory), new DataView(memory)] as const
}

/** Writes UTF-8, and zeros up to the end of its last block. Returns the bytes of the text. */
const writePadded = (buffer: Buffer, text: string, start: number): number => {
  let bytes = 0
  // A native call costs more than copying a short text.
  const shortLength = text.length < 64 ? text.length : 0
  for (; bytes < shortLength && text.charCodeAt(bytes) < 128; bytes += 1)
    buffer[start + bytes] = text.charCodeAt(bytes)
  if (bytes < text.length) bytes = buffer.write(text, start)
  for (let at = bytes; at < padded(bytes); at += 1) buffer[start + at] = 0
  return bytes
}

const writeWords = (view: DataView, at: number, a: number, b: number, c: number, d: number) => {
  view.setInt32(at, a)
  view.setInt32(at + 4, b)
  view.setInt32(at + 8, c)
  view.setInt32(at + 12, d)
}

/** For each of the 32 nibbles of a block and each of its 16 values, the 4 words of its product with `hashKey`. */
const tableOf = (hashKey: Buffer): Int32Array => {
  const table = new Int32Array(32 * 16 * 4)
  const power = Int32Array.from([0, 4, 8, 12], (at) => hashKey.readInt32BE(at))
  for (let bit = 0; bit < 128; bit += 1) {
    for (let value = 0; value < 16; value += 1)
      if (value & (8 >> (bit % 4)))
        for (let word = 0; word < 4; word += 1)
          table[(bit >> 2) * 64 + value * 4 + word]! ^= power[word]!
    // Multiplies by x, which in GCM's order of bits is a shift to the right.
    const carry = power[3]! & 1
    for (let word = 3; word > 0; word -= 1)
      power[word] = (power[word]! >>> 1) | (power[word - 1]! << 31)
    power[0] = (power[0]! >>> 1) ^ (-carry & 0xe1000000)
  }
  return table
}

/** Puts the GHASH of the later blocks, up to `end`, into the first. */
const hash = (table: Int32Array, bytes: Uint8Array, view: DataView, end: number) => {
  writeWords(view, 0, 0, 0, 0, 0)
  for (let block = blockBytes; block < end; block += blockBytes) {
    let [a, b, c, d] = [0, 0, 0, 0]
    for (let at = 0; at < blockBytes; at += 1) {
      const byte = bytes[at]! ^ bytes[block + at]!
      const high = at * 128 + (byte >> 4) * 4
      const low = at * 128 + 64 + (byte & 15) * 4
      a ^= table[high]! ^ table[low]!
      b ^= table[high + 1]! ^ table[low + 1]!
      c ^= table[high + 2]! ^ table[low + 2]!
      d ^= table[high + 3]! ^ table[low + 3]!
    }
    writeWords(view, 0, a, b, c, d)
  }
}
