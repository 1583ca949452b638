/** Mutations on three processes with a key and data folders, whose leader is killed again and again. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { Counters, Draw, Draws } from "./mutations/api.ts"
import * as ProgramCloud from "./ProgramCloud.ts"

const program = `${import.meta.dirname}/mutations/node.ts`
const calls = Array.from({ length: 10_000 }, (_, call) => call)
/** Each caller rests between two calls, so that they span several kills on a fast machine too. */
const callers = { concurrency: 64 }
const rest = "160 millis"

it.live(
  "[FN1] [FN5] 10,000 mutations apply once, and retries get the first result, while the leader is killed every 5 s",
  () =>
    ProgramCloud.run(
      program,
      Effect.fnUntraced(function* ({ client, ...cloud }) {
        const restartLeader = cloud.leader.pipe(
          Effect.tap(cloud.kill),
          Effect.flatMap(cloud.restart)
        )
        const draw = (call: number) =>
          client.call(Draw, call, { idempotencyKey: `${call}`, timeout: "2 minutes" })
        let kills = 0
        const kill = Effect.andThen(
          Effect.sync(() => (kills += 1)),
          restartLeader
        )
        const killEvery5s = Effect.all([kill, Effect.sleep("5 seconds")], { concurrency: 2 }).pipe(
          Effect.forever,
          Effect.delay("2 seconds")
        )
        const killing = yield* Effect.forkChild(killEvery5s)
        const first = yield* Effect.forEach(
          calls,
          (call) => Effect.delay(draw(call), rest),
          callers
        )
        assert.deepEqual(yield* Effect.forEach(calls, draw, callers), first)
        assert.isUndefined(killing.pollUnsafe(), "every node has restarted")
        yield* Fiber.interrupt(killing)

        const draws = yield* Stream.runCollect(client.collection(Draws).stream())
        assert.deepEqual(
          draws
            .map(({ document: { atMs, call, random } }) => ({ call, atMs, random }))
            .toSorted((a, b) => a.call - b.call),
          first.map((drawn, call) => ({ call, ...drawn }))
        )
        assert.equal(yield* client.collection(Counters).count({ count: calls.length / 50 }), 50)
        assert.isAtLeast(kills, 5)
      })
    )
)
