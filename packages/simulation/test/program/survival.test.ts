import { CloudNode } from "@distri/core/CloudNode"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Sim from "../../src/Sim.ts"

/** The program's layer hides its node. */
const cloud = (nodes: number, data?: string) => ({
  seed: 1,
  nodes,
  clients: 0,
  duration: 7_000,
  livenessPhase: 0,
  check: [],
  node: ({ address, others }: Sim.Node) =>
    Layer.provide(
      Layer.empty,
      CloudNode.layer(RpcGroup.make(), { listen: address, seeds: others, data })
    ),
  client: () => Effect.void
})

const crashAll = (nodes: number, fields: object = { ifSurvivable: true }): Array<Sim.Fault> =>
  Array.from({ length: nodes }, (_, index) => ({
    kind: "crash",
    at: 6_900 + index,
    node: `n${index + 1}`,
    downMs: 500,
    afterTasks: 0,
    isSilent: false,
    losesDisk: false,
    ...fields
  }))

it.effect.each([
  [1, undefined, false, 0],
  [2, undefined, false, 1],
  [3, undefined, false, 1],
  [3, "/data", false, 3],
  [3, "/data", true, 1]
] as const)(
  "[SIM21] of %j, only the survivable crashes happen",
  ([nodes, data, losesDisk, count]) =>
    Effect.gen(function* () {
      const faults = crashAll(nodes, { ifSurvivable: true, losesDisk })
      const { skipped } = yield* Sim.run({ ...cloud(nodes, data), faults })
      assert.strictEqual(nodes - skipped.length, count)
    })
)

it.effect("[SIM21] a written list, canLose and other programs are not guarded", () =>
  Effect.gen(function* () {
    for (const options of [
      { faults: crashAll(1, {}) },
      { faults: crashAll(1), canLose: () => true },
      { faults: crashAll(1), node: () => Layer.empty }
    ])
      assert.isEmpty((yield* Sim.run({ ...cloud(1), ...options })).skipped)
  })
)

it.effect.each([
  [3, undefined, "blackouts"],
  [1, undefined, "restarts"],
  [1, "/data", "lostDisks"],
  [1, "/data", "moves"]
] as const)("[SIM22] %j is skipped, with a warning", ([nodes, data, kind]) =>
  Effect.gen(function* () {
    const lines: Array<unknown> = []
    const report = yield* Sim.run({ ...cloud(nodes, data), faults: { [kind]: true } }).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))]))
    )
    assert.isEmpty(report.violations)
    assert.isNotEmpty(report.skipped)
    assert.include(lines.join(), `${kind} would never be injected`)
  })
)
