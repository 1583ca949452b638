import { assert } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { simulated } from "../../harness/simulated.ts"
import * as Heartbeats from "../src/websocket/heartbeats.ts"

simulated("WebSockets get a heartbeat every 2 s, in groups, while they are served", () =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const withHeartbeats = yield* Heartbeats.make
    const serveFor = Effect.fnUntraced(function* (ms) {
      const timesMs = [clock.currentTimeMillisUnsafe()]
      const offer = () => timesMs.push(clock.currentTimeMillisUnsafe()) > 0
      yield* withHeartbeats({ offer } as never, Effect.sleep(ms))
      yield* Effect.sleep("10 seconds")
      return timesMs
    })
    // The second round begins after the gateway has had no connection.
    for (let round = 0; round < 2; round += 1) {
      const fibers = yield* Effect.replicateEffect(Effect.forkChild(serveFor(10_200)), 8)
      const all = yield* Fiber.joinAll(fibers)
      for (const timesMs of all) {
        assert.lengthOf(timesMs, 1 + 5)
        assert.isTrue(timesMs.slice(1).every((ms, at) => ms - timesMs[at]! < 2100))
      }
      assert.strictEqual(new Set(all.map((timesMs) => timesMs[1])).size, 4)
    }
  }).pipe(Effect.scoped)
)
