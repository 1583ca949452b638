/**
 * Dialling, listening and socket error messages, shared by the TCP and TLS transports.
 */
import * as Acceptor from "@distri/rpc/transport/Acceptor"
import * as Address from "@distri/rpc/transport/Address"
import type { ByteSocket } from "@distri/rpc/transport/ByteSocket"
import * as FramedSocket from "@distri/rpc/transport/FramedSocket"
import {
  DialFailed,
  ListenFailed,
  type Listener,
  type Transport
} from "@distri/rpc/transport/Transport"
import type { TransportLimits } from "@distri/rpc/transport/TransportLimits"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as NetAddress from "effect/net/NetAddress"
import * as Predicate from "effect/Predicate"
import type * as Scope from "effect/Scope"
import type * as net from "node:net"

/** Takes ownership of an incoming socket. */
export type Accept = (socket: net.Socket) => Effect.Effect<ByteSocket, unknown, Scope.Scope>

/** Builds a transport's `dial` from `open`, by adding the dial timeout and framing. */
export const dial =
  (
    limits: TransportLimits,
    open: (address: Address.Address) => Effect.Effect<ByteSocket, DialFailed, Scope.Scope>
  ): Transport["Service"]["dial"] =>
  (address) =>
    FramedSocket.make(
      open(address).pipe(
        Effect.timeoutOrElse({
          duration: limits.dialTimeout,
          orElse: () => {
            const reason = `no answer within ${Duration.format(limits.dialTimeout)}`
            return Effect.fail(new DialFailed({ address, reason, isRefused: false }))
          }
        })
      ),
      { remote: address, limits }
    )

/** Listens on `address`. Pass `host` if the host name has already been resolved. */
export const listen = Effect.fnUntraced(function* (
  limits: TransportLimits,
  toByteSocket: Accept,
  address: Address.Address,
  host: string = Address.parts(address).host
): Effect.fn.Return<Listener, ListenFailed, Scope.Scope> {
  const { port } = Address.parts(address)
  const server = yield* NodeSocketServer.make({ host, port, noDelay: true }).pipe(
    Effect.mapError((error) => toListenFailed(address, error.reason.cause))
  )
  const acceptor = yield* Acceptor.make(limits)
  const run: Listener["run"] = (handler) =>
    server
      .run(() =>
        Effect.flatMap(acceptedSocket, (socket) =>
          acceptor.accept(toByteSocket(socket), remoteName(socket), handler)
        )
      )
      .pipe(Effect.orDie, Effect.ensuring(acceptor.closeAll))
  return { address: boundAddress(address, server.address), run }
})

// The server provides the socket to each handler, but its type does not declare that.
const acceptedSocket = NodeSocket.NetSocket as unknown as Effect.Effect<net.Socket>

const remoteName = ({ remoteAddress, remotePort }: net.Socket) =>
  remoteAddress === undefined ? "a disconnected client" : `${remoteAddress}:${remotePort}`

// Keeps the requested host name, so that a client of `localhost` need not know which IP family was bound.
const boundAddress = (requested: Address.Address, bound: NetAddress.SocketAddress) =>
  bound._tag === "UnixPathAddress" ? requested : Address.withPort(requested, bound.port)

/** Waits until the socket emits `event`, or fails with `DialFailed`. */
export const awaitConnected = (
  socket: net.Socket,
  event: "connect" | "secureConnect",
  address: Address.Address,
  describeError: (error: Error) => string = describeDialError
): Effect.Effect<void, DialFailed> =>
  Effect.callback((resume) => {
    let isTcpConnected = false
    socket.once("connect", () => (isTcpConnected = true))
    socket.once(event, () => resume(Effect.void))
    // Never removed: an error event without a listener would crash the process.
    socket.on("error", (error) => {
      const isRefused = codeOf(error) === "ECONNREFUSED"
      // If TCP connected but TLS failed, the remote end has another key or protocol.
      const isMismatch = isTcpConnected && !isNetworkError(error)
      resume(
        Effect.fail(
          new DialFailed({ address, reason: describeError(error), isRefused, isMismatch })
        )
      )
    })
  })

/** Whether the connection broke, as when a node stops in mid-handshake. Other errors come from TLS. */
const isNetworkError = (error: Error) => "syscall" in error || codeOf(error) === "ECONNRESET"

export const codeOf = (cause: unknown): string =>
  Predicate.hasProperty(cause, "code") && typeof cause.code === "string" ? cause.code : ""

export const describeDialError = (error: Error): string => {
  switch (codeOf(error)) {
    case "ECONNREFUSED":
      return "nothing listens there"
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return "no machine of this name is known"
    case "EHOSTUNREACH":
    case "ENETUNREACH":
      return "there is no route to this machine"
    case "ETIMEDOUT":
      return "the machine did not answer"
    default:
      return messageOf(error)
  }
}

export const toListenFailed = (address: Address.Address, cause: unknown): ListenFailed => {
  const { host, port } = Address.parts(address)
  switch (codeOf(cause)) {
    case "EADDRINUSE":
      return new ListenFailed({
        address,
        reason: "AddressInUse",
        detail: `port ${port} of ${host} is in use; stop the other process or choose another port`
      })
    case "EADDRNOTAVAIL":
    case "EAFNOSUPPORT":
    case "ENOTFOUND":
      return new ListenFailed({
        address,
        reason: "NotSupported",
        detail: `this machine has no address ${host}; listen on 127.0.0.1:${port}`
      })
    case "EACCES":
      return new ListenFailed({
        address,
        reason: "Other",
        detail: `port ${port} needs elevated privileges; choose a port from 1024 up`
      })
    default:
      return new ListenFailed({ address, reason: "Other", detail: messageOf(cause) })
  }
}

const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : `${cause}`)
