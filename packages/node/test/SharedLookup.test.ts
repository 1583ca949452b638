import { Address, Transport } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import type { lookup } from "node:dns"
import { DistriNode, TcpTransport } from "../src/index.ts"
import { Lookup } from "../src/machine.ts"
import { make } from "../src/sharedLookup.ts"

/** A resolver whose lookups run until the test ends them. */
const makeResolver = () => {
  const running: Array<{ readonly host: string; readonly done: (error: Error) => void }> = []
  const find = (host: string, _: object, done: (error: Error) => void) =>
    running.push({ host, done })
  return {
    find: find as unknown as typeof lookup,
    hosts: () => running.map(({ host }) => host),
    failAll: () => running.splice(0).forEach(({ done }) => done(new Error("EAI_AGAIN")))
  }
}

it("[TR14] names that were slow take turns, and delay no other", () => {
  const { failAll, find, hosts } = makeResolver()
  let [nowMs, answers] = [0, 0]
  const shared = make(find, () => nowMs)
  const ask = (...names: ReadonlyArray<string>) => {
    for (const name of names) shared(name, { all: true }, () => answers++)
  }
  ask("c", "d", "c")
  nowMs += 20_000
  failAll()
  ask("c", "d", "a", "d")
  assert.deepEqual([answers, hosts()], [3, ["c", "a"]])
  // `c` answers at once this time, so it no longer waits for `d`.
  failAll()
  ask("c")
  assert.deepEqual([answers, hosts()], [5, ["d", "c"]])
})

it.effect("[TR14] all dials of a name share one lookup, over TCP and TLS", () =>
  Effect.gen(function* () {
    const { failAll, find, hosts } = makeResolver()
    const dial = Transport.use((transport) => transport.dial(Address.Address.make("c.test:7400")))
    const key = Buffer.alloc(32, 7).toString("base64")
    const dials = []
    for (const layer of [TcpTransport.layer, DistriNode.layerKey(key)]) {
      const context = yield* Layer.build(Layer.provide(layer, Layer.succeed(Lookup, find)))
      const start = Effect.forkChild(Effect.flip(Effect.provide(dial, context)), {
        startImmediately: true
      })
      dials.push(yield* start, yield* start)
    }
    yield* Effect.promise(() => new Promise(setImmediate))
    assert.deepEqual(hosts(), ["c.test"])
    failAll()
    for (const { _tag } of yield* Fiber.joinAll(dials)) assert.equal(_tag, "DialFailed")
  }).pipe(Effect.scoped)
)
