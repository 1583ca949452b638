/**
 * The transport over TLS 1.3: each end proves that it is a node, a client, or neither.
 *
 * ```
 *   dialler    takes only the certificate of a node of this cloud
 *   listener   takes any certificate or none, and says in `Connection.proof` what it proves
 * ```
 *
 * **Gotchas**
 *
 * - A connection counts from the moment when it has come, before its handshake.
 * - Nothing comes back from a listener that does not `run`, so a dial to it waits.
 */
import * as Address from "@distri/core/transport/Address"
import type { Proof } from "@distri/core/transport/Proof"
import { ListenFailed, Transport } from "@distri/core/transport/Transport"
import * as TransportLimits from "@distri/core/transport/TransportLimits"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Semaphore from "effect/Semaphore"
import type * as net from "node:net"
import * as tls from "node:tls"
import * as Credentials from "./internal/credentials.ts"
import { Lookup } from "./internal/machine.ts"
import * as NetTransport from "./internal/netTransport.ts"
import type { Key } from "./KeyFile.ts"
import * as NetSocket from "./NetSocket.ts"

/** What both ends speak inside. */
const ALPNProtocols = ["distri/1"]

/** A handshake that takes longer is given up. A dial waits no longer, either. */
const handshakeMax = "5 seconds"

/** Handshakes that begin in one turn of the event loop, 1 to 3 ms each. The rest waits, and Raft has its turn. */
const handshakesMax = 16

/** Connections over the limit that get a handshake, and then a proper end. Further ones are cut at once. */
const refusalsMax = 64

const make = Effect.fnUntraced(function* (key: Key) {
  const limits = yield* TransportLimits.current
  const lookup = yield* Lookup
  const credentials = Credentials.make(key)
  return Transport.make({
    isProven: true,
    dial: NetTransport.dial(limits, (address) => open(address, key, credentials, lookup)),
    listen: (address) =>
      key._tag === "Cloud"
        ? NetTransport.listen(limits, accepting(limits, credentials), address)
        : Effect.fail(isClient(address, key.name))
  })
})

const isClient = (address: Address.Address, name: string) =>
  new ListenFailed({
    address,
    reason: "Other",
    detail: `this process has the key of the client ${name}; a node needs the cloud key: set DISTRI_KEY to it`
  })

const nodeProof: Proof = { _tag: "Node" }

const open = Effect.fnUntraced(function* (
  address: Address.Address,
  key: Key,
  { context }: Credentials.Credentials,
  lookup: net.LookupFunction
) {
  const reads = new NetSocket.ReadBuffer()
  // The types of `tls.connect` lack what it passes on to the socket.
  const options: tls.ConnectionOptions & Pick<net.TcpNetConnectOpts, "noDelay" | "onread"> = {
    ...Address.parts(address),
    lookup,
    noDelay: true,
    onread: reads.onread,
    ALPNProtocols,
    secureContext: context,
    // Said here, since an environment variable could turn it off.
    rejectUnauthorized: true,
    // Else a client could pose as a node.
    checkServerIdentity: (_, { subjectaltname }) =>
      subjectaltname === `URI:${Credentials.nodeUri}`
        ? undefined
        : new Error("it has the key of a client, and is no node")
  }
  const socket = yield* Effect.acquireRelease(
    Effect.sync(() => tls.connect(options)),
    (socket) => Effect.sync(() => socket.destroy())
  )
  yield* NetTransport.connected(socket, "secureConnect", address, (error) => dialReason(error, key))
  return yield* NetSocket.fromNet(socket, reads, nodeProof)
})

const dialReason = (error: Error, key: Key): string => {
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
      // A client must not be given the cloud key.
      return key._tag === "Client"
        ? `it has another cloud key than the one that signed the key of this client; make a new one, with "distri client ${key.name}"`
        : "it has another cloud key; DISTRI_KEY has to name the same key on all machines"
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
class HandshakeBroken extends Data.TaggedError("HandshakeBroken")<{ readonly message: string }> {}

/** Takes over the sockets of one listener. Each is let go with its scope, also during its handshake. */
const accepting = (
  { connectionsMax }: TransportLimits.TransportLimits,
  credentials: Credentials.Credentials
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
            Effect.andThen(handshake(raw, credentials)),
            Effect.timeoutOrElse({
              duration: handshakeMax,
              orElse: () => Effect.fail(new HandshakeBroken({ message: "no handshake within 5 s" }))
            })
          )
    ).pipe(Effect.onError(() => Effect.sync(() => raw.destroy())))
    const proof = Credentials.proofOf(credentials, socket.getPeerX509Certificate())
    return yield* NetSocket.fromNet(socket, undefined, proof)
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

const handshake = (raw: net.Socket, { context }: Credentials.Credentials) =>
  Effect.callback<tls.TLSSocket, HandshakeBroken>((resume) => {
    const socket = new tls.TLSSocket(raw, {
      ALPNProtocols,
      isServer: true,
      rejectUnauthorized: false,
      requestCert: true,
      secureContext: context
    })
    const fail = (message: string) => resume(Effect.fail(new HandshakeBroken({ message })))
    socket.on("error", ({ message }) => fail(message))
    // Errors after the handshake come as this event only.
    socket.on("_tlsError" as "error", (error) => socket.destroy(error))
    socket.once("close", () => fail("it was cut during the handshake"))
    socket.once("secure", () => resume(Effect.succeed(socket)))
  })

/**
 * TLS with this key. Listens on any address; with the key of a client it only dials.
 *
 * @category layers
 * @since 0.1.0
 */
export const layer = (key: Key): Layer.Layer<Transport> => Layer.effect(Transport, make(key))
