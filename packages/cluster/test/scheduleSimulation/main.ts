/** `pnpm check schedules`: see `--help`. */
import { scheduleBugs } from "../../../harness/mutants/scheduleBugs.ts"
import { searchSeeds } from "../searchSeeds.ts"
import { load, replayOf } from "./load.ts"

searchSeeds({
  name: "schedules",
  description:
    "Simulates schedules and debounced jobs through crashes, racing upserts, deploys and daylight saving time. No occurrence may be lost or doubled. A debounced job must run after its last offer, within maxWait, and never twice at a time. Prints how often each situation has occurred",
  bugs: scheduleBugs,
  load,
  replayOf
})
