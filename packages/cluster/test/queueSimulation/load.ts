/** Loads the simulation, with flow control as it is or with planted bugs. */
import { Effect } from "effect"
import type { queueBugs } from "../../../harness/mutants/queueBugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

export type QueueBug = keyof typeof queueBugs

export const load = (bugs: ReadonlyArray<QueueBug> = []) =>
  Effect.map(
    Effect.promise(() => withBugs(bugs, () => import("./simulation.ts"))),
    ({ run }) => run
  )

export const replayOf = (seed: number) => `npx -y pnpm@12 check queues --from ${seed} --seeds 1`
