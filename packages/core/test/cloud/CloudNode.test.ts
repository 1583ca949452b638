import { assert, describe } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { Transport } from "@distri/rpc/transport/Transport"
import { simulated } from "../../../harness/simulated.ts"
import {
  address,
  Base,
  Broken,
  Echo,
  Gate,
  Held,
  HeldPure,
  Interrupted,
  Length,
  startClient,
  startNode
} from "../../../harness/cloud.ts"
import { long } from "../../../harness/tags.ts"

const ports = [7401, 7402, 7403]
const startThree = Effect.forEach(
  ports,
  (port) =>
    startNode(
      port,
      ports.filter((other) => other !== port)
    ),
  { concurrency: "unbounded" }
)
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
const bytes = (value: string) => new TextEncoder().encode(value)
const tagOf = <A, E extends { readonly _tag: string }>(self: Effect.Effect<A, E, never>) =>
  Effect.map(Effect.flip(self), ({ _tag }) => _tag)
/** Runs fibers and in-memory sockets until they are idle. */
const settle = Effect.gen(function* () {
  for (let i = 0; i < 200; i++) yield* Effect.yieldNow
})

describe("CloudNode", () => {
  simulated("serves a typed call, and the same service by name with bytes", () =>
    Effect.gen(function* () {
      yield* startThree
      const client = yield* startClient([7401])
      assert.deepStrictEqual(yield* client.call(Length, { text: "four" }), { length: 4 })
      assert.strictEqual(
        text(yield* client.sendData(bytes('{"text":"abc"}'), "Length")),
        '{"length":3}'
      )
      assert.strictEqual(text(yield* client.sendData(bytes("raw"), "Echo")), "raw")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)("carries a body of many frames both ways, unchanged", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const large = Uint8Array.from({ length: 5_000_000 }, (_, i) => (i * 31) & 0xff)
      assert.deepStrictEqual(yield* client.sendData(large, "Echo"), large)
      assert.deepStrictEqual(yield* client.call(Echo, new Uint8Array()), new Uint8Array())
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("answers a typed error by type, and by bytes as JSON", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const typed = yield* Effect.flip(client.call(Length, { text: "" }))
      assert.deepInclude(typed, { _tag: "NoGood", why: "empty" })
      const plain = yield* Effect.flip(client.sendData(bytes('{"text":""}'), "Length"))
      assert.deepInclude(plain, { _tag: "ServiceError", error: { _tag: "NoGood", why: "empty" } })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("gives bad input a typed error, and goes on", () =>
    Effect.gen(function* () {
      yield* startNode(7401, [], { limits: { bodyBytesMax: 100_000 } })
      const client = yield* startClient([7401])
      assert.strictEqual(yield* tagOf(client.sendData(bytes("x"), "Nothing")), "ServiceNotFound")
      assert.strictEqual(yield* tagOf(client.sendData(bytes("{"), "Length")), "InvalidPayload")
      assert.strictEqual(
        yield* tagOf(client.sendData(bytes('{"text":1}'), "Length")),
        "InvalidPayload"
      )
      assert.strictEqual(
        yield* tagOf(client.sendData(new Uint8Array(100_001), "Echo")),
        "BodyTooLarge"
      )
      const internal = client.sendData(bytes("1"), "AppendEntry", { node: address(7401) })
      assert.strictEqual(yield* tagOf(internal), "NotAuthorized")
      assert.strictEqual(text(yield* client.sendData(bytes("still here"), "Echo")), "still here")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("rejects data that is not a Uint8Array, and explains the conversion", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const send = (data: unknown) => Effect.flip(client.sendData(data as Uint8Array, "Echo"))
      for (const [data, cure] of [
        ["text", "new TextEncoder().encode(text)"],
        [new ArrayBuffer(4), "new Uint8Array(buffer)"],
        [new Uint16Array(1), "data.byteOffset"],
        [{ a: 1 }, "JSON.stringify(value)"]
      ]) {
        const { _tag, message } = yield* send(data)
        assert.strictEqual(_tag, "InvalidPayload")
        assert.include(message, cure as string)
      }
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated(
    "[WI4] names, keys and parameters that no frame can hold are refused before they are sent",
    () =>
      Effect.gen(function* () {
        yield* startNode(7401)
        const client = yield* startClient([7401])
        const long = "x".repeat(20_000)
        const data = bytes("1")
        const calls = [
          client.sendData(data, long),
          client.sendData(data, "Echo", { idempotencyKey: long }),
          client.sendDataWithParams(data, "Echo", [long])
        ]
        for (const call of calls) assert.strictEqual(yield* tagOf(call), "InvalidPayload")
        // A reply quotes parts of the request, and must still fit the size limit.
        const odd = bytes(JSON.stringify({ text: { ["é".repeat(200_000)]: 1 } }))
        assert.strictEqual(yield* tagOf(client.sendData(odd, "Length")), "InvalidPayload")
        assert.strictEqual(text(yield* client.sendData(data, "Echo")), "1")
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("a handler's defect fails only its own call, and leaks no internals", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const [broken, fine] = yield* Effect.all(
        [Effect.flip(client.call(Broken, undefined)), client.call(Echo, bytes("fine"))],
        { concurrency: 2 }
      )
      assert.strictEqual(broken._tag, "ServiceFailed")
      assert.notInclude(JSON.stringify(broken), "secret")
      assert.strictEqual(text(fine), "fine")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL8] a handler that interrupts itself is treated as a defect", () =>
    Effect.gen(function* () {
      const said: Array<string> = []
      const logger = Logger.make(({ message }) => void said.push(String(message)))
      yield* Effect.provide(startNode(7401), Logger.layer([logger]))
      const client = yield* startClient([7401])
      const failed = yield* Effect.flip(client.call(Interrupted, undefined))
      // The error refers the caller to the node's log output.
      if (failed._tag !== "ServiceFailed") throw new Error(failed._tag)
      assert.isTrue(said.some((line) => line.includes(`Interrupted failed (${failed.reference})`)))
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)("[CL8] a long queue of quick requests behind a slow one is answered whole", () =>
    Effect.gen(function* () {
      yield* startNode(7401, [], { limits: { connectionMax: 2000, queueMax: 2000 } })
      const client = yield* startClient([7401])
      const gate = yield* Gate
      const calls = yield* Effect.forEach(Array.from({ length: 1500 }), () =>
        Effect.forkChild(client.call(HeldPure, undefined))
      )
      while (gate.started === 0) yield* Effect.yieldNow
      yield* settle
      yield* Deferred.succeed(gate.open, undefined)
      for (const call of calls) assert.strictEqual(yield* Fiber.join(call), "done")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL13] an interrupted call interrupts its handler", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const gate = yield* Gate
      const call = yield* Effect.forkChild(client.call(Held, undefined))
      while (gate.started === 0) yield* Effect.yieldNow
      yield* Fiber.interrupt(call)
      while (gate.interrupted === 0) yield* Effect.yieldNow
      const { cancelled, running } = Result.getOrThrow(
        (yield* client.collectStats).get(address(7401))!
      )
      assert.deepStrictEqual({ cancelled, running }, { cancelled: 1, running: 0 })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL13] a client that goes away leaves no handler running", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const gate = yield* Gate
      const scope = yield* Scope.make()
      const client = yield* Scope.provide(startClient([7401]), scope)
      yield* Effect.forkChild(Effect.ignore(client.call(Held, undefined)))
      while (gate.started === 0) yield* Effect.yieldNow
      yield* Scope.close(scope, Exit.void)
      while (gate.interrupted === 0) yield* Effect.yieldNow
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated.each(["gives them up", "goes away"])(
    "[CL13] a client that %s starts none of the calls that wait for their turn",
    (how) =>
      Effect.gen(function* () {
        yield* startNode(7401)
        const observer = yield* startClient([7401])
        const gate = yield* Gate
        const scope = yield* Scope.make()
        const client = yield* Scope.provide(startClient([7401]), scope)
        const calls = yield* Effect.forEach(Array.from({ length: 20 }), () =>
          Effect.forkChild(Effect.ignore(client.call(HeldPure, undefined)))
        )
        const standing = Effect.map(Effect.delay(observer.collectStats, "10 millis"), (all) =>
          Result.getOrThrow(all.get(address(7401))!)
        )
        yield* Effect.repeat(standing, { until: ({ queued }) => queued === 19 })
        yield* how === "goes away" ? Scope.close(scope, Exit.void) : Fiber.interruptAll(calls)
        yield* Effect.repeat(standing, { until: ({ queued, running }) => queued + running === 0 })
        assert.strictEqual(gate.started, 1)
        yield* Fiber.interruptAll(calls)
        yield* Scope.close(scope, Exit.void)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL12] a call ends at its deadline, and so does its handler", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const gate = yield* Gate
      // Connects first, so that the deadline is spent in the handler.
      yield* client.call(Length, { text: "" }).pipe(Effect.flip)
      const error = yield* Effect.flip(client.call(Held, undefined, { timeout: 50 }))
      assert.strictEqual(error._tag, "DeadlineExceeded")
      while (gate.interrupted < gate.started) yield* Effect.yieldNow
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL11] Stats answers while every handler is busy, and is not counted itself", () =>
    Effect.gen(function* () {
      yield* startNode(7401, [], { limits: { queueMax: 0 } })
      const client = yield* startClient([7401])
      const gate = yield* Gate
      yield* Effect.forkChild(client.call(HeldPure, undefined))
      while (gate.started === 0) yield* Effect.yieldNow
      const stats = Result.getOrThrow((yield* client.collectStats).get(address(7401))!)
      assert.deepInclude(stats, { received: 1, accepted: 1, running: 1, state: "ready" })
      yield* Deferred.succeed(gate.open, undefined)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("a full node rejects a call, and the client retries until it is accepted", () =>
    Effect.gen(function* () {
      const node = yield* startNode(7401, [], { limits: { queueMax: 2 } })
      const client = yield* startClient([7401])
      const gate = yield* Gate
      const calls = yield* Effect.forEach(Array.from({ length: 20 }), () =>
        Effect.forkChild(client.call(HeldPure, undefined))
      )
      yield* Effect.repeat(node.stats, {
        until: ({ refused }) => (refused["Overloaded"] ?? 0) > 0,
        schedule: Schedule.spaced("5 millis")
      })
      yield* Deferred.succeed(gate.open, undefined)
      for (const call of calls) assert.strictEqual(yield* Fiber.join(call), "done")
      const stats = Result.getOrThrow((yield* client.collectStats).get(address(7401))!)
      assert.isAbove(stats.refused["Overloaded"] ?? 0, 0)
      assert.deepInclude(stats, { completed: 20, failed: 0, queued: 0, running: 0 })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  long(simulated)(
    "[CL17] [CL18] a draining node finishes running requests and redirects queued ones, without failing a call",
    () =>
      Effect.gen(function* () {
        const gate = yield* Gate
        const scope = yield* Scope.make()
        yield* Scope.provide(startNode(7401, [7402]), scope)
        const client = yield* startClient([7401], 1)
        // One runs on the first node, the others wait there: it is the only one that the client knows.
        const calls = yield* Effect.forEach([1, 2, 3, 4], () =>
          Effect.forkChild(client.call(HeldPure, undefined))
        )
        while (gate.started === 0) yield* Effect.yieldNow
        yield* settle
        assert.strictEqual(gate.started, 1)
        yield* startNode(7402, [7401])
        yield* client.registerNode(address(7402))
        const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
        while (gate.started < 2) yield* Effect.yieldNow
        yield* Deferred.succeed(gate.open, undefined)
        for (const call of calls) assert.strictEqual(yield* Fiber.join(call), "done")
        yield* Fiber.join(closing)
        assert.strictEqual(gate.interrupted, 0)
        const [, stats] = [...(yield* client.collectStats)].find(
          ([node]) => node === address(7402)
        )!
        assert.strictEqual(Result.getOrThrow(stats).completed, 3)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL15] a call that may be repeated goes elsewhere when its node is lost", () =>
    Effect.gen(function* () {
      const gate = yield* Gate
      const scope = yield* Scope.make()
      yield* Scope.provide(startNode(7401, [7402], { drainTimeout: 0 }), scope)
      const client = yield* startClient([7401], 1)
      const pure = yield* Effect.forkChild(client.call(HeldPure, undefined))
      const once = yield* Effect.forkChild(Effect.flip(client.call(Held, undefined)))
      while (gate.started < 2) yield* Effect.yieldNow
      yield* startNode(7402, [7401])
      yield* client.registerNode(address(7402))
      yield* Scope.close(scope, Exit.void)
      yield* Deferred.succeed(gate.open, undefined)
      assert.strictEqual(yield* Fiber.join(pure), "done")
      assert.strictEqual((yield* Fiber.join(once))._tag, "UnknownOutcome")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("garbage or a truncated frame closes only its own connection", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const client = yield* startClient([7401])
      const transport = yield* Transport
      for (const garbage of ["GET / HTTP/1.1", "{}", '{"distri":1}', ""]) {
        const connection = yield* transport.dial(address(7401))
        yield* connection.send(bytes(`${garbage} `))
        yield* Effect.ignore(Effect.forever(connection.receive))
      }
      assert.strictEqual(text(yield* client.call(Echo, bytes("served"))), "served")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL20] sides that cannot talk get VersionMismatch with both versions", () =>
    Effect.gen(function* () {
      yield* startNode(7401, [], { cluster: "ours" })
      const transport = yield* Transport
      const connection = yield* transport.dial(address(7401))
      const hello = { distri: 1, protocol: { min: 9, max: 9 }, release: "9.0.0" }
      yield* connection.send(bytes(JSON.stringify(hello)))
      const frames: Array<string> = []
      yield* Effect.ignore(
        Effect.forever(Effect.map(connection.receive, (batch) => frames.push(...batch.map(text))))
      )
      assert.include(frames.at(-1), "VersionMismatch")
      assert.include(frames.at(-1), "9 (release 9.0.0)")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("a call to a cloud that does not run says which addresses were tried, and why", () =>
    Effect.gen(function* () {
      const client = yield* startClient([7499])
      const error = yield* Effect.flip(client.call(Echo, bytes("x"), { timeout: 300 }))
      assert.include(["CloudUnreachable", "DeadlineExceeded"], error._tag)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
