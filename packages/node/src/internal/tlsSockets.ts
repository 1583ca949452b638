/** Runs both sides of the TLS 1.3 handshake and explains its failures. Used by nodes, clients and peers. */
import * as Address from "@distri/core/transport/Address"
import type { Proof } from "@distri/core/transport/Proof"
import { Transport } from "@distri/core/transport/Transport"
import * as TransportLimits from "@distri/core/transport/TransportLimits"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type * as net from "node:net"
import type { Duplex } from "node:stream"
import * as tls from "node:tls"
import * as NetSocket from "../NetSocket.ts"
import * as Credentials from "./credentials.ts"
import { Lookup } from "./machine.ts"
import * as NetTransport from "./netTransport.ts"

/** The application protocol that both ends negotiate. */
const ALPNProtocols = ["distri/1"]

/** The timeout of an incoming handshake. Equals the default dial timeout. */
const handshakeMax = "5 seconds"

/** Handshakes started per event loop tick. Each takes 1 to 3 ms, so more would starve Raft. */
const handshakesMax = 16

/** This many connections over the limit still get a handshake and a clean close. Further ones are destroyed. */
const refusalsMax = 64

/** The kind of process a dial expects. For a peer, the caller checks the identity in `Connection.proof`. */
type Expected = "node" | "peer"

/**
 * `credentials` is called for each connection. `keyMismatchMessage` is the reason in the dial error if the
 * remote certificate belongs to another cloud.
 */
export const transport = Effect.fnUntraced(function* (
  credentials: () => Credentials.Credentials,
  expected: Expected,
  keyMismatchMessage: string
) {
  const limits = yield* TransportLimits.current
  const lookup = yield* Lookup
  const open = Effect.fnUntraced(function* (address: Address.Address) {
    const reads = new NetSocket.ReadBuffer()
    const where = { ...Address.parts(address), lookup, noDelay: true, onread: reads.onread }
    const socket = yield* connect(where, credentials(), expected)
    yield* NetTransport.connected(socket, "secureConnect", address, (error) =>
      dialReason(error, keyMismatchMessage)
    )
    return yield* NetSocket.fromNet(
      socket,
      reads,
      expected === "node" ? nodeProof : proofOf(socket, credentials())
    )
  })
  return Transport.make({
    isProven: true,
    dial: NetTransport.dial(limits, open),
    listen: (address) => NetTransport.listen(limits, makeAccept(limits, credentials), address)
  })
})

/** Runs the handshake of two peers over any stream. The caller is the client of TLS. */
export const over = Effect.fnUntraced(function* (
  stream: Duplex,
  credentials: Credentials.Credentials,
  side: "caller" | "callee"
) {
  const socket = yield* side === "callee"
    ? handshake(stream, credentials)
    : Effect.flatMap(connect({ socket: stream }, credentials, "peer"), (socket) =>
        awaitSecure(socket, "secureConnect")
      )
  return yield* NetSocket.fromNet(socket, undefined, proofOf(socket, credentials))
})

const nodeProof: Proof = { _tag: "Node" }

const proofOf = (socket: tls.TLSSocket, credentials: Credentials.Credentials) =>
  Credentials.proofOf(credentials, socket.getPeerX509Certificate())

const connect = (
  where: tls.ConnectionOptions,
  { context }: Credentials.Credentials,
  expected: Expected
) =>
  Effect.acquireRelease(
    Effect.sync(() =>
      tls.connect({
        ...where,
        ALPNProtocols,
        secureContext: context,
        // Set explicitly, because an environment variable can change the default.
        rejectUnauthorized: true,
        // Without this check a client could impersonate a node.
        checkServerIdentity: (_, { subjectaltname }) =>
          expected === "peer" || subjectaltname === `URI:${Credentials.nodeUri}`
            ? undefined
            : new Error("it has the key of a client, not of a node")
      })
    ),
    (socket) => Effect.sync(() => socket.destroy())
  )

const dialReason = (error: Error, keyMismatchMessage: string): string => {
  switch (NetTransport.codeOf(error)) {
    case "ERR_SSL_WRONG_VERSION_NUMBER":
    case "ERR_SSL_PACKET_LENGTH_TOO_LONG":
      return "it speaks no TLS: it is a node without a key (DISTRI_KEY), or another program"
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
      return NetTransport.dialReason(error)
  }
}

/** The TLS handshake failed, timed out or was not attempted. */
export class HandshakeBroken extends Data.TaggedError("HandshakeBroken")<{
  readonly message: string
}> {}

/** Accepts the sockets of one listener. Each socket closes with its scope, even during its handshake. */
const makeAccept = (
  { connectionsMax }: TransportLimits.TransportLimits,
  credentials: () => Credentials.Credentials
): NetTransport.Accept => {
  const handshakePermits = Semaphore.makeUnsafe(handshakesMax)
  let open = 0
  const counted = Effect.acquireRelease(
    Effect.sync(() => ++open),
    () => Effect.sync(() => open--)
  )
  return Effect.fnUntraced(function* (raw) {
    const nth = yield* counted
    const socket = yield* Effect.interruptible(
      nth > connectionsMax + refusalsMax
        ? Effect.fail(new HandshakeBroken({ message: "there are too many connections" }))
        : awaitClientHello(raw).pipe(
            Effect.andThen(handshakePermits.withPermit(nextTick)),
            Effect.andThen(handshake(raw, credentials())),
            Effect.timeoutOrElse({
              duration: handshakeMax,
              orElse: () => Effect.fail(new HandshakeBroken({ message: "no handshake within 5 s" }))
            })
          )
    ).pipe(Effect.onError(() => Effect.sync(() => raw.destroy())))
    return yield* NetSocket.fromNet(socket, undefined, proofOf(socket, credentials()))
  })
}

const nextTick = Effect.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))

/** The first byte of every TLS handshake record. */
const handshakeType = 22
/** A fatal `protocol_version` alert, sent to callers that do not use TLS. OpenSSL would send nothing. */
const alert = Buffer.of(21, 3, 3, 0, 2, 2, 70)

/** Waits until a handshake has begun. Until then a connection costs no more than its socket. */
const awaitClientHello = (raw: net.Socket) =>
  Effect.callback<void, HandshakeBroken>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new HandshakeBroken({ message })))
    const onReadable = () => {
      const first: Buffer | null = raw.read()
      // End of stream, which the close listener handles.
      if (first === null) return
      raw.off("readable", onReadable)
      raw.unshift(first)
      if (first[0] === handshakeType) return resume(Effect.void)
      raw.write(alert)
      fail("it speaks no TLS: it has no key (DISTRI_KEY), or is another program")
    }
    const onClose = () => fail("it was cut before its handshake")
    if (raw.destroyed) return onClose()
    raw.on("readable", onReadable)
    raw.once("close", onClose)
  })

const handshake = (raw: Duplex, { context }: Credentials.Credentials) =>
  Effect.suspend(() => {
    const socket = new tls.TLSSocket(raw, {
      ALPNProtocols,
      isServer: true,
      rejectUnauthorized: false,
      requestCert: true,
      secureContext: context
    })
    // Errors after the handshake come as this event only.
    socket.on("_tlsError" as "error", (error) => socket.destroy(error))
    return awaitSecure(socket, "secure")
  })

const awaitSecure = (socket: tls.TLSSocket, event: "secure" | "secureConnect") =>
  Effect.callback<tls.TLSSocket, HandshakeBroken>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new HandshakeBroken({ message })))
    socket.on("error", ({ message }) => fail(message))
    socket.once("close", () => fail("it was cut during the handshake"))
    socket.once(event, () => resume(Effect.succeed(socket)))
  })
