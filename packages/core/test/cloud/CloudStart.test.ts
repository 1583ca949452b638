/** A node that starts where the others cannot be reached. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Stats from "@distri/features/monitoring/Stats"
import { passing } from "../passing.ts"
import { Base, Echo, startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"

it.effect(
  "[LM18] a node that reaches no other node serves after a minute, without joining the log",
  () =>
    Effect.gen(function* () {
      const { block, start } = yield* makeNetwork
      yield* block(() => true)
      const [took, { node }] = yield* Effect.timed(start(7401, [7402]))
      assert.approximately(Duration.toSeconds(took), 60, 1)
      const stats = yield* node.stats
      assert.include(stats, { state: "ready", role: "replica", survives: -1 })
      assert.include(Stats.render(stats), "the node has found no cloud yet")
      const client = yield* startClient([7401], 1)
      const said = Uint8Array.of(1, 2, 3)
      assert.deepStrictEqual(yield* client.call(Echo, said), said)
      // A write fails with the names of the nodes that are awaited.
      const write = client.documents.execute({ _tag: "CreateCollection", collection: "a" })
      assert.include((yield* Effect.flip(write)).message, "127.0.0.1:7402 did not answer")
    }).pipe(passing, Effect.scoped, Effect.provide(Base))
)
