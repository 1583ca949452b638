/** Speaks the protocol without a `Client`, over TCP or the WebSocket, so that it can send what none would. */
import { release } from "@distri/rpc/wire/release"
import * as Handshake from "@distri/rpc/wire/Handshake"
import * as Wire from "@distri/rpc/wire/Wire"
import { Result } from "effect"
import * as net from "node:net"
import { WebSocket } from "ws"
import { utf8 } from "../../../harness/badInput.ts"
import { messageBytesMax, path, subprotocol } from "../../src/websocket/wire.ts"

export interface Request {
  readonly target: Wire.Target
  readonly user?: string | undefined
  readonly body: Uint8Array
}

export const hello = utf8(JSON.stringify({ distri: 1, protocol: Handshake.protocol, release }))

export const framesOf = ({ body, target, user }: Request): Array<Uint8Array> => {
  const head = {
    target,
    size: body.length,
    remainingMs: 5000,
    idempotencyKey: undefined,
    log: "",
    seen: 0
  }
  const first = Wire.encodeRequest(1, user ? { ...head, user } : head)
  if (body.length <= Wire.inlineMaxBytes) return [Buffer.concat([first, body])]
  const chunks = Wire.chunks(body).map((part) => Buffer.concat([Wire.encodeChunk(1), part]))
  return [new Uint8Array(first), ...chunks]
}

const withLength = (frame: Uint8Array) => {
  const bytes = Buffer.concat([Buffer.alloc(4), frame])
  bytes.writeUInt32BE(frame.length)
  return bytes
}

const probeId = 2 ** 31

/**
 * Sends `frames` on a new connection to `address`, a node's or a gateway's. Returns the outcome of the first
 * reply, or `closed`. Frames that may not be a request get no reply, so with `probes` an answer to a probe counts.
 */
export const exchange = (address: string, frames: ReadonlyArray<Uint8Array>, probes: boolean) =>
  new Promise<string>((resolve) => {
    const probe = probes ? [Wire.encodeProbe(probeId, "")] : []
    const bytes = Buffer.concat([...frames, ...probe].map(withLength))
    let received = Buffer.alloc(0)
    let isHello = true
    const end = (outcome: string) => {
      resolve(outcome)
      close()
    }
    const onData = (data: Buffer) => {
      received = Buffer.concat([received, data])
      while (received.length >= 4 && received.length >= 4 + received.readUInt32BE()) {
        const frame = received.subarray(4, 4 + received.readUInt32BE())
        received = received.subarray(4 + frame.length)
        const message = Result.getOrUndefined(Wire.decode(frame))
        if (isHello) isHello = false
        else if (message?._tag === "Load") end("ignored")
        else if (message?._tag === "Reply") end(message.head.refusal?._tag ?? message.head.outcome)
      }
    }
    const close = (address.startsWith("http") ? overWebSocket : overTcp)(
      address,
      bytes,
      onData,
      () => end("closed")
    )
  })

/** Returns a function that closes the connection. */
type Send = (
  address: string,
  bytes: Buffer,
  onData: (data: Buffer) => void,
  onClose: () => void
) => () => void

const overTcp: Send = (address, bytes, onData, onClose) => {
  const { hostname, port } = new URL(`tcp://${address}`)
  const socket = net.connect(Number(port), hostname)
  socket.on("data", onData).on("error", onClose).on("close", onClose).write(bytes)
  return () => socket.destroy()
}

const overWebSocket: Send = (url, bytes, onData, onClose) => {
  const socket = new WebSocket(url + path, subprotocol)
  // The greeting is a text message.
  socket.on("message", (data: Buffer, isBinary) => isBinary && onData(data))
  socket.on("error", onClose).on("close", onClose)
  socket.on("open", () => {
    for (let at = 0; at < bytes.length; at += messageBytesMax)
      socket.send(bytes.subarray(at, at + messageBytesMax))
  })
  return () => socket.terminate()
}
