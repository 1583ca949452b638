/**
 * A baseline for the bulk benchmark: the server echoes length-prefixed bodies over TCP. Like Distri, each
 * side assembles a whole body in memory before passing it on.
 */
import type { Socket } from "node:net"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { dial, listen } from "../tcp.ts"
import { bodyBytesOf } from "./bulk.ts"

const bodyBytes = bodyBytesOf(import.meta.url)

export const serve = () =>
  listen((socket) => {
    const onChunk = makeBodyReader((body) => send(socket, body))
    socket.on("data", onChunk)
  })

export const connect: Contender["connect"] = async (port) => {
  const pendingReplies: Array<() => void> = []
  const onChunk = makeBodyReader(() => pendingReplies.shift()!())
  // One buffer for all reads: each chunk is copied before the next read.
  const buffer = Buffer.alloc(256 * 1024)
  const socket = await dial(port, {
    onread: {
      buffer,
      callback: (length) => {
        onChunk(buffer.subarray(0, length))
        return true
      }
    }
  })
  const body = new Uint8Array(bodyBytes).fill(7)
  return loopPromise(
    () =>
      new Promise<void>((resolve) => {
        pendingReplies.push(resolve)
        send(socket, body)
      })
  )
}

const send = (socket: Socket, body: Uint8Array) => {
  const prefix = Buffer.allocUnsafe(4)
  prefix.writeUInt32BE(body.length)
  socket.cork()
  socket.write(prefix)
  socket.write(body)
  socket.uncork()
}

/** Returns a function that takes chunks as they arrive, and calls `onBody` with each complete body. */
const makeBodyReader = (onBody: (body: Uint8Array) => void) => {
  const prefix = new Uint8Array(4)
  /** The buffer being filled: the length prefix or the body. */
  let target = prefix
  let filledBytes = 0
  return (chunk: Uint8Array) => {
    for (let offset = 0; offset < chunk.length;) {
      const part = chunk.subarray(offset, offset + target.length - filledBytes)
      target.set(part, filledBytes)
      filledBytes += part.length
      offset += part.length
      if (filledBytes < target.length) return
      filledBytes = 0
      if (target === prefix) {
        target = Buffer.allocUnsafeSlow(Buffer.from(prefix.buffer).readUInt32BE())
      } else {
        onBody(target)
        target = prefix
      }
    }
  }
}
