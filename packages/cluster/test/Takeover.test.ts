// @module-tag long
import { CloudNode } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, References } from "effect"
import { RpcGroup } from "effect/rpc"
import { ClusterDistri } from "../src/index.ts"
import { epochMs } from "../../simulation/src/kernel/simClock.ts"
import { dateOf } from "../src/storage/envelopes.ts"
import { Mails } from "./jobs.ts"

const [node, at] = ["n1", 8000]
const crash = {
  kind: "crash",
  node,
  at,
  downMs: 3500,
  afterTasks: 0,
  isSilent: false,
  losesDisk: false
} as const

/** The first node runs a job that never ends. Returns the simulated time from the fault to its second attempt. */
const takeoverMs = Effect.fnUntraced(function* (
  fault: Sim.Fault,
  nodes = 3,
  quickTakeover: boolean | "always" = true,
  ageMs?: number
) {
  const starts: Array<number> = []
  let zeroMs = 0
  const worker = Mails.consume(
    function* () {
      starts.push((yield* Clock.currentTimeMillis) - zeroMs)
      if (starts.length === 1) yield* Effect.never
    },
    { quickTakeover }
  )
  const awaitFirst = Effect.repeat(Effect.sleep(100), { until: () => starts.length > 0 })
  const { violations } = yield* Sim.run({
    seed: 1,
    nodes,
    clients: 1,
    livenessPhase: "1 second",
    faults: [fault],
    node: ({ address, name, others }) =>
      worker.pipe(
        Layer.provide(
          Layer.effectDiscard(
            name === node
              ? Effect.asVoid(
                  Mails.offer("", { id: "1", ...(ageMs && { at: dateOf(epochMs + at - ageMs) }) })
                )
              : awaitFirst
          )
        ),
        Layer.provide(ClusterDistri.layer({ sharding: { shardsPerGroup: 3 } })),
        Layer.provideMerge(
          CloudNode.layer(RpcGroup.make(), { listen: address, seeds: others, data: "data" })
        ),
        Layer.provide(Layer.succeed(References.TracerEnabled, false))
      ),
    client: () =>
      Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
        zeroMs = nowMs
        return Effect.sleep(at + 3000)
      })
  })
  assert.isEmpty(violations)
  assert.isBelow(starts[0]!, at - (ageMs === undefined ? 1000 : 0))
  return (starts[1] ?? Infinity) - at
})

it.effect("[WF91] the job of a process that has exited moves at once", () =>
  Effect.map(takeoverMs(crash), (ms) => assert.isBelow(ms, 2000))
)

it.effect("[WF91] a silent node keeps its lease", () =>
  Effect.map(takeoverMs({ kind: "pause", node, at, forMs: 6000 }), (ms) =>
    assert.equal(ms, Infinity)
  )
)

it.effect("[WF91] a node that restarts takes its job back, unless quickTakeover is off", () =>
  Effect.gen(function* () {
    assert.isBelow(yield* takeoverMs({ ...crash, downMs: 10 }, 1), 2000)
    assert.isAbove(yield* takeoverMs({ ...crash, downMs: 10 }, 1, false), 6000)
  })
)

it.effect("[WF91] a young job moves at once only if quickTakeover is always", () =>
  Effect.gen(function* () {
    assert.isBelow(yield* takeoverMs(crash, 3, "always", 300), 2000)
    assert.isAbove(yield* takeoverMs(crash, 3, true, 300), 6000)
  })
)
