/** The baseline of the request benchmarks: length-prefixed JSON, with one write per event loop tick. */
import type { Socket } from "node:net"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { dial, listen } from "../tcp.ts"
import { messageOf } from "./Message.ts"

interface Message {
  readonly id: number
  readonly value: unknown
}

export const serve = () =>
  listen((socket) => {
    const send = attachFraming(socket, (message) => send(message))
  })

export const connect: Contender["connect"] = async (port) => {
  const { value: payload } = messageOf(import.meta.url)
  const pendingRequests = new Map<number, (value: unknown) => void>()
  const send = attachFraming(await dial(port), ({ id, value }) => {
    pendingRequests.get(id)!(value)
    pendingRequests.delete(id)
  })
  let lastId = 0
  return loopPromise(
    () =>
      new Promise((resolve) => {
        pendingRequests.set(++lastId, resolve)
        send({ id: lastId, value: payload })
      })
  )
}

/** Reads messages from `socket`, and returns a function that sends one. */
const attachFraming = (socket: Socket, onMessage: (message: Message) => void) => {
  let unparsed: Buffer = Buffer.alloc(0)
  let frames: Array<Buffer> = []
  socket.on("data", (chunk) => {
    unparsed = unparsed.length === 0 ? chunk : Buffer.concat([unparsed, chunk])
    let offset = 0
    while (
      unparsed.length >= offset + 4 &&
      unparsed.length >= offset + 4 + unparsed.readUInt32BE(offset)
    ) {
      const end = offset + 4 + unparsed.readUInt32BE(offset)
      onMessage(JSON.parse(unparsed.toString("utf8", offset + 4, end)))
      offset = end
    }
    unparsed = unparsed.subarray(offset)
  })
  return (message: Message) => {
    const text = JSON.stringify(message)
    const bytes = Buffer.byteLength(text)
    const buffer = Buffer.allocUnsafe(4 + bytes)
    buffer.writeUInt32BE(bytes)
    buffer.write(text, 4)
    // Only the first frame of a tick schedules the write.
    if (frames.push(buffer) > 1) return
    setImmediate(() => {
      socket.write(Buffer.concat(frames))
      frames = []
    })
  }
}
