/**
 * A deploy, a rollback and a second deploy in the simulator. The lowest three bits of the seed choose whether
 * nodes crash instead of stopping, whether the network fails, and whether the first deploy is the careless one.
 */
import { Client } from "@distri/core"
import { Random, Sim } from "@distri/simulation"
import { Clock, Effect, Layer } from "effect"
import * as Customer from "./customer.ts"
import * as Program from "./program.ts"

const nodes = ["n1", "n2", "n3"]
/** When the deploy, the rollback and the second deploy begin. */
const rollsAtMs = [2000, 7000, 15_000]
const stepMs = 1200
const endMs = 18_000

const planOf = (seed: number) => {
  const random = new Random(seed, "deploy")
  const [crashes, hasBadNetwork, isCareless] = [1, 2, 4].map((bit) => (seed & bit) !== 0)
  const releases = [isCareless ? "careless" : "new", "old", "new"] as const
  const replacements = releases.flatMap((release, roll) =>
    random
      .sample(nodes, nodes.length)
      .map((node, index) => ({ node, release, at: rollsAtMs[roll]! + index * stepMs }))
  )
  const stops = replacements.map(({ at, node }): Sim.Fault => {
    const stop = { at, node, downMs: random.integer(100, 1000) }
    return crashes && random.chance(0.7)
      ? { kind: "crash", ...stop, afterTasks: 0, isSilent: random.chance(0.3), losesDisk: false }
      : { kind: "restart", ...stop }
  })
  const network = Array.from({ length: hasBadNetwork ? 4 : 0 }, () => networkFault(random))
  return { replacements, faults: [...stops, ...network] }
}

const networkFault = (random: Random): Sim.Fault => {
  const [from, to] = random.sample(nodes, 2) as [string, string]
  const [at, forMs] = [random.integer(rollsAtMs[0]!, endMs), random.integer(300, 4000)]
  return random.pick<Sim.Fault>([
    { kind: "partition", at, forMs, shape: "split", nodes: [from] },
    { kind: "partition", at, forMs, shape: "oneWay", nodes: [from] },
    { kind: "slowLink", at, forMs, from, to, extraMs: 500 },
    { kind: "reset", at, from, to, isHalf: random.chance(0.5) }
  ])
}

/** Fails unless all work ends right. */
export const run = Effect.fnUntraced(function* (seed: number) {
  const { faults, replacements } = planOf(seed)
  let startMs: number | undefined
  let tally: Customer.Tally | undefined

  const node = Effect.fnUntraced(function* ({ address, name, others }: Sim.Node) {
    const nowMs = yield* Clock.currentTimeMillis
    const elapsedMs = nowMs - (startMs ??= nowMs)
    const last = replacements.findLast(({ at, node }) => node === name && at <= elapsedMs + 50)
    return Program.layer(
      { listen: address, seeds: others, data: "/data", log: { segmentBytes: 64 * 1024 } },
      last?.release ?? "old",
      { lease: "3 seconds", sharding: { shardsPerGroup: 6 } }
    )
  })
  const client = Effect.fnUntraced(function* ({ nodes: seeds }: Sim.Client<never, never>) {
    const buying = Customer.run({ everyMs: 1200, sleepMaxMs: 7000 }, Effect.sleep(endMs))
    tally = yield* Effect.provide(buying, Client.layer({ seeds }))
  })

  const report = yield* Sim.run({
    seed,
    nodes: nodes.length,
    clients: 1,
    // The client ends the run, after its audit.
    duration: "10 minutes",
    livenessPhase: "1 second",
    hardware: Sim.disksThatSyncWithin(10),
    network: { delayMaxMs: 10, resendMs: 200 },
    faults,
    node: (each) => Layer.unwrap(node(each)),
    client
  })
  if (report.violations.length === 0) return tally!
  const text = Sim.describe(report, () => `pnpm check deploy --from ${seed} --seeds 1`)
  return yield* new Sim.SimulationFailed({ text })
})
