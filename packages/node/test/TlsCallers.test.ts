/** TLS authentication of incoming and outgoing connections. */
import { assert, it } from "@effect/vitest"
import * as Address from "@distri/rpc/transport/Address"
import type { Proof } from "@distri/rpc/transport/Proof"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import * as TransportLimits from "@distri/rpc/transport/TransportLimits"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Queue from "effect/Queue"
import * as References from "effect/References"
import { TestClock } from "effect/testing"
import * as crypto from "node:crypto"
import * as net from "node:net"
import * as tls from "node:tls"
import { long } from "../../harness/tags.ts"
import { anyPort, echo } from "../../simulation/src/contract/transport/harness.ts"
import * as Credentials from "../src/credentials.ts"
import * as KeyFile from "../src/KeyFile.ts"
import * as TcpTransport from "../src/TcpTransport.ts"
import * as TlsTransport from "../src/TlsTransport.ts"

const [ours, next, foreign] = [1, 2, 3].map((byte) => Buffer.alloc(32, byte).toString("base64"))

const keyOf = (text: string) => KeyFile.read(text, "the test")
const transportOf = (text: string) =>
  Effect.gen(function* () {
    const layer = TlsTransport.layer(yield* keyOf(text))
    return Context.get(yield* Layer.build(layer), Transport)
  })
const clientKey = Effect.fnUntraced(function* (name: string, cloud: string) {
  const key = yield* keyOf(cloud)
  return key._tag === "Cloud" ? yield* KeyFile.makeClient(name, key) : ""
})

/** A node that reports the identity of each caller. */
const node = Effect.fnUntraced(function* (key = ours!) {
  const transport = yield* transportOf(key)
  const listener = yield* transport.listen(anyPort)
  const proofs = yield* Queue.unbounded<Proof | undefined>()
  yield* Effect.forkScoped(
    listener.run((connection) =>
      Effect.andThen(Queue.offer(proofs, connection.proof), Effect.ignore(connection.receive))
    )
  )
  return { address: listener.address, proofs }
})

const proofFor = Effect.fnUntraced(function* (caller: string, key?: string) {
  const { address, proofs } = yield* node(key)
  yield* Effect.flatMap(transportOf(caller), ({ dial }) => dial(address))
  return yield* Queue.take(proofs)
})

/** Connects, runs `speak`, and returns how the connection ended. */
const stranger = (
  address: Address.Address,
  connect: (at: { readonly host: string; readonly port: number }) => net.Socket,
  speak: (socket: net.Socket) => void = () => {}
) =>
  Effect.callback<string>((resume) => {
    const socket = connect(Address.parts(address))
    let end = "closed"
    socket.on("error", (error: NodeJS.ErrnoException) => (end = error.code ?? error.message))
    socket.on("data", () => {})
    socket.on("connect", () => speak(socket))
    socket.on("close", () => resume(Effect.succeed(end)))
    return Effect.sync(() => socket.destroy())
  })

/** The first bytes of a handshake, and no more. */
const hello = Effect.callback<Buffer>((resume) => {
  const server = net.createServer((socket) => {
    socket.on("error", () => {})
    socket.once("data", (bytes) => {
      socket.destroy()
      server.close(() => resume(Effect.succeed(bytes)))
    })
  })
  server.listen(0, "127.0.0.1", () => {
    const { port } = server.address() as net.AddressInfo
    tls.connect({ host: "127.0.0.1", port }).on("error", () => {})
  })
})

it.effect("[SE1] the certificate of a connection says whether it is a node or which client", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* proofFor(ours!), { _tag: "Node" })
    const web = yield* clientKey("web", ours!)
    const [first, second] = [yield* proofFor(web), yield* proofFor(web)]
    assert.deepInclude(first, { _tag: "Client", name: "web" })
    assert.deepStrictEqual(first, second)
    const other = yield* proofFor(yield* clientKey("web", ours!))
    assert.notStrictEqual(
      first?._tag === "Client" && first.id,
      other?._tag === "Client" && other.id
    )
  })
)

it.effect("[SE1] no certificate, a foreign one and a resumed session prove nothing", () =>
  Effect.gen(function* () {
    const { address, proofs } = yield* node()
    const contexts = [undefined, Credentials.make(yield* keyOf(foreign!)).context]
    for (const secureContext of contexts) {
      const options = { ALPNProtocols: ["distri/1"], rejectUnauthorized: false, secureContext }
      const connect = (at: object) => tls.connect({ ...at, ...options } as tls.ConnectionOptions)
      yield* Effect.forkScoped(stranger(address, connect))
      assert.deepStrictEqual(yield* Queue.take(proofs), { _tag: "Nothing" })
    }

    const { context } = Credentials.make(yield* keyOf(ours!))
    const options = {
      ...Address.parts(address),
      ALPNProtocols: ["distri/1"],
      rejectUnauthorized: false
    }
    const connected = (more: tls.ConnectionOptions) =>
      Effect.callback<{ readonly session: Buffer; readonly isReused: boolean }>((resume) => {
        const socket = tls.connect({ ...options, ...more })
        socket.on("error", () => {})
        socket.on("session", (session) => {
          resume(Effect.succeed({ session, isReused: socket.isSessionReused() }))
          socket.destroy()
        })
      })
    const { session } = yield* connected({ secureContext: context })
    assert.deepStrictEqual(yield* Queue.take(proofs), { _tag: "Node" })
    const again = yield* connected({ session })
    assert.isFalse(again.isReused)
    assert.deepStrictEqual(yield* Queue.take(proofs), { _tag: "Nothing" })
  })
)

it.effect("[SE6] disconnects only the callers that send invalid bytes or nothing", () =>
  Effect.gen(function* () {
    const reasons: Array<string> = []
    const logs = Layer.merge(
      Logger.layer([Logger.make(({ message }) => void reasons.push(JSON.stringify(message)))]),
      Layer.succeed(References.MinimumLogLevel, "All")
    )
    const { address, proofs } = yield* Effect.provide(node(), logs)
    const isSaid = (reason: RegExp) => () => {
      const nth = reasons.findIndex((text) => reason.test(text))
      return nth !== -1 && reasons.splice(nth, 1).length > 0
    }
    const first = yield* hello
    const http = "GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
    yield* stranger(address, net.connect, (socket) => void socket.write(http))
    yield* Effect.repeat(Effect.yieldNow, { until: isSaid(/speaks no TLS/) })
    yield* stranger(address, net.connect, (socket) =>
      socket.write(first, () => void socket.destroy())
    )
    yield* Effect.repeat(Effect.yieldNow, { until: isSaid(/it was cut/) })

    const old = { maxVersion: "TLSv1.2", rejectUnauthorized: false } as const
    const refusedOld = yield* stranger(address, (at) => tls.connect({ ...at, ...old }))
    assert.strictEqual(refusedOld, "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION")
    const other = { ALPNProtocols: ["h2"], rejectUnauthorized: false }
    const refusedOther = yield* stranger(address, (at) => tls.connect({ ...at, ...other }))
    assert.strictEqual(refusedOther, "ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL")

    // Silent, slow, and one that never reads the answer.
    for (const bytes of [Buffer.alloc(0), first.subarray(0, 1), first]) {
      const written = yield* Deferred.make<void>()
      const speak = (socket: net.Socket) =>
        void socket.pause().write(bytes, () => Deferred.doneUnsafe(written, Effect.void))
      yield* Effect.forkScoped(stranger(address, net.connect, speak))
      yield* Deferred.await(written)
      const startMs = yield* Clock.currentTimeMillis
      yield* Effect.repeat(TestClock.adjust("1 second"), { until: isSaid(/within 5 s/) })
      // Some of them may pass before the connection has come.
      assert.isBelow((yield* Clock.currentTimeMillis) - startMs, 60_000)
    }
    yield* Effect.flatMap(transportOf(ours!), ({ dial }) => dial(address))
    assert.deepStrictEqual(yield* Queue.take(proofs), { _tag: "Node" })
  })
)

long(it.effect)(
  "[SE6] handshakes that are never finished delay no other, nor the end of the node",
  () =>
    Effect.gen(function* () {
      const test = yield* Effect.scope
      const first = yield* hello
      const answered = yield* Queue.unbounded<void>()
      const speak = (socket: net.Socket) => {
        socket.write(first)
        socket.once("data", () => void Queue.offerUnsafe(answered, undefined))
      }
      const hundred = Array.from({ length: 100 })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { address, proofs } = yield* node()
          const unfinished = stranger(address, net.connect, speak)
          yield* Effect.forEach(hundred, () => Effect.forkIn(unfinished, test))
          yield* Queue.takeN(answered, 100)
          const { dial } = yield* transportOf(ours!)
          yield* Effect.forEach(hundred, () => dial(address), { concurrency: "unbounded" })
          assert.lengthOf(yield* Queue.takeN(proofs, 100), 100)
        })
      )
    })
)

it.effect("[TR9] a connection far over the limit is cut without a handshake", () =>
  Effect.gen(function* () {
    const { address, proofs } = yield* node()
    // A node's connection is never evicted.
    yield* Effect.flatMap(transportOf(ours!), ({ dial }) => dial(address))
    yield* Queue.take(proofs)
    const connected = yield* Queue.unbounded<void>()
    const speak = () => void Queue.offerUnsafe(connected, undefined)
    const silent = Array.from({ length: 64 }, () => stranger(address, net.connect, speak))
    yield* Effect.forEach(silent, (one) => Effect.forkScoped(one))
    yield* Queue.takeN(connected, silent.length)
    yield* stranger(address, net.connect)
  }).pipe(Effect.provideService(TransportLimits.ConnectionsMax, 1))
)

const plain = Effect.map(Layer.build(TcpTransport.layer), Context.get(Transport))

for (const [name, make] of [["TCP", plain] as const, ["TLS", transportOf(ours!)] as const])
  it.effect(`[TR9] over ${name} silent connections neither block nor evict other callers`, () =>
    Effect.gen(function* () {
      const { dial, listen } = yield* make
      const { address, run } = yield* listen(anyPort)
      yield* Effect.forkScoped(run(echo))
      const talk = Effect.fnUntraced(function* (connection: Connection) {
        yield* connection.send(Uint8Array.of(1))
        yield* connection.receive
      })
      const silent = Effect.gen(function* () {
        const connected = yield* Deferred.make<void>()
        const speak = () => Deferred.doneUnsafe(connected, Effect.void)
        const ended = yield* Effect.forkScoped(stranger(address, net.connect, speak))
        yield* Deferred.await(connected)
        return ended
      })

      const first = yield* dial(address)
      yield* talk(first)
      const strangers = yield* Effect.replicateEffect(silent, 100)
      const second = yield* dial(address)
      yield* talk(second)
      yield* Fiber.joinAll(strangers)
      yield* Effect.forEach([first, second], talk)

      // Now all callers have identified themselves.
      const third = yield* dial(address)
      const lost = yield* Effect.flip(third.receive)
      assert.strictEqual(lost._tag === "ConnectionLost" && lost.reason, "Ended")
      yield* Effect.forEach([first, second], talk)
    }).pipe(Effect.provideService(TransportLimits.ConnectionsMax, 2))
  )

/** The result of dialling with this cloud's key. */
const dialled = Effect.fnUntraced(function* (address: Address.Address, key = ours!) {
  const { dial } = yield* transportOf(key)
  return (yield* Effect.flip(dial(address))).reason
})

/** Some other server, until the scope closes. */
const server = (make: () => net.Server) =>
  Effect.map(
    Effect.acquireRelease(
      Effect.callback<net.Server>((resume) => {
        const listening = make()
        listening.listen(0, "127.0.0.1", () => resume(Effect.succeed(listening)))
      }),
      (listening) => Effect.sync(() => listening.close())
    ),
    (listening) =>
      Address.Address.make(`127.0.0.1:${(listening.address() as net.AddressInfo).port}`)
  )

/** A server of `node:tls` with the certificate of this key. */
const tlsServer = Effect.fnUntraced(function* (text: string, options: tls.TLSSocketOptions = {}) {
  const { context } = Credentials.make(yield* keyOf(text))
  return yield* server(() =>
    net.createServer((raw) => {
      const secure = { isServer: true, secureContext: context, ...options }
      new tls.TLSSocket(raw, secure).on("error", () => {})
    })
  )
})

it.effect(
  "[SE6] if a dial reaches something other than a node of the cloud, the error describes it",
  () =>
    Effect.gen(function* () {
      const { address: foreignNode } = yield* node(foreign!)
      assert.match(
        yield* dialled(foreignNode),
        /another cloud key; DISTRI_KEY has to name the same/
      )
      const asClient = yield* dialled(foreignNode, yield* clientKey("web", ours!))
      assert.match(asClient, /another cloud key .* make a new one, with "distri client web"/)

      const web = yield* clientKey("web", ours!)
      const posing = yield* tlsServer(web, { ALPNProtocols: ["distri/1"] })
      assert.match(yield* dialled(posing), /the key of a client, not of a node/)
      assert.match(yield* dialled(posing, web), /the key of a client, not of a node/)
      const notHeard = yield* Effect.flip((yield* transportOf(web)).listen(anyPort))
      assert.match(notHeard.message, /key of the client web; a node needs the cloud key/)

      const later = yield* tlsServer(ours!, { ALPNProtocols: ["distri/2"] })
      assert.match(yield* dialled(later), /^version mismatch/)
      const oldContext = tls.createSecureContext({ maxVersion: "TLSv1.2" })
      const old = yield* tlsServer(ours!, { secureContext: oldContext })
      assert.match(yield* dialled(old), /^version mismatch/)

      const greets = yield* server(() =>
        net.createServer((socket) => void socket.on("error", () => {}).end("220 ready\r\n"))
      )
      assert.match(yield* dialled(greets), /speaks no TLS: it is a node without a key/)
      const hangsUp = yield* server(() => net.createServer((socket) => void socket.destroy()))
      assert.match(yield* dialled(hangsUp), /ended the connection during .* a node without a key/)

      const { dial, listen } = yield* plain
      const keyless = yield* listen(anyPort)
      yield* Effect.forkScoped(keyless.run((connection) => Effect.ignore(connection.receive)))
      assert.match(yield* dialled(keyless.address), /a node without a key/)

      // The other way round: the node has a key, and the caller has none.
      const { address } = yield* node()
      const connection = yield* dial(address)
      yield* connection.send(crypto.randomBytes(300).fill(0, 0, 1))
      const lost = yield* Effect.flip(connection.receive)
      assert.match(
        lost.message,
        /encrypted connections only; .* set DISTRI_KEY: .* a client a key of its own/
      )
    })
)

it.effect("a cloud key is replaced line by line while nodes and clients go on connecting", () =>
  Effect.gen(function* () {
    const steps = [ours!, `${ours}\n${next}`, `${next}\n${ours}`, next!]
    for (const [nth, nodeKey] of steps.entries()) {
      // Nodes are restarted one by one.
      for (const other of steps.slice(Math.max(0, nth - 1), nth + 2))
        assert.deepStrictEqual(yield* proofFor(other, nodeKey), { _tag: "Node" })
      // The keys of clients are made anew once all nodes sign with the new key, and before the old one goes.
      const web = yield* clientKey("web", nth < 3 ? ours! : steps[2]!)
      assert.deepInclude(yield* proofFor(web, nodeKey), { _tag: "Client", name: "web" })
    }
  })
)
