/** The WebSocket's wire format, for both ends. Binary messages carry the same byte stream as TCP does. */
import { Address } from "@distri/rpc/transport/Address"
import type { ByteSocket } from "@distri/rpc/transport/ByteSocket"
import * as Base64Url from "effect/encoding/Base64Url"
import { constVoid } from "effect/Function"
import * as Result from "effect/Result"

export const path = "/distri"
export const subprotocol = "distri"
export const messageBytesMax = 64 * 1024

/** To its clients, the gateway is the only node of the cloud. This address stands for its URL. */
export const address = Address.make("gateway:0")

const tokenPrefix = "bearer."

/** As a subprotocol, it offers new tokens. As a text message, the gateway asks for one. */
export const renewal = "renew"

/** A gateway of 0.6.0 sends a `Greeting` only to a page that offers this subprotocol. */
const greeting = "greet"

/** A text message in JSON, before the handshake and after each new token. Its sender also keeps `Position`s. */
export interface Greeting {
  /** The token that was checked, or the empty string. */
  readonly token: string
  /** Stands for its user. Absent if the login is refused. */
  readonly user?: string | undefined
}

/** The `user` of a page without a login. */
export const nobody = "nobody"

/** Who has made a call. Each field that is there must fit the user of the connection. */
export interface Claim {
  readonly user?: string | undefined
  readonly token?: string | undefined
}

export const claimToHeaders = ({ token, user }: Claim): Record<string, string> => ({
  ...(user !== undefined && { "distri-user": user }),
  ...(token !== undefined && { "distri-token": token })
})

export const claimFromHeaders = (headers: Readonly<Record<string, string>> = {}): Claim => ({
  user: headers["distri-user"],
  token: headers["distri-token"]
})

/** Browsers cannot set WebSocket headers, and URLs end up in logs, so a subprotocol carries the token. */
export const protocolsFor = (token: string | undefined, canRenew = false): Array<string> => [
  subprotocol,
  greeting,
  ...(token ? [tokenPrefix + Base64Url.encode(token)] : []),
  ...(canRenew ? [renewal] : [])
]

export const offers = (protocol: string, protocolHeader = ""): boolean =>
  protocolHeader.split(/[ ,]+/).includes(protocol)

/** The inverse of `protocolsFor`: finds the token in the header `Sec-WebSocket-Protocol`. */
export const tokenIn = (protocolHeader = ""): string | undefined => {
  const offered = protocolHeader.split(/[ ,]+/).find((protocol) => protocol.startsWith(tokenPrefix))
  return offered && Result.getOrUndefined(Base64Url.decodeString(offered.slice(tokenPrefix.length)))
}

/** The part of the standard `WebSocket` interface that the package `ws` has too. */
interface StandardSocket {
  binaryType: string
  send(data: Uint8Array): void
  close(): void
  addEventListener(type: "message" | "close" | "error", listener: (event: object) => void): void
}

/**
 * The standard interface has no backpressure. In a browser, RPC flow control bounds the buffers. `takeText`
 * returns whether a text message was expected.
 */
export const toByteSocket = (
  socket: StandardSocket,
  takeText: (text: string) => boolean
): ByteSocket => ({
  start: ({ onError, onData, onEnd }) => {
    socket.binaryType = "arraybuffer"
    socket.addEventListener("message", (event) => {
      const { data } = event as { readonly data: ArrayBuffer | string }
      if (typeof data === "string") {
        if (!takeText(data)) onError("it sent a text message")
      } else if (data.byteLength > 0) onData(new Uint8Array(data))
    })
    socket.addEventListener("close", onEnd)
    socket.addEventListener("error", () => onError("the WebSocket failed"))
  },
  write: (buffers) => {
    for (const buffer of buffers)
      for (let at = 0; at < buffer.length; at += messageBytesMax)
        socket.send(buffer.subarray(at, at + messageBytesMax))
    return true
  },
  pause: constVoid,
  resume: constVoid,
  end: () => socket.close(),
  destroy: () => socket.close(),
  defer: (flush) => queueMicrotask(flush)
})
