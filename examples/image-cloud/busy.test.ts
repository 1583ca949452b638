// @module-tag long
import { Client, CloudNode, Load, StatsService } from "distri"
import { Encrypt, ImageServices } from "distri/image"
import { DistriNode } from "distri/node"
import { assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import { subtle } from "node:crypto"

const encryptions = 16
/** Outlasts the test, so that no call expires while it is blocked. */
const timeout = "10 minutes"

/** Blocks every encryption of this process until `release` is run. */
const blockEncryptions = Effect.gen(function* () {
  const [started, released] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const encrypt = subtle.encrypt.bind(subtle)
  const spy = vi.spyOn(subtle, "encrypt").mockImplementation(async (...input) => {
    started.openUnsafe()
    await Effect.runPromise(released.await)
    return encrypt(...input)
  })
  yield* Effect.addFinalizer(() => Effect.map(released.open, () => spy.mockRestore()))
  return { started: started.await, release: released.open }
})

const Cloud = Layer.unwrap(
  CloudNode.useSync(({ address }) => Client.layer({ seeds: [address] }))
).pipe(
  Layer.provide(CloudNode.layer(ImageServices, { listen: "127.0.0.1:0" })),
  Layer.provide([ImageServices.layer(), Load.layerNoop]),
  Layer.provide(DistriNode.layer)
)

it.live(`[CL11] a node answers Stats while ${encryptions} encryptions are blocked or queued`, () =>
  Effect.gen(function* () {
    const client = yield* Client
    const { release, started } = yield* blockEncryptions
    const calls = yield* client
      .call(Encrypt, { data: new Uint8Array(1000) }, { timeout })
      .pipe(Effect.replicateEffect(encryptions, { concurrency: "unbounded" }), Effect.forkChild)
    yield* started
    const stats = yield* Effect.repeat(client.call(StatsService, undefined, { timeout }), {
      until: ({ queued, running }) => queued + running === encryptions
    })
    assert.deepInclude(stats, { running: 1, queued: encryptions - 1 })
    yield* release
    assert.lengthOf(yield* Fiber.join(calls), encryptions)
  }).pipe(Effect.scoped, Effect.provide(Cloud))
)
