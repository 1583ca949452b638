/** Users who share the slots of one node. */
// @module-tag long
import { CloudNode, Mutation } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { onTestFinished, vi } from "vitest"
import { as, Me } from "../../core/test/functions/liveCloud.ts"
import { many } from "../../core/test/functions/mutations.ts"
import { address, Base, startClient } from "../../harness/cloud.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { PostgresEngine } from "../src/index.ts"

const test = withSharedServer()

/** Takes so many milliseconds. */
class Work extends Mutation.make("Work", { user: Me, payload: Schema.Int, concurrency: 1000 }) {}
class Anonymous extends Mutation.make("Anonymous", { payload: Schema.Int, concurrency: 1000 }) {}

test("[FA2] the mutations of a heavy user rest, even if they already wait for slots", function* ({
  url
}) {
  // Time passes for no batch, so only a rest can let the other user in.
  yield* flood(url, Work, () => 0)
})

test("[FA1] a light party takes a slot before a heavy one that is no user", function* ({ url }) {
  yield* flood(url, Anonymous as never, (usedMs) => usedMs)
})

/** Asserts that a light call overtakes most of 100 heavy ones. `batchClock` gives the time by which batches end. */
function* flood(url: string, heavy: typeof Work, batchClock: (usedMs: number) => number) {
  const real = yield* Clock.Clock
  let stoppedNanos: bigint | undefined
  const nanos = () => stoppedNanos ?? real.monotonicTimeNanosUnsafe()
  const clock: Clock.Clock = Object.assign(Object.create(real), {
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos)
  })
  const hasBegun = Latch.makeUnsafe()
  let usedMs = 0
  const handler = (ms: number) => {
    if (ms === 0) return Effect.void
    stoppedNanos! += BigInt(ms * 1e6)
    usedMs += ms
    return Effect.asVoid(hasBegun.open)
  }
  const engine = Layer.orDie(PostgresEngine.layer({ url, schema: heavy._tag.toLowerCase() }))
  const node = CloudNode.layer(RpcGroup.make(Work, Anonymous), {
    listen: address(1),
    engine,
    drainTimeout: 0
  })

  yield* Effect.gen(function* () {
    yield* Layer.build(
      Layer.provide(node, [
        Work.toLayer(handler),
        Anonymous.toLayer(handler),
        Layer.succeed(Clock.Clock, clock)
      ])
    )
    const client = yield* startClient([1], 1)
    const light = client.call(Work, 0).pipe(as("bob"))
    yield* light
    // The streak lasts, and only the handlers take time.
    vi.useFakeTimers({ toFake: ["Date"] })
    const now = vi.spyOn(performance, "now").mockImplementation(() => batchClock(usedMs))
    onTestFinished(() => (vi.useRealTimers(), now.mockRestore()))
    stoppedNanos = nanos()
    yield* Effect.addFinalizer(() => Effect.sync(() => (stoppedNanos = undefined)))
    yield* Effect.replicateEffect(light, 3)
    yield* Effect.forkScoped(many(100, client.call(heavy, 10)).pipe(as("eve")))
    yield* Effect.andThen(hasBegun.await, light)
    assert.isBelow(usedMs, 500)
  }).pipe(Effect.scoped, Effect.provide(Base))
}
