/** Both ends of a TLS 1.3 handshake, and the words for why one failed. Nodes, clients and peers share them. */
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

/** What both ends speak inside. */
const ALPNProtocols = ["distri/1"]

/** A handshake that takes longer is given up. A dial waits no longer, either. */
const handshakeMax = "5 seconds"

/** Handshakes that begin in one turn of the event loop, 1 to 3 ms each. The rest waits, and Raft has its turn. */
const handshakesMax = 16

/** Connections over the limit that get a handshake, and then a proper end. Further ones are cut at once. */
const refusalsMax = 64

/** What a dial expects. Which peer it is, the caller checks by the proof. */
type Expected = "node" | "peer"

/** `credentials` is asked for each connection. `foreignKey`: what a dial says of another cloud's certificate. */
export const transport = Effect.fnUntraced(function* (
  credentials: () => Credentials.Credentials,
  expected: Expected,
  foreignKey: string
) {
  const limits = yield* TransportLimits.current
  const lookup = yield* Lookup
  const open = Effect.fnUntraced(function* (address: Address.Address) {
    const reads = new NetSocket.ReadBuffer()
    const where = { ...Address.parts(address), lookup, noDelay: true, onread: reads.onread }
    const socket = yield* connect(where, credentials(), expected)
    yield* NetTransport.connected(socket, "secureConnect", address, (error) =>
      dialReason(error, foreignKey)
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
    listen: (address) => NetTransport.listen(limits, accepting(limits, credentials), address)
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
        secured(socket, "secureConnect")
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
        // Said here, since an environment variable could turn it off.
        rejectUnauthorized: true,
        // Else a client could pose as a node.
        checkServerIdentity: (_, { subjectaltname }) =>
          expected === "peer" || subjectaltname === `URI:${Credentials.nodeUri}`
            ? undefined
            : new Error("it has the key of a client, and is no node")
      })
    ),
    (socket) => Effect.sync(() => socket.destroy())
  )

const dialReason = (error: Error, foreignKey: string): string => {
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
      return foreignKey
    case "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL":
    case "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION":
    case "ERR_SSL_UNSUPPORTED_PROTOCOL":
      return "version mismatch: it speaks another protocol; upgrade the older one"
    case "ECONNRESET":
      return "it ended the connection before it had said what it is: a node without a key (DISTRI_KEY), one with too many connections, or another program"
    default:
      return NetTransport.dialReason(error)
  }
}

/** Why no connection came of a socket that was accepted. */
export class HandshakeBroken extends Data.TaggedError("HandshakeBroken")<{
  readonly message: string
}> {}

/** Takes over the sockets of one listener. Each is let go with its scope, also during its handshake. */
const accepting = (
  { connectionsMax }: TransportLimits.TransportLimits,
  credentials: () => Credentials.Credentials
): NetTransport.Accept => {
  const turns = Semaphore.makeUnsafe(handshakesMax)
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
        : begun(raw).pipe(
            Effect.andThen(turns.withPermit(nextTurn)),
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

const nextTurn = Effect.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))

/** Every record of a handshake begins with it. */
const handshakeType = 22
/** Protocol version, fatal: the answer to a caller without TLS. OpenSSL itself would not answer. */
const alert = Buffer.of(21, 3, 3, 0, 2, 2, 70)

/** Waits until a handshake has begun. Until then a connection costs no more than its socket. */
const begun = (raw: net.Socket) =>
  Effect.callback<void, HandshakeBroken>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new HandshakeBroken({ message })))
    const onReadable = () => {
      const first: Buffer | null = raw.read()
      // It has ended, which its close says, too.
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
    return secured(socket, "secure")
  })

const secured = (socket: tls.TLSSocket, event: "secure" | "secureConnect") =>
  Effect.callback<tls.TLSSocket, HandshakeBroken>((resume) => {
    const fail = (message: string) => resume(Effect.fail(new HandshakeBroken({ message })))
    socket.on("error", ({ message }) => fail(message))
    socket.once("close", () => fail("it was cut during the handshake"))
    socket.once(event, () => resume(Effect.succeed(socket)))
  })
