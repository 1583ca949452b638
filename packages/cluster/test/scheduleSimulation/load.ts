/** Loads the simulation, with the code as it is or with planted bugs. */
import { Effect } from "effect"
import type { scheduleBugs } from "../../../harness/mutants/scheduleBugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

export type ScheduleBug = keyof typeof scheduleBugs

export const load = (bugs: ReadonlyArray<ScheduleBug> = []) =>
  Effect.map(
    Effect.promise(() => withBugs(bugs, () => import("./simulation.ts"))),
    ({ run }) => run
  )

export const replayOf = (seed: number) => `npx -y pnpm@12 check schedules --from ${seed} --seeds 1`
