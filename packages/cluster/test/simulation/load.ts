/** Loads the simulation, with the engine as it is or with planted bugs. */
import { Effect } from "effect"
import type { workflowBugs } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

export type WorkflowBug = keyof typeof workflowBugs

export const load = (bugs: ReadonlyArray<WorkflowBug> = []) =>
  Effect.map(
    Effect.promise(() => withBugs(bugs, () => import("./simulation.ts"))),
    ({ run }) => run
  )

export const replayOf = (seed: number) => `npx -y pnpm@12 check workflows --from ${seed} --seeds 1`
