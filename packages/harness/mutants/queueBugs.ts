/** Deliberate bugs in the flow control of queues. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

export const queueBugs = {
  /** A group gets its free slots once for each priority. */
  slotsForEachPriority: bug("WF95", [
    "cluster/src/jobs/pure/Planner.ts",
    "planned.get(groupOf(lane)) ?? 0",
    "0"
  ]),
  /** A job starts however late its claim has returned. */
  startAfterWindow: bug("WF96", [
    "cluster/src/jobs/pure/Rate.ts",
    "return delayMs <= windowMs",
    "return true"
  ]),
  /** Each claim begins with the first group. */
  turnsForgotten: bug("WF97", [
    "cluster/src/jobs/claims.ts",
    "turns: last.document.turns ?? []",
    "turns: []"
  ])
}
