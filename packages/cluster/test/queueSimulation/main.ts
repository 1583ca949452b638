/** `pnpm check queues`: see `--help`. */
import { queueBugs } from "../../../harness/mutants/queueBugs.ts"
import { searchSeeds } from "../searchSeeds.ts"
import { load, replayOf } from "./load.ts"

searchSeeds({
  name: "queues",
  description:
    "Simulates a queue with drawn limits while nodes crash, pause, are cut off and have their clocks set. No limit may be exceeded, groups must take turns, a paused group must start no new job, and every job must complete. Prints how often each situation has occurred",
  bugs: queueBugs,
  load,
  replayOf
})
