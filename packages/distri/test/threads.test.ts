import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { Batch, Client, CloudNode, Service } from "../index.ts"
import { Threads } from "../node.ts"
import { Sim } from "../simulation.ts"

class Search extends Service.make("Search", {
  payload: Schema.Int,
  success: Schema.Int,
  repeat: "pure"
}) {}

/** Works for a given time, as a search for the best move does. Returns its steps. */
const search = Search.toLayer((ms) =>
  Effect.sync(() => {
    let steps = 0
    // oxlint-disable-next-line eslint/no-restricted-globals, eslint/no-restricted-properties -- the subject of the test
    for (const now of [() => performance.now(), () => Date.now()])
      for (const endMs = now() + ms; now() < endMs && steps < 10_000;) steps++
    return steps
  })
)
const threaded = Threads.layer(import.meta.url, [Search], search)

it.effect(
  "[TH7] the simulator repeats a batch exactly, and ends a thread's loop that waits for the clock",
  () =>
    Effect.gen(function* () {
      let steps: ReadonlyArray<number> = []
      const report = yield* Sim.runTwice({
        seed: 1,
        nodes: 1,
        node: ({ address }) =>
          Layer.provide(CloudNode.layer(RpcGroup.make(Search), { listen: address }), threaded),
        clients: 1,
        client: ({ nodes }) =>
          Batch.all(Search, [100, 200]).pipe(
            Effect.map((results) => (steps = results)),
            Effect.provide(Client.layer({ seeds: nodes }))
          ),
        duration: "2 seconds"
      })
      assert.isEmpty(report.violations)
      assert.deepEqual(
        steps.map((count) => Math.round(count / 100)),
        [2, 4]
      )
    })
)
