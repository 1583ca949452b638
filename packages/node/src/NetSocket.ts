/**
 * Adapts a Node.js socket to `ByteSocket`. For speed, events are delivered by plain callbacks, without
 * fibers.
 *
 * `BulkMemory` reduces garbage collection during large transfers: it counts their bytes and frees their
 * buffers.
 */
import type { ByteSocket, Events } from "@distri/rpc/transport/ByteSocket"
import { local, type Proof } from "@distri/rpc/transport/Proof"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type * as net from "node:net"
import * as BulkMemory from "./process/bulkMemory.ts"

/** The minimum free space offered to a read, so that large transfers need fewer reads. */
const freeSpaceMinBytes = 64 * 1024
/**
 * One full TLS record. A read of this size indicates a bulk transfer, for which a dedicated buffer is cheaper
 * than copying.
 */
const bulkReadMinBytes = 16 * 1024

/** The size of a dedicated buffer: enough to receive one chunk of a large body in one read. */
const dedicatedBytes = 256 * 1024

/** The read buffer shared by all sockets whose `ReadBuffer` has no dedicated buffer. */
const sharedBuffer = Buffer.allocUnsafeSlow(freeSpaceMinBytes)
const slabBytes = 128 * 1024
/** Small reads are copied into this slab back to back, to avoid one allocation per read. */
let slab = Buffer.alloc(0)
let slabOffset = 0

/** Copies the first `bytes` of `sharedBuffer`, which the next read overwrites. */
const copyToSlab = (bytes: number): Uint8Array => {
  if (slab.length - slabOffset < bytes) {
    slab = Buffer.allocUnsafeSlow(slabBytes)
    slabOffset = 0
  }
  const start = slabOffset
  slabOffset += bytes
  sharedBuffer.copy(slab, start, 0, bytes)
  return slab.subarray(start, slabOffset)
}

/**
 * Supplies the read buffers of one socket. By default Node.js allocates 64 KiB per read, which costs more
 * than all other processing of a small frame. During a bulk transfer the socket gets a dedicated buffer,
 * and keeps it until it is nearly full.
 *
 * Works for outgoing connections only: Node.js servers have no `onread` option.
 */
export class ReadBuffer {
  private dedicatedBuffer: Buffer | undefined
  private filledBytes = 0
  private isBulk = false
  /** Receives each read. `fromNet` sets it when the socket is started. */
  onBytes: Events["onData"] = () => {}

  /** To be passed to `net.connect`. */
  readonly onread: net.OnReadOpts = {
    buffer: () => {
      const needsOtherBuffer =
        this.dedicatedBuffer === undefined
          ? this.isBulk
          : this.dedicatedBuffer.length - this.filledBytes < freeSpaceMinBytes
      if (needsOtherBuffer) {
        this.dedicatedBuffer = this.isBulk ? Buffer.allocUnsafeSlow(dedicatedBytes) : undefined
        this.filledBytes = 0
      }
      return this.dedicatedBuffer?.subarray(this.filledBytes) ?? sharedBuffer
    },
    callback: (bytes) => {
      this.isBulk = bytes >= bulkReadMinBytes
      const start = this.filledBytes
      if (this.dedicatedBuffer !== undefined) this.filledBytes += bytes
      const chunk = this.dedicatedBuffer?.subarray(start, this.filledBytes) ?? copyToSlab(bytes)
      // `true` means that the receiver has copied the chunk, so its memory can be reused.
      if (this.onBytes(chunk) === true) {
        BulkMemory.countReceived(bytes)
        this.filledBytes = start
      }
      // Returning false would pause the socket.
      return true
    }
  }
}

/** A smaller read holds too few requests to justify yielding to the event loop. */
const yieldMinBytes = 2048

/**
 * Pauses and resumes a socket. `readAsStream` is for a socket without a `ReadBuffer`: after a large read, it
 * pauses the socket for one event loop tick so that the replies are sent.
 *
 * Node.js delivers all received TLS records in one tick, but sends only the first write of that tick
 * immediately. Without the pause, the client would be idle until the node had answered all records.
 */
const makeReader = (socket: net.Socket) => {
  let isPausedByReceiver = true
  const resumeUnlessPaused = () => {
    if (!isPausedByReceiver) socket.resume()
  }
  return {
    readAsStream: (onData: Events["onData"]) =>
      socket.on("data", (chunk: Buffer) => {
        const queuedBytesBefore = socket.writableLength
        const { length } = chunk
        // `true` means that the receiver has copied the chunk.
        if (onData(chunk) === true && length >= bulkReadMinBytes) {
          BulkMemory.countReceived(length)
          BulkMemory.free(chunk)
        }
        // Pause only if the read was large, and handling it queued replies.
        if (length < yieldMinBytes || socket.writableLength <= queuedBytesBefore) return
        socket.pause()
        setImmediate(resumeUnlessPaused)
      }),
    resume: () => {
      isPausedByReceiver = false
      socket.resume()
    },
    pause: () => {
      isPausedByReceiver = true
      socket.pause()
    }
  }
}

/**
 * Takes ownership of a connected socket, which must be paused or not yet reading. Pass `readBuffer` if the
 * socket was opened with its `onread`. Without `proof`, the other end is trusted as a process on this
 * machine. The socket delivers data only after both `start` and `resume`.
 */
export const fromNet = (
  socket: net.Socket,
  readBuffer?: ReadBuffer,
  proof: Proof = local
): Effect.Effect<ByteSocket, never, Scope.Scope> => {
  const reader = makeReader(socket)
  return Effect.acquireRelease(
    Effect.succeed<ByteSocket>({
      proof,
      start: ({ onError, onData, onDrain, onEnd }) => {
        // On Node.js 22.19, `tls.connect` ignores the option `noDelay`.
        socket.setNoDelay(true)
        socket.pause()
        if (readBuffer === undefined) reader.readAsStream(onData)
        else readBuffer.onBytes = onData
        socket.on("drain", onDrain)
        socket.on("end", onEnd)
        socket.on("error", ({ message }) => onError(message))
        socket.on("close", () => onError("it was cut"))
        // The socket may have closed before the listeners were attached.
        if (socket.destroyed) onError("it was cut")
      },
      resume: reader.resume,
      pause: reader.pause,
      write: (chunks) => {
        if (chunks.length === 1) return socket.write(chunks[0])
        socket.cork()
        let canWriteMore = true
        for (const chunk of chunks) canWriteMore = socket.write(chunk)
        socket.uncork()
        return canWriteMore
      },
      end: () => void socket.end(),
      destroy: () => void socket.destroy(),
      // `setImmediate` runs after pending reads, so all replies to one read are flushed together.
      defer: (flush) => void setImmediate(flush)
    }),
    () => Effect.sync(() => socket.destroySoon())
  )
}
