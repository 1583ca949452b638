/** `pnpm check deploy`: see `--help`. */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Sim } from "@distri/simulation"
import { Console, Effect, Record } from "effect"
import { Command, Flag } from "effect/cli"
import { join } from "node:path"
import { failCommand, run } from "../../../cli/src/terminal/Program.ts"
import { countFlag } from "../flags.ts"
import * as Supervisor from "../supervisor.ts"
import * as Customer from "./customer.ts"
import type { Release } from "./program.ts"
import * as Simulation from "./simulation.ts"

const onProcesses = Effect.gen(function* () {
  const file = join(import.meta.dirname, "node.ts")
  const { counts, deploy, seeds } = yield* Supervisor.start<Release>(file, "old")
  const deploys = Effect.gen(function* () {
    for (const release of ["new", "old", "new"] as const) {
      yield* Effect.sleep("8 seconds")
      yield* deploy(release)
      yield* Console.log(`the ${release} release is everywhere`)
    }
  })
  const buying = Customer.run({ everyMs: 500, sleepMaxMs: 25_000 }, deploys)
  const tally = yield* Effect.provide(buying, Client.layer({ seeds }))
  yield* Console.log(Customer.describe(tally))
  if (counts.crashes > 0) yield* failCommand(`${counts.crashes} processes have crashed`)
  if (!Customer.hasAllKindsWaited(tally)) yield* failCommand("some kind of work never waited")
}).pipe(Effect.timeout("10 minutes"), Effect.scoped, Effect.provide(DistriNode.layer))

const inSimulator = Effect.fnUntraced(function* (seeds: ReadonlyArray<number>) {
  let total: Customer.Tally = { purchases: 0, Order: 0, Gift: 0, notices: 0 }
  for (const seed of seeds) {
    const tally = yield* Simulation.run(seed)
    total = Record.map(total, (count, key) => count + tally[key])
    yield* Console.log(`seed ${seed}: ${Customer.describe(tally)}`)
  }
  yield* Console.log(`all ${seeds.length} seeds: ${Customer.describe(total)}`)
  if (!Customer.hasAllKindsWaited(total))
    yield* failCommand("some kind of work never waited; run more seeds")
})

const flags = {
  seeds: countFlag("seeds", "Seeds to simulate", 20),
  from: countFlag("from", "The first seed", 1),
  real: Flag.Boolean("real").pipe(
    Flag.withDefault(false),
    Flag.withDescription("Runs once on three real processes instead")
  )
}

run(
  Command.make("pnpm check deploy", flags, ({ from, real, seeds }): Effect.Effect<void, unknown> =>
    real ? onProcesses : inSimulator(Sim.seeds({ fresh: seeds, from }))
  ).pipe(
    Command.withDescription(
      "Deploys a release under load, rolls it back and deploys it again. All runs and jobs must end right"
    )
  )
)
