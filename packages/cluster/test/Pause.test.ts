// @module-tag long
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Witness from "./witness.ts"

/** The request starts at 6 s. Its first attempt takes 3 s, and later ones 10 s. */
const run = Effect.fnUntraced(function* (faults: ReadonlyArray<Sim.Fault>) {
  const [started, finished]: [Array<string>, Array<string>] = [[], []]
  const work = Effect.fnUntraced(function* (node: string) {
    const attempt = started.push(node)
    yield* Effect.sleep(attempt === 1 ? "3 seconds" : "10 seconds")
    finished.push(node)
    return `attempt ${attempt}`
  })
  const { history, violations } = yield* Sim.run({
    seed: 1,
    nodes: 3,
    clients: 1,
    livenessPhase: "1 second",
    faults,
    node: ({ address, name, others }) => Witness.layer(address, others, work(name)),
    client: ({ call, nodes }) => Effect.delay(call("ask", Witness.ask(nodes)), "6 seconds")
  })
  assert.isEmpty(violations)
  return { started, finished, result: history[0]!.outcome!.value }
})

it.effect("[WF3] a runner that is paused past its lease finishes first, and stores nothing", () =>
  Effect.gen(function* () {
    const calm = yield* run([])
    assert.deepEqual(calm.result, { reply: "attempt 1", written: ["attempt 1"] })
    const node = calm.started[0]!
    const { finished, result, started } = yield* run([
      { kind: "pause", node, at: 8000, forMs: 11_000 }
    ])
    assert.equal(finished[0], node)
    assert.notEqual(started[1], node)
    assert.deepEqual(result, { reply: "attempt 2", written: ["attempt 2"] })
  })
)
