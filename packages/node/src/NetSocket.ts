/**
 * A socket of Node.js as a `ByteSocket`: its events are plain calls all the way.
 */
import type { ByteSocket, Events } from "@distri/core/transport/ByteSocket"
import { local, type Proof } from "@distri/core/transport/Proof"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type * as net from "node:net"
import * as BulkMemory from "./internal/bulkMemory.ts"

const slabBytes = 128 * 1024
/** A read has at least this much room: bulk comes in fewer reads. */
const roomBytes = 64 * 1024
/** After such a read, a full record of TLS, a copy of the next one would cost more than memory of its own. */
const bulkBytes = 16 * 1024

/** Of a socket that brings bulk: a part of a large body in one read. */
const ownBytes = 256 * 1024

/** All sockets that bring little read into this, one after the other. */
const room = Buffer.allocUnsafeSlow(roomBytes)
/** What they brought, side by side. */
let slab = Buffer.alloc(0)
let filled = 0

/** Copies the first `bytes` of `room`, which the next read overwrites. */
const copied = (bytes: number): Uint8Array => {
  if (slab.length - filled < bytes) {
    slab = Buffer.allocUnsafeSlow(slabBytes)
    filled = 0
  }
  const start = filled
  filled += bytes
  room.copy(slab, start, 0, bytes)
  return slab.subarray(start, filled)
}

/**
 * Where the reads of one socket go. Without it Node.js allocates 64 KiB for each of them, which costs more than
 * all else that happens to a small frame. A socket that brings bulk has memory of its own while it does.
 *
 * Only a socket that this process opens can have it: Node.js has no such option for a server.
 *
 * @category models
 * @since 0.1.0
 */
export class ReadBuffer {
  private own: Buffer | undefined
  private filled = 0
  private isBulk = false
  onBytes: Events["onBytes"] = () => {}

  /** To be passed to `net.connect`. */
  readonly onread: net.OnReadOpts = {
    buffer: () => {
      if (this.own === undefined ? this.isBulk : this.own.length - this.filled < roomBytes) {
        this.own = this.isBulk ? Buffer.allocUnsafeSlow(ownBytes) : undefined
        this.filled = 0
      }
      return this.own?.subarray(this.filled) ?? room
    },
    callback: (bytes) => {
      this.isBulk = bytes >= bulkBytes
      const start = this.filled
      if (this.own !== undefined) this.filled += bytes
      const chunk = this.own?.subarray(start, this.filled) ?? copied(bytes)
      if (this.onBytes(chunk) === true) {
        BulkMemory.count(bytes)
        this.filled = start
      }
      return true
    }
  }
}

/** A smaller read holds too few requests to be worth a turn of the event loop. */
const batchBytes = 2048

/**
 * Reads a socket as a stream, and lets the answers to a large read leave before the next read is handed out.
 *
 * TLS hands out all records that have arrived in one turn, but sends only the first write of that turn at once.
 * Without a break between records, the caller would idle until the node had answered all of them.
 */
const makeReader = (socket: net.Socket) => {
  let isPaused = true
  const goOn = () => {
    if (!isPaused) socket.resume()
  }
  return {
    start: (onBytes: Events["onBytes"]) =>
      socket.on("data", (chunk: Buffer) => {
        const unsent = socket.writableLength
        const { length } = chunk
        if (onBytes(chunk) === true && length >= bulkBytes) {
          BulkMemory.count(length)
          BulkMemory.free(chunk)
        }
        if (length < batchBytes || socket.writableLength <= unsent) return
        socket.pause()
        setImmediate(goOn)
      }),
    resume: () => {
      isPaused = false
      socket.resume()
    },
    pause: () => {
      isPaused = true
      socket.pause()
    }
  }
}

/**
 * Takes over a connected socket, which is paused or has not begun to read. `reads`: what it was opened
 * with, if anything. `proof`: what is proved of the other end.
 *
 * @category constructors
 * @since 0.1.0
 */
export const fromNet = (
  socket: net.Socket,
  reads?: ReadBuffer,
  proof: Proof = local
): Effect.Effect<ByteSocket, never, Scope.Scope> => {
  const reader = makeReader(socket)
  return Effect.acquireRelease(
    Effect.succeed<ByteSocket>({
      proof,
      start: ({ onBroken, onBytes, onDrain, onEnd }) => {
        // On Node.js 22.19, `tls.connect` ignores the option `noDelay`.
        socket.setNoDelay(true)
        socket.pause()
        if (reads === undefined) reader.start(onBytes)
        else reads.onBytes = onBytes
        socket.on("drain", onDrain)
        socket.on("end", onEnd)
        socket.on("error", ({ message }) => onBroken(message))
        socket.on("close", () => onBroken("it was cut"))
        // Its last event was before this call.
        if (socket.destroyed) onBroken("it was cut")
      },
      resume: reader.resume,
      pause: reader.pause,
      write: (pieces) => {
        if (pieces.length === 1) return socket.write(pieces[0])
        socket.cork()
        let takesMore = true
        for (const piece of pieces) takesMore = socket.write(piece)
        socket.uncork()
        return takesMore
      },
      end: () => void socket.end(),
      cut: () => void socket.destroy(),
      // After what has been read: all answers to one read leave together.
      later: (flush) => void setImmediate(flush)
    }),
    () => Effect.sync(() => socket.destroySoon())
  )
}
