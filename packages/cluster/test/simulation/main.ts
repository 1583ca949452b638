/** `pnpm check workflows`: see `--help`. */
import { workflowBugs } from "../../../harness/mutants/bugs.ts"
import { searchSeeds } from "../searchSeeds.ts"
import { load, replayOf } from "./load.ts"

searchSeeds({
  name: "workflows",
  description:
    "Simulates workflows and jobs while nodes crash, pause, are cut off and are deployed. Each run must end right, no stored step may run again, writes must take effect once, and in drawn bodies with branches, races and children the compensations must balance the effects. Prints how often each situation has occurred",
  bugs: workflowBugs,
  load,
  replayOf
})
