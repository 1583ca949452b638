/** The baseline of the request benchmarks: length-prefixed JSON, with one write per event loop tick. */
import type { Socket } from "node:net"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { dial, listen } from "../tcp.ts"
import { messageOf } from "./Message.ts"

interface WireMessage {
  readonly id: number
  readonly value: unknown
}

const prefixBytes = 4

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
const attachFraming = (socket: Socket, onMessage: (message: WireMessage) => void) => {
  let unparsed: Buffer = Buffer.alloc(0)
  let unsent: Array<Buffer> = []
  socket.on("data", (chunk) => {
    unparsed = unparsed.length === 0 ? chunk : Buffer.concat([unparsed, chunk])
    let offset = 0
    while (unparsed.length >= offset + prefixBytes) {
      const end = offset + prefixBytes + unparsed.readUInt32BE(offset)
      if (unparsed.length < end) break
      onMessage(JSON.parse(unparsed.toString("utf8", offset + prefixBytes, end)))
      offset = end
    }
    unparsed = unparsed.subarray(offset)
  })
  return (message: WireMessage) => {
    const text = JSON.stringify(message)
    const textBytes = Buffer.byteLength(text)
    const buffer = Buffer.allocUnsafe(prefixBytes + textBytes)
    buffer.writeUInt32BE(textBytes)
    buffer.write(text, prefixBytes)
    // Only the first frame of a tick schedules the write.
    if (unsent.push(buffer) > 1) return
    setImmediate(() => {
      socket.write(Buffer.concat(unsent))
      unsent = []
    })
  }
}
