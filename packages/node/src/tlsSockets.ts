/** Runs both sides of the TLS 1.3 handshake and explains its failures. Used by nodes, clients and peers. */
import * as Address from "@distri/rpc/transport/Address"
import type { Proof } from "@distri/rpc/transport/Proof"
import { Transport } from "@distri/rpc/transport/Transport"
import * as TransportLimits from "@distri/rpc/transport/TransportLimits"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type * as net from "node:net"
import type { Duplex } from "node:stream"
import * as tls from "node:tls"
import * as NetSocket from "./NetSocket.ts"
import * as Credentials from "./credentials.ts"
import { Lookup } from "./machine.ts"
import * as NetTransport from "./netTransport.ts"
import { sharedLookup } from "./sharedLookup.ts"

/** The application protocol that both ends negotiate. */
const ALPNProtocols = ["distri/1"]

/** The timeout of an incoming handshake. Equals the default dial timeout. */
const handshakeTimeout = "5 seconds"

/** Handshakes started per event loop tick. Each blocks for 1 to 3 ms, so more would delay Raft. */
const handshakesPerTickMax = 16

/**
 * A listener that is at `connectionsMax` still completes the handshake of this many more connections, so that
 * it can close them cleanly. It destroys any further socket without a handshake.
 */
const excessConnectionsMax = 64

/** What a dial expects to reach. For a peer, the caller must check the identity in `Connection.proof`. */
type RemoteKind = "node" | "peer"

/**
 * `getCredentials` is called for each connection. `keyMismatchMessage` is the reason in the dial error if the
 * remote certificate belongs to another cloud.
 */
export const makeTransport = Effect.fnUntraced(function* (
  getCredentials: () => Credentials.Credentials,
  remoteKind: RemoteKind,
  keyMismatchMessage: string
) {
  const limits = yield* TransportLimits.current
  const lookup = sharedLookup(yield* Lookup)
  const openSocket = Effect.fnUntraced(function* (address: Address.Address) {
    const readBuffer = new NetSocket.ReadBuffer()
    const connectOptions = {
      ...Address.parts(address),
      lookup,
      noDelay: true,
      onread: readBuffer.onread
    }
    const socket = yield* startClientHandshake(connectOptions, getCredentials(), remoteKind)
    yield* NetTransport.awaitConnected(socket, "secureConnect", address, (error) =>
      describeDialError(error, keyMismatchMessage)
    )
    // For a node, `checkServerIdentity` has already verified that the certificate is a node's.
    const proof = remoteKind === "node" ? nodeProof : proofOf(socket, getCredentials())
    return yield* NetSocket.fromNet(socket, readBuffer, proof)
  })
  return Transport.make({
    isProven: true,
    dial: NetTransport.dial(limits, openSocket),
    listen: (address) => NetTransport.listen(limits, makeAccept(limits, getCredentials), address)
  })
})

/** Runs the handshake of two peers over any stream. The side `"caller"` acts as the TLS client. */
export const secureStream = Effect.fnUntraced(function* (
  stream: Duplex,
  credentials: Credentials.Credentials,
  side: "caller" | "callee"
) {
  const socket = yield* side === "callee"
    ? serverHandshake(stream, credentials)
    : Effect.flatMap(startClientHandshake({ socket: stream }, credentials, "peer"), (socket) =>
        awaitSecure(socket, "secureConnect")
      )
  return yield* NetSocket.fromNet(socket, undefined, proofOf(socket, credentials))
})

const nodeProof: Proof = { _tag: "Node" }

const proofOf = (socket: tls.TLSSocket, credentials: Credentials.Credentials) =>
  Credentials.proofOf(credentials, socket.getPeerX509Certificate())

const startClientHandshake = (
  connectOptions: tls.ConnectionOptions,
  { context }: Credentials.Credentials,
  remoteKind: RemoteKind
) =>
  Effect.acquireRelease(
    Effect.sync(() =>
      tls.connect({
        ...connectOptions,
        ALPNProtocols,
        secureContext: context,
        // Set explicitly, because an environment variable can change the default.
        rejectUnauthorized: true,
        // Without this check a client could impersonate a node.
        checkServerIdentity: (_, { subjectaltname }) =>
          remoteKind === "peer" || subjectaltname === `URI:${Credentials.nodeUri}`
            ? undefined
            : new Error("it has the key of a client, not of a node")
      })
    ),
    (socket) => Effect.sync(() => socket.destroy())
  )

const describeDialError = (error: Error, keyMismatchMessage: string): string => {
  switch (NetTransport.codeOf(error)) {
    case "ERR_SSL_WRONG_VERSION_NUMBER":
    case "ERR_SSL_PACKET_LENGTH_TOO_LONG":
      return "it speaks no TLS: it is a node without a key (DISTRI_KEY), or another program, such as a gateway"
    case "SELF_SIGNED_CERT_IN_CHAIN":
    case "CERT_SIGNATURE_FAILURE":
    case "DEPTH_ZERO_SELF_SIGNED_CERT":
    case "UNABLE_TO_GET_ISSUER_CERT":
    case "UNABLE_TO_GET_ISSUER_CERT_LOCALLY":
    case "UNABLE_TO_VERIFY_LEAF_SIGNATURE":
      return keyMismatchMessage
    case "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL":
    case "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION":
    case "ERR_SSL_UNSUPPORTED_PROTOCOL":
      return "version mismatch: it speaks another protocol; upgrade the older one"
    case "ECONNRESET":
      return "it ended the connection during the handshake: a node without a key (DISTRI_KEY), one with too many connections, or another program"
    default:
      return NetTransport.describeDialError(error)
  }
}

/** The TLS handshake failed, timed out or was not attempted. */
export class TlsHandshakeFailed extends Data.TaggedError("TlsHandshakeFailed")<{
  readonly message: string
}> {}

/** Accepts the sockets of one listener. Each socket closes with its scope, even during its handshake. */
const makeAccept = (
  { connectionsMax }: TransportLimits.TransportLimits,
  getCredentials: () => Credentials.Credentials
): NetTransport.Accept => {
  const handshakePermits = Semaphore.makeUnsafe(handshakesPerTickMax)
  // Holds a permit until the next tick, so that at most `handshakesPerTickMax` waits end in one tick.
  const awaitTurn = handshakePermits.withPermit(yieldToEventLoop)
  let openCount = 0
  const countConnection = Effect.acquireRelease(
    Effect.sync(() => ++openCount),
    () => Effect.sync(() => openCount--)
  )
  return Effect.fnUntraced(function* (rawSocket) {
    const connectionCount = yield* countConnection
    const socket = yield* Effect.interruptible(
      connectionCount > connectionsMax + excessConnectionsMax
        ? Effect.fail(new TlsHandshakeFailed({ message: "there are too many connections" }))
        : awaitClientHello(rawSocket).pipe(
            Effect.andThen(awaitTurn),
            Effect.andThen(serverHandshake(rawSocket, getCredentials())),
            Effect.timeoutOrElse({
              duration: handshakeTimeout,
              orElse: () =>
                Effect.fail(new TlsHandshakeFailed({ message: "no handshake within 5 s" }))
            })
          )
    ).pipe(Effect.onError(() => Effect.sync(() => rawSocket.destroy())))
    return yield* NetSocket.fromNet(socket, undefined, proofOf(socket, getCredentials()))
  })
}

const yieldToEventLoop = Effect.callback<void>(
  (resume) => void setImmediate(() => resume(Effect.void))
)

/** The first byte of every TLS handshake record. */
const handshakeRecordType = 22
/** A fatal `protocol_version` alert, for a remote end that does not use TLS. OpenSSL would send nothing. */
const protocolVersionAlert = Buffer.of(21, 3, 3, 0, 2, 2, 70)

/** Waits for the first byte of a handshake, so that a silent connection allocates no TLS state. */
const awaitClientHello = (rawSocket: net.Socket) =>
  Effect.callback<void, TlsHandshakeFailed>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new TlsHandshakeFailed({ message })))
    const onReadable = () => {
      const firstChunk: Buffer | null = rawSocket.read()
      // End of stream, which the close listener handles.
      if (firstChunk === null) return
      rawSocket.off("readable", onReadable)
      rawSocket.unshift(firstChunk)
      if (firstChunk[0] === handshakeRecordType) return resume(Effect.void)
      rawSocket.write(protocolVersionAlert)
      fail("it speaks no TLS: it has no key (DISTRI_KEY), or is another program")
    }
    const onClose = () => fail("it was cut before its handshake")
    if (rawSocket.destroyed) return onClose()
    rawSocket.on("readable", onReadable)
    rawSocket.once("close", onClose)
  })

const serverHandshake = (rawSocket: Duplex, { context }: Credentials.Credentials) =>
  Effect.suspend(() => {
    const socket = new tls.TLSSocket(rawSocket, {
      ALPNProtocols,
      isServer: true,
      // A client without a certificate may connect. `proofOf` verifies the certificate, if any.
      rejectUnauthorized: false,
      requestCert: true,
      secureContext: context
    })
    // Node.js reports errors after the handshake only through this undocumented event.
    socket.on("_tlsError" as "error", (error) => socket.destroy(error))
    return awaitSecure(socket, "secure")
  })

const awaitSecure = (socket: tls.TLSSocket, event: "secure" | "secureConnect") =>
  Effect.callback<tls.TLSSocket, TlsHandshakeFailed>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new TlsHandshakeFailed({ message })))
    socket.on("error", ({ message }) => fail(message))
    socket.once("close", () => fail("it was cut during the handshake"))
    socket.once(event, () => resume(Effect.succeed(socket)))
  })
