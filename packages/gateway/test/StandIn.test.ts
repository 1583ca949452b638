/** The port of a gateway, while its node starts. */
import { Client, Load, MemoryTransport } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schedule } from "effect"
import * as SecureRandom from "effect/crypto/SecureRandom"
import { TestClock } from "effect/testing"
import * as net from "node:net"
import { text } from "node:stream/consumers"
import * as FreePorts from "../../harness/FreePorts.ts"
import { standIn, withOptionsOf } from "../src/Http.ts"
import { Gateway } from "../src/index.ts"

const Cloud = Layer.provideMerge(Client.layer({ seeds: ["127.0.0.1:1"] }), [
  MemoryTransport.layer,
  Load.layerNoop,
  SecureRandom.layerWebCrypto
])

it.effect(
  "[OB15] during a long start only /health/live passes, and then the gateway takes the port",
  () =>
    Effect.gen(function* () {
      const [listen] = yield* FreePorts.find(1)
      const ask = (path: string, init?: RequestInit) =>
        Effect.tryPromise(async () => {
          const response = await fetch(`http://${listen}/api${path}`, init)
          return `${response.status} ${await response.text()}`
        })
      const { layer, options } = withOptionsOf(() => Gateway.layer({ listen, basePath: "/api" }))
      const takeOver = yield* standIn(options!, Effect.succeed("the node is starting"))
      yield* TestClock.adjust("1900 millis")
      yield* Effect.flip(ask("/health/live"))

      yield* TestClock.adjust("100 millis")
      const patiently = Effect.retry({ schedule: Schedule.spaced("20 millis"), times: 500 })
      assert.strictEqual(
        yield* TestClock.withLive(patiently(ask("/health/live"))),
        '200 {"status":"ok"}'
      )
      for (const path of ["/health/ready", "/health/rollout", "/"])
        assert.match(yield* ask(path), /^503 .*"the node is starting"/)
      assert.match(yield* ask("/call/Add", { method: "POST", body: "1" }), /^503 /)
      const events = { headers: { accept: "text/event-stream" } }
      assert.match(yield* ask("/live/Count", events), /^200 event: problem/)

      // A connection that the stand-in has accepted gets its answer from the gateway.
      const early = net.connect(Number(listen!.split(":")[1]), "127.0.0.1")
      yield* ask("/health/live")
      yield* TestClock.withLive(takeOver(Layer.build(layer)))
      early.write("GET /api/nothing HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
      assert.match(yield* Effect.promise(() => text(early)), /^HTTP.1.1 404/)
      assert.match(yield* ask("/nothing"), /^404 /)
    }).pipe(Effect.scoped, Effect.provide(Cloud))
)

it.effect("[OB19] a proxy's GET gets no answer, and its POST closes the port", () =>
  Effect.gen(function* () {
    const [listen] = yield* FreePorts.find(1)
    const ask = (path: string, init?: RequestInit) =>
      Effect.tryPromise(() => fetch(`http://${listen}${path}`, { redirect: "manual", ...init }))
    const { layer, options } = withOptionsOf(() => Gateway.layer({ listen }))
    const takeOver = yield* standIn(options!, Effect.succeed("the node is starting"))
    yield* TestClock.adjust("2 seconds")
    const patiently = Effect.retry({ schedule: Schedule.spaced("20 millis"), times: 500 })
    yield* TestClock.withLive(patiently(ask("/health/live")))

    const headers = { "x-forwarded-for": "198.18.0.1" }
    yield* Effect.flip(ask("/tickets", { headers }))
    assert.strictEqual((yield* ask("/health/live", { headers })).status, 200)

    const again = yield* ask("/call/Add?a=1", { method: "POST", body: "1", headers })
    assert.deepEqual([again.status, again.headers.get("location")], [307, "?a=1"])
    yield* Effect.flip(ask("/health/live"))

    yield* TestClock.withLive(takeOver(Layer.build(layer)))
    assert.strictEqual((yield* ask("/tickets", { headers })).status, 404)
  }).pipe(Effect.scoped, Effect.provide(Cloud))
)
