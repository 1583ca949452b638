/** The command of a simulation: it runs many seeds, perhaps with planted bugs. */
import { Sim } from "@distri/simulation"
import { Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { failCommand, run } from "../../cli/src/terminal/Program.ts"
import { countFlag } from "./flags.ts"

interface Simulation<Bug extends string> {
  /** As in `pnpm check NAME`. */
  readonly name: string
  readonly description: string
  readonly bugs: Readonly<Record<Bug, unknown>>
  readonly load: (
    bugs: ReadonlyArray<Bug>
  ) => Effect.Effect<
    (seed: number) => Effect.Effect<{ coverage: Record<string, number>; report: Sim.Report }, any>
  >
  readonly replayOf: (seed: number) => string
}

const search = Effect.fnUntraced(function* <Bug extends string>(
  { load, replayOf }: Simulation<Bug>,
  seeds: ReadonlyArray<number>,
  bugs: ReadonlyArray<Bug>
) {
  const simulate = yield* load(bugs)
  const total: Record<string, number> = {}
  let failures = 0
  for (const [index, seed] of seeds.entries()) {
    const { coverage, report } = yield* simulate(seed)
    for (const [name, count] of Object.entries(coverage)) total[name] = (total[name] ?? 0) + count
    if (index % 25 === 24) yield* Console.log(`${index + 1} of ${seeds.length} seeds`)
    const [violation] = report.violations
    if (violation === undefined) continue
    failures++
    yield* Console.log(
      seeds.length === 1
        ? Sim.describe(report, () => replayOf(seed))
        : `seed ${seed}: ${violation.detail.split("\n    at ")[0]}`
    )
    if (bugs.length > 0) return yield* failCommand(`seed ${seed} has found the planted bug`)
  }
  for (const name of Object.keys(total).toSorted())
    yield* Console.log(`${String(total[name]).padStart(7)}  ${name}`)
  if (failures > 0) return yield* failCommand(`${failures} of ${seeds.length} seeds have failed`)
  yield* Console.log(`all ${seeds.length} seeds have passed`)
})

export const searchSeeds = <Bug extends string>(simulation: Simulation<Bug>) => {
  const flags = {
    seeds: countFlag("seeds", "Seeds to simulate. A single one that fails prints its events", 100),
    from: countFlag("from", "The first seed", 1),
    bugs: Flag.Literals("break", Object.keys(simulation.bugs) as Array<Bug>).pipe(
      Flag.atLeast(0),
      Flag.withDescription("Plants a bug, and stops at the first seed that finds it")
    )
  }
  run(
    Command.make(`pnpm check ${simulation.name}`, flags, ({ bugs, from, seeds }) =>
      search(simulation, Sim.seeds({ fresh: seeds, from }), bugs)
    ).pipe(Command.withDescription(simulation.description))
  )
}
