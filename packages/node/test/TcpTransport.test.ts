import { assert, it } from "@effect/vitest"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import * as Address from "@distri/rpc/transport/Address"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { TestClock } from "effect/testing"
import * as net from "node:net"
import { bulk, echo, turns } from "../../simulation/src/contract/transport/harness.ts"
import { transportContract } from "../../harness/TransportContract.ts"
import { long } from "../../harness/tags.ts"
import * as TcpTransport from "../src/TcpTransport.ts"
import { knowing } from "./names.ts"
import { rawNetworkBy } from "./rawNetwork.ts"

const connect = (address: Address.Address) =>
  Effect.acquireRelease(
    Effect.callback<net.Socket>((resume) => {
      const socket = net.connect({ ...Address.parts(address), allowHalfOpen: true })
      socket.on("error", () => {})
      socket.once("connect", () => resume(Effect.succeed(socket)))
    }),
    (socket) => Effect.sync(() => socket.destroy())
  )

const rawNetwork = rawNetworkBy(connect, (socket) => void socket.resetAndDestroy())

transportContract("TCP", Layer.merge(TcpTransport.layer, rawNetwork))

const withTcp = Effect.provide(TcpTransport.layer)
const openSockets = () =>
  process.getActiveResourcesInfo().filter((name) => name === "TCPSocketWrap").length

long(it.effect)("[TR8] a hundred connections that come and go leave no socket open", () =>
  Effect.gen(function* () {
    const before = openSockets()
    yield* Effect.scoped(
      Effect.gen(function* () {
        const transport = yield* Transport
        const listener = yield* transport.listen(Address.Address.make("localhost:0"))
        yield* Effect.forkScoped(listener.run(echo))
        yield* Effect.forEach(
          Array.from({ length: 100 }),
          () => Effect.scoped(Effect.flatMap(transport.dial(listener.address), once)),
          { concurrency: 20 }
        )
        assert.match(listener.address, /^localhost:[1-9]\d*$/)
      })
    )
    // A destroyed socket is gone when its close event is.
    yield* Effect.repeat(Effect.yieldNow, { until: () => openSockets() <= before })
  }).pipe(withTcp)
)

it.effect("[TR8] a connection whose other side never reads leaves no socket open", () =>
  Effect.gen(function* () {
    const transport = yield* Transport
    const listener = yield* transport.listen(Address.Address.make("127.0.0.1:0"))
    const accepted = yield* Deferred.make<Connection>()
    yield* Effect.forkScoped(
      listener.run((connection) =>
        Effect.andThen(Deferred.succeed(accepted, connection), Effect.never)
      )
    )
    yield* connect(listener.address)
    const server = yield* Deferred.await(accepted)
    yield* Effect.forkScoped(Effect.forever(server.send(bulk)))
    yield* turns(50)
    const before = openSockets()
    const closing = yield* Effect.forkScoped(server.close, { startImmediately: true })
    yield* TestClock.adjust("2 seconds")
    yield* Fiber.join(closing)
    yield* Effect.repeat(Effect.yieldNow, { until: () => openSockets() < before })
  }).pipe(withTcp)
)

const withNames = (names: Readonly<Record<string, ReadonlyArray<string>>>) =>
  Effect.provide(Layer.provide(TcpTransport.layer, knowing(names)))

it.effect("[TR10] a dial without an answer is given up after the dial timeout", () =>
  Effect.gen(function* () {
    const transport = yield* Transport
    const address = Address.Address.make("silent.test:7400")
    const dialing = yield* Effect.forkScoped(Effect.flip(transport.dial(address)), {
      startImmediately: true
    })
    yield* TestClock.adjust("5 seconds")
    const error = yield* Fiber.join(dialing)
    assert.strictEqual(error.message, "cannot connect to silent.test:7400: no answer within 5s")
  }).pipe(withNames({ "silent.test": [] }))
)

it.effect("[SE8] without a key, listens on and dials a host name that resolves to loopback", () =>
  Effect.gen(function* () {
    const transport = yield* Transport
    const listener = yield* transport.listen(Address.Address.make("here.test:0"))
    yield* Effect.forkScoped(listener.run(echo))
    assert.match(listener.address, /^here\.test:[1-9]\d*$/)
    yield* Effect.flatMap(transport.dial(listener.address), once)
  }).pipe(withNames({ "here.test": ["0.0.0.0", "127.0.0.1"] }))
)

// 0.0.0.0 is not a loopback address, and yet a connection to it stays on this machine.
it.effect("[SE8] without a key, neither listens on nor dials a non-loopback address", () =>
  Effect.gen(function* () {
    const transport = yield* Transport
    const here = yield* transport.listen(Address.Address.make("127.0.0.1:0"))
    const { port } = Address.parts(here.address)
    for (const host of ["elsewhere.test", "0.0.0.0"]) {
      const address = Address.Address.make(`${host}:${port}`)
      const notDialled = yield* Effect.flip(transport.dial(address))
      assert.strictEqual(notDialled._tag, "DialFailed")
      assert.match(notDialled.message, /is not on this machine.* set DISTRI_KEY/)
      const notHeard = yield* Effect.flip(transport.listen(address))
      assert.strictEqual(notHeard.reason, "NotLoopback")
      assert.match(notHeard.message, /set DISTRI_KEY/)
    }
  }).pipe(withNames({ "elsewhere.test": ["0.0.0.0"] }))
)

const once = (connection: Connection) =>
  Effect.andThen(connection.send(Uint8Array.of(1)), connection.receive)
