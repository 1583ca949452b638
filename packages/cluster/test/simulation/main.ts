/** `pnpm check workflows`: see `--help`. */
import { Sim } from "@distri/simulation"
import { Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { failCommand, run } from "../../../cli/src/Program.ts"
import { workflowBugs } from "../../../harness/mutants/bugs.ts"
import { countFlag } from "../flags.ts"
import { load, replayOf, type WorkflowBug } from "./load.ts"

const search = Effect.fnUntraced(function* (
  seeds: ReadonlyArray<number>,
  bugs: ReadonlyArray<WorkflowBug>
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

const flags = {
  seeds: countFlag("seeds", "Seeds to simulate. A single one that fails prints its events", 100),
  from: countFlag("from", "The first seed", 1),
  bugs: Flag.Literals("break", Object.keys(workflowBugs) as Array<WorkflowBug>).pipe(
    Flag.atLeast(0),
    Flag.withDescription("Plants a bug, and stops at the first seed that finds it")
  )
}

run(
  Command.make("pnpm check workflows", flags, ({ bugs, from, seeds }) =>
    search(Sim.seeds({ fresh: seeds, from }), bugs)
  ).pipe(
    Command.withDescription(
      "Simulates workflows and jobs while nodes crash, pause, are cut off and are deployed. Two of five seeds begin on Effect's engine, and move to the journal. Each run must end right, no stored step may run again, writes must take effect once, and in drawn bodies with branches, races and children the compensations must balance the effects. Prints how often each situation has occurred"
    )
  )
)
