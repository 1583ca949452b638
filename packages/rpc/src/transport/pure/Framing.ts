/**
 * Turns frames into a byte stream and back. The wire format of a frame must not change: a length of four
 * bytes, big-endian, then that many bytes.
 *
 * The stream may be split into chunks anywhere. A frame within one chunk is a view on that chunk; only a
 * frame that spans chunks is copied. Its buffer grows in proportion to the bytes received, so a sender
 * cannot make the receiver allocate memory just by announcing a long frame.
 */

/** One outgoing frame: its two parts, `head` (metadata) and `body` (payload), follow each other on the wire. */
export interface Frame {
  readonly head: Uint8Array
  readonly body: Uint8Array
}

/** The size of the length prefix. */
export const prefixBytes = 4

const noBytes = new Uint8Array(0)

// Below this size, copying a part is cheaper than passing one more buffer to the system call.
const copyMaxBytes = 8 * 1024

// The buffer of an incomplete frame is at most this many times the bytes received. So a 256 KiB frame
// whose first 64 KiB have arrived needs only one allocation.
const growthFactor = 8

/** The size of a frame on the wire, including its length prefix. */
export const encodedBytes = (frame: Frame): number =>
  prefixBytes + frame.head.length + frame.body.length

/** Small parts are packed into buffers of this size. A pending write keeps its whole buffer alive. */
const packBufferBytes = 16 * 1024

// Up to this many bytes, a loop copies faster than `Uint8Array.set`.
const loopCopyMaxBytes = 160

/**
 * Turns frames into the buffers of one vectored socket write: small parts are packed together, large
 * ones are passed on as they are.
 */
export class Encoder {
  private buffers: Array<Uint8Array> = []
  private packed: Uint8Array = noBytes
  /** The range of `packed` that has not been added to `buffers` yet. */
  private start = 0
  private end = 0

  /**
   * Adds a frame: the first `headBytes` of `head`, then `body`. If `head` is longer than `headBytes`, the
   * caller may reuse it at once. Any array that is sent whole must not change until it is written.
   */
  add(head: Uint8Array, headBytes: number, body: Uint8Array): void {
    const length = headBytes + body.length
    // Start a write in a new buffer if less than half of the current one is free, so that a small write is
    // not split over two buffers.
    const isStartOfWrite = this.buffers.length === 0 && this.end === this.start
    this.reserve(isStartOfWrite ? packBufferBytes / 2 : prefixBytes)
    const { packed } = this
    packed[this.end++] = length >>> 24
    packed[this.end++] = length >>> 16
    packed[this.end++] = length >>> 8
    packed[this.end++] = length
    this.put(head, headBytes)
    this.put(body, body.length)
  }

  /** The buffers of all frames since the last call. */
  take(): Array<Uint8Array> {
    this.finishBuffer()
    const { buffers } = this
    this.buffers = []
    return buffers
  }

  private put(part: Uint8Array, length: number): void {
    if (length >= copyMaxBytes) {
      this.finishBuffer()
      this.buffers.push(length === part.length ? part : new Uint8Array(part.subarray(0, length)))
      return
    }
    this.reserve(length)
    const { end, packed } = this
    if (length <= loopCopyMaxBytes) for (let i = 0; i < length; i++) packed[end + i] = part[i]!
    else packed.set(length === part.length ? part : part.subarray(0, length), end)
    this.end = end + length
  }

  /** Ensures that `packed` has `bytes` free bytes, by starting a new buffer if necessary. */
  private reserve(bytes: number): void {
    if (this.end + bytes <= this.packed.length) return
    this.finishBuffer()
    this.packed = new Uint8Array(packBufferBytes)
    this.start = 0
    this.end = 0
  }

  private finishBuffer(): void {
    if (this.end > this.start) this.buffers.push(this.packed.subarray(this.start, this.end))
    this.start = this.end
  }
}

/**
 * The frames that one chunk completed. After an `invalidLength` the stream cannot be decoded further, because
 * the start of the next frame is unknown.
 */
export interface Decoded {
  readonly frames: Array<Uint8Array>
  /** The length that was announced, when it is 0 or over the limit. */
  readonly invalidLength: number | undefined
}

/**
 * Lets the receiver supply the buffer for a large frame (over 64 KiB) that spans chunks, which saves a copy.
 * `firstPart` holds the frame's bytes in its first chunk, without the length prefix. It begins with the RPC
 * prefix (`rpcPrefixBytes`), and `restBytes` is the frame's length after that.
 *
 * If the callback returns a buffer, the decoder writes the rest there and delivers only the RPC prefix as
 * the frame. If it returns undefined, the decoder delivers the whole frame.
 */
export type DestinationFor = (firstPart: Uint8Array, restBytes: number) => Uint8Array | undefined

/** The fixed prefix with which the `head` of every RPC frame starts: kind, request id and a length. */
const rpcPrefixBytes = 7
const largeFrameBytes = 64 * 1024

/**
 * Splits a byte stream into frames. Rejects a length of 0 or over `frameMaxBytes` before buffering the
 * frame.
 *
 * The decoder asks for the destination of a large frame in `releaseChunk`, or else when the frame's
 * second chunk arrives. By then the receiver has seen all preceding frames.
 */
export class Decoder {
  private readonly frameMaxBytes: number
  /** Returns the current callback, because the receiver and its callback may be attached later. */
  private readonly getDestinationFor: () => DestinationFor | undefined
  /** The size limit of the frame being decoded, or of the next one. */
  nextMaxBytes: number
  /** How many bytes of the length prefix have arrived. `length` is their value so far. */
  private lengthBytesRead = 0
  private length = 0
  /** How many bytes of the current frame have arrived, in `buffer`, `firstPart` or `destination`. */
  private filled = 0
  /** The received bytes, or only the RPC prefix if the frame has a `destination`. */
  private buffer: Uint8Array = noBytes
  /** The start of a large frame, as a view on its chunk, until a buffer is chosen for the frame. */
  private firstPart: Uint8Array | undefined
  /** The receiver's buffer for the bytes after the RPC prefix. */
  private destination: Uint8Array | undefined

  /** Whether a delivered frame is a view on the last chunk. */
  private isChunkReferenced = false

  constructor(
    frameMaxBytes: number,
    getDestinationFor: () => DestinationFor | undefined = () => undefined
  ) {
    this.frameMaxBytes = frameMaxBytes
    this.nextMaxBytes = frameMaxBytes
    this.getDestinationFor = getDestinationFor
  }

  /** Lowers the size limit for the next frame only. */
  limitNext(bytes: number): void {
    this.nextMaxBytes = Math.min(bytes, this.frameMaxBytes)
  }

  /** Takes the next bytes of the stream, and returns the frames that they complete. */
  push(chunk: Uint8Array): Decoded {
    const frames: Array<Uint8Array> = []
    this.isChunkReferenced = false
    let position = 0
    while (position < chunk.length) {
      position = this.readLength(chunk, position)
      if (this.lengthBytesRead < prefixBytes) break
      const { length } = this
      if (length === 0 || length > this.nextMaxBytes) return { frames, invalidLength: length }
      if (position === chunk.length) break
      const partBytes = Math.min(length - this.filled, chunk.length - position)
      const part = view(chunk, position, partBytes)
      position += partBytes
      const isWholeFrame = partBytes === length
      if (!isWholeFrame) {
        this.addPart(part)
        if (this.filled < length) break
      }
      this.isChunkReferenced ||= isWholeFrame
      frames.push(isWholeFrame ? part : this.buffer)
      this.reset()
    }
    return { frames, invalidLength: undefined }
  }

  /**
   * Copies the start of an incomplete large frame out of the last chunk. Call it after the receiver has
   * seen that chunk's frames. Returns whether the chunk's memory may be reused.
   */
  releaseChunk(): boolean {
    if (this.firstPart !== undefined) this.chooseBuffer(this.firstPart, 0)
    return !this.isChunkReferenced
  }

  /** True while a frame, including its length prefix, has arrived only in part. */
  get hasPartialFrame(): boolean {
    return this.lengthBytesRead > 0
  }

  /** The memory held for the incomplete frame. */
  get bufferedBytes(): number {
    return this.buffer.length + (this.firstPart?.length ?? 0)
  }

  private readLength(chunk: Uint8Array, from: number): number {
    let position = from
    while (this.lengthBytesRead < prefixBytes && position < chunk.length) {
      // Not a shift: the highest bit would make the length negative.
      this.length = this.length * 256 + chunk[position++]!
      this.lengthBytesRead++
    }
    return position
  }

  private addPart(part: Uint8Array): void {
    if (this.filled === 0 && this.length > largeFrameBytes && part.length >= rpcPrefixBytes) {
      this.firstPart = part
    } else {
      if (this.firstPart !== undefined) this.chooseBuffer(this.firstPart, part.length)
      if (this.destination === undefined) this.append(part)
      else this.destination.set(part, this.filled - rpcPrefixBytes)
    }
    this.filled += part.length
  }

  /** Chooses the buffer for a large frame and copies `firstPart` into it. `nextBytes` more bytes follow. */
  private chooseBuffer(firstPart: Uint8Array, nextBytes: number): void {
    this.firstPart = undefined
    this.destination = this.getDestinationFor()?.(firstPart, this.length - rpcPrefixBytes)
    if (this.destination === undefined) {
      this.buffer = new Uint8Array(
        Math.min(this.length, growthFactor * (firstPart.length + nextBytes))
      )
      this.buffer.set(firstPart)
    } else {
      this.buffer = firstPart.slice(0, rpcPrefixBytes)
      this.destination.set(firstPart.subarray(rpcPrefixBytes))
    }
  }

  private append(part: Uint8Array): void {
    const { buffer, filled } = this
    if (filled + part.length > buffer.length) {
      this.buffer = new Uint8Array(Math.min(this.length, growthFactor * (filled + part.length)))
      this.buffer.set(buffer.subarray(0, filled))
    }
    this.buffer.set(part, filled)
  }

  private reset(): void {
    this.nextMaxBytes = this.frameMaxBytes
    this.lengthBytesRead = 0
    this.length = 0
    this.filled = 0
    this.buffer = noBytes
    this.destination = undefined
  }
}

// A plain Uint8Array even when the chunk is a Node.js Buffer, whose slice() does not copy.
const view = (chunk: Uint8Array, from: number, length: number): Uint8Array =>
  new Uint8Array(chunk.buffer, chunk.byteOffset + from, length)
