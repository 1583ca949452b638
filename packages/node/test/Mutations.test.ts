/** Mutations on three processes with a key and data folders, whose leader is killed again and again. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { chunksOf } from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Counters, Draw, Draws } from "./mutations/api.ts"
import * as ProgramCloud from "./ProgramCloud.ts"

const program = `${import.meta.dirname}/mutations/node.ts`
const calls = Array.from({ length: 10_000 }, (_, call) => call)
const callsPerKill = 2000

it.live(
  "[FN1] [FN5] 10,000 mutations apply once, and retries get the first result, while the leader is killed ten times",
  () =>
    ProgramCloud.run(
      program,
      Effect.fnUntraced(function* ({ client, ...cloud }) {
        const draw = (call: number) =>
          client.call(Draw, call, { idempotencyKey: `${call}`, timeout: "2 minutes" })
        // One kill in each round, because a client gives up a call that has lost two nodes.
        const drawRound = Effect.fnUntraced(function* (round: ReadonlyArray<number>) {
          const leader = yield* cloud.leader
          const restart = Effect.andThen(cloud.kill(leader), () => cloud.restart(leader))
          return yield* Effect.forEach(
            round,
            (call, at) => (at === callsPerKill / 2 ? Effect.tap(draw(call), restart) : draw(call)),
            { concurrency: 64 }
          )
        })
        const drawAll = Effect.forEach(chunksOf(calls, callsPerKill), drawRound)
        const first = (yield* drawAll).flat()
        assert.deepEqual((yield* drawAll).flat(), first)

        const draws = yield* Stream.runCollect(client.collection(Draws).stream())
        assert.deepEqual(
          draws
            .map(({ document: { atMs, call, random } }) => ({ call, atMs, random }))
            .toSorted((a, b) => a.call - b.call),
          first.map((drawn, call) => ({ call, ...drawn }))
        )
        assert.equal(yield* client.collection(Counters).count({ count: calls.length / 50 }), 50)
      })
    )
)
