/** Runs workflows on three nodes with disks, while the nodes fail and are deployed. `plan.ts` draws a seed's story. */
import { Client } from "@distri/core"
import { Sim } from "@distri/simulation"
import { Clock, Effect, Layer } from "effect"
import * as Customer from "./customer.ts"
import { nodes, planOf } from "./plan.ts"
import * as Program from "./program.ts"
import { Witness } from "./Witness.ts"

/** Returns the report of the simulator, and how often each situation has occurred. */
export const run = Effect.fnUntraced(function* (seed: number) {
  const plan = planOf(seed)
  const { beginsOnOldEngine, deployAt, faults } = plan
  const witness = new Witness(beginsOnOldEngine)

  const node = Effect.fnUntraced(function* ({ address, name, others }: Sim.Node) {
    const elapsedMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
    const language = beginsOnOldEngine && elapsedMs < deployAt[name]! ? 3 : undefined
    const log = { segmentBytes: 64 * 1024 }
    return Program.layer(
      { listen: address, seeds: others, data: "/data", log, language },
      plan,
      witness
    )
  })
  const report = yield* Sim.run({
    seed,
    nodes: nodes.length,
    clients: 1,
    // The client ends the run, after its audit.
    duration: "10 minutes",
    livenessPhase: 1,
    hardware: Sim.disksThatSyncWithin(10),
    network: { delayMaxMs: 10, resendMs: 200 },
    faults,
    node: (each) => Layer.unwrap(node(each)),
    client: ({ nodes: seeds }) =>
      Effect.provide(Customer.run(plan, witness), Client.layer({ seeds })),
    check: [Sim.invariant("WF60", () => witness.problems[0])]
  })
  for (const { kind } of faults) witness.count(`faults: ${kind}`)
  if (beginsOnOldEngine) witness.count("seeds that began on the old engine")
  return { report, coverage: witness.coverage }
})
