/**
 * Connections between peers: mutual TLS 1.3, on a socket or inside the frames that a relaying node
 * forwards.
 */
import { PeerTransport } from "@distri/core/peer/PeerPlatform"
import * as Wire from "@distri/rpc/wire/Wire"
import * as Address from "@distri/rpc/transport/Address"
import * as FramedSocket from "@distri/rpc/transport/FramedSocket"
import { type Connection, ConnectionLost, cut } from "@distri/rpc/transport/Transport"
import * as TransportLimits from "@distri/rpc/transport/TransportLimits"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as os from "node:os"
import { Duplex } from "node:stream"
import type { Credentials } from "./credentials.ts"
import * as TlsSockets from "./tlsSockets.ts"

export const make = Effect.fnUntraced(function* (getCredentials: () => Credentials) {
  const limits = yield* TransportLimits.current
  const { dial, listen } = yield* TlsSockets.makeTransport(
    getCredentials,
    "peer",
    /* keyMismatchMessage */ "it is not a peer of this cloud"
  )
  return PeerTransport.of({
    dial,
    listen,
    addressesOf,
    tunnel: (relayConnection, side) => {
      const { remote } = relayConnection
      const socket = toDuplex(relayConnection).pipe(
        Effect.flatMap((stream) => TlsSockets.secureStream(stream, getCredentials(), side)),
        Effect.mapError(
          ({ message }) => new ConnectionLost({ remote, reason: "Broken", detail: message })
        )
      )
      return FramedSocket.make(socket, { remote, limits })
    }
  })
})

/** Expands a wildcard to this machine's addresses, IPv4 first. Not cached: a laptop changes networks. */
const addressesOf = (listenAddress: Address.Address): ReadonlyArray<Address.Address> => {
  const { host, port } = Address.parts(listenAddress)
  if (host !== "0.0.0.0" && host !== "::") return [listenAddress]
  const interfaceAddresses = Object.values(os.networkInterfaces())
    .flatMap((addresses = []) => addresses)
    // Only link-local IPv6 addresses have a non-zero `scopeid`.
    .filter(({ internal, scopeid }) => !internal && !scopeid)
  const ofFamily = (ipFamily: string) =>
    interfaceAddresses.filter(({ family }) => family === ipFamily).map(({ address }) => address)
  const hosts = [
    ...ofFamily("IPv4"),
    ...(host === "::" ? ofFamily("IPv6").map((ip) => `[${ip}]`) : [])
  ]
  return hosts.map((ip) => `${ip}:${port}`).filter(Address.is)
}

/**
 * Exposes a framed connection as a byte stream, with backpressure in both directions. Closing the scope
 * closes the stream and the connection.
 */
export const toDuplex = Effect.fnUntraced(function* (relayConnection: Connection) {
  const fork = yield* FiberSet.makeRuntime()
  const readRequested = Latch.makeUnsafe(false)
  const stream = new Duplex({
    read: () => void readRequested.openUnsafe(),
    writev: (writes, done) => {
      const bytes = Buffer.concat(writes.map(({ chunk }) => chunk))
      const frames = Wire.chunks(bytes)
      const sendFrames = Effect.forEach(frames, (frame) => relayConnection.send(frame))
      fork(Effect.match(sendFrames, { onSuccess: () => done(), onFailure: done }))
    }
  })
  // Aborting is safe: when the stream closes, TLS has either shut down cleanly or never will.
  const abort = cut(relayConnection)
  stream.once("close", () => fork(abort))
  yield* Effect.addFinalizer(() =>
    Effect.andThen(
      Effect.sync(() => stream.destroy()),
      abort
    )
  )
  const pushNextFrames = Effect.map(
    Effect.andThen(readRequested.await, relayConnection.receive),
    (frames) => {
      readRequested.closeUnsafe()
      for (const frame of frames) stream.push(frame)
    }
  )
  // When the connection ends or fails, `push(null)` ends the stream.
  fork(
    Effect.orElseSucceed(Effect.forever(pushNextFrames, { disableYield: true }), () =>
      stream.push(null)
    )
  )
  return stream
})
