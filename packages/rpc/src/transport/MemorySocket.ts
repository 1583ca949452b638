/**
 * Two sockets joined in memory: what one writes the other reads.
 *
 * The pair behaves like TCP where it matters: writes are split into segments, a slow reader applies
 * backpressure, each direction closes separately, and both sides notice a reset. Every write is copied,
 * so the two sides never share memory.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Socket from "effect/socket/Socket"

const segmentMaxBytes = 16 * 1024
/** While more bytes than this are unread, a write completes only after the next read. */
const unreadMaxBytes = 64 * 1024

export interface MemorySocketPair {
  readonly left: Socket.Socket
  readonly right: Socket.Socket
  /** Resets the connection: bytes in flight are lost, and both sides fail. */
  readonly reset: Effect.Effect<void>
}

export const makePair: Effect.Effect<MemorySocketPair> = Effect.sync(() => {
  const toRight = makePipe()
  const toLeft = makePipe()
  const reset = Effect.sync(() => {
    toRight.reset()
    toLeft.reset()
  })
  return {
    left: makeSocket(toLeft, toRight, reset),
    right: makeSocket(toRight, toLeft, reset),
    reset
  }
})

interface Pipe {
  readonly read: Effect.Effect<Arr.NonEmptyReadonlyArray<Uint8Array>, Socket.SocketError>
  readonly write: (chunks: ReadonlyArray<Uint8Array>) => Effect.Effect<void, Socket.SocketError>
  readonly end: () => void
  readonly reset: () => void
}

const makePipe = (): Pipe => {
  const readable = Latch.makeUnsafe(false)
  const writable = Latch.makeUnsafe(true)
  let segments: Array<Uint8Array> = []
  let unreadBytes = 0
  let endReason: Socket.SocketError | undefined

  const read: Pipe["read"] = Effect.suspend(() => {
    if (Arr.isArrayNonEmpty(segments)) {
      const batch = segments
      segments = []
      unreadBytes = 0
      writable.openUnsafe()
      return Effect.succeed(batch)
    }
    if (endReason !== undefined) return Effect.fail(endReason)
    readable.closeUnsafe()
    return readable.whenOpen(read)
  })

  const failIfReset = Effect.suspend(() =>
    endReason === abnormalClose ? Effect.fail(writeError) : Effect.void
  )

  const endWith = (reason: Socket.SocketError) => {
    endReason = reason
    readable.openUnsafe()
    writable.openUnsafe()
  }

  return {
    read,
    write: (chunks) =>
      Effect.suspend(() => {
        if (endReason !== undefined) return Effect.fail(writeError)
        for (const segment of chunks.flatMap(toSegments)) {
          segments.push(segment)
          unreadBytes += segment.length
        }
        if (unreadBytes > unreadMaxBytes) writable.closeUnsafe()
        readable.openUnsafe()
        return writable.whenOpen(failIfReset)
      }),
    end: () => {
      if (endReason === undefined) endWith(normalClose)
    },
    reset: () => {
      segments = []
      endWith(abnormalClose)
    }
  }
}

const makeSocket = (incoming: Pipe, outgoing: Pipe, reset: Effect.Effect<void>): Socket.Socket => {
  const writer: Socket.Writer = {
    writeAll: (chunks) => outgoing.write(chunks.map(toBytes)),
    // A `CloseEvent` aborts the connection. To close only this direction, release the writer.
    write: (chunk) => (Socket.isCloseEvent(chunk) ? reset : outgoing.write([toBytes(chunk)]))
  }
  const reader: Socket.Reader = {
    pull: incoming.read,
    upgrade: Socket.SocketUpgradeError.unsupported
  }
  return Socket.make({
    reader: Effect.acquireRelease(Effect.succeed(reader), () =>
      Effect.sync(() => {
        outgoing.end()
        // Drops the unread bytes, and makes further writes by the other side fail.
        incoming.reset()
      })
    ),
    writer: Effect.acquireRelease(Effect.succeed(writer), () => Effect.sync(outgoing.end))
  })
}

const closeError = (code: number) =>
  new Socket.SocketError({ reason: new Socket.SocketCloseError({ code }) })

// Effect's `Socket` uses the close codes of WebSocket.
const normalClose = closeError(1000)
const abnormalClose = closeError(1006)
const writeError = new Socket.SocketError({
  reason: new Socket.SocketWriteError({ cause: new Error("the other side is gone") })
})

const toBytes = (chunk: Uint8Array | string): Uint8Array =>
  typeof chunk === "string" ? new TextEncoder().encode(chunk) : chunk

const toSegments = (chunk: Uint8Array): Array<Uint8Array> => {
  const segments: Array<Uint8Array> = []
  for (let at = 0; at < chunk.length; at += segmentMaxBytes) {
    segments.push(new Uint8Array(chunk.subarray(at, at + segmentMaxBytes)))
  }
  return segments
}
