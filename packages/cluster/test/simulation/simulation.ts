/** Runs workflows on three nodes with disks, while the nodes fail and are deployed. `plan.ts` draws a seed's story. */
import { Client } from "@distri/core"
import { Sim } from "@distri/simulation"
import { Effect } from "effect"
import * as Customer from "./customer.ts"
import { nodes, planOf } from "./plan.ts"
import * as Program from "./program.ts"
import { Witness } from "./Witness.ts"

/** Returns the report of the simulator, and how often each situation has occurred. */
export const run = Effect.fnUntraced(function* (seed: number) {
  const plan = planOf(seed)
  const { faults } = plan
  const witness = new Witness()

  const node = ({ address, others }: Sim.Node) => {
    const log = { segmentBytes: 64 * 1024 }
    return Program.layer({ listen: address, seeds: others, data: "/data", log }, plan, witness)
  }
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
    node,
    client: ({ nodes: seeds }) =>
      Effect.provide(Customer.run(plan, witness), Client.layer({ seeds })),
    check: [Sim.invariant("WF60", () => witness.problems[0])]
  })
  for (const { kind } of faults) witness.count(`faults: ${kind}`)
  return { report, coverage: witness.coverage }
})
