/** Three nodes on which 20,000 schedules are due at one moment. A run lasts from then until the last job is stored as done. */
import { Database } from "@distri/core"
import { Effect } from "effect"
import type { Contender } from "../Benchmark.ts"
import * as Runners from "./runners.ts"
import { layer, pendingJobs, scheduleAll } from "./schedulesRunner.ts"

const count = 20_000

export const connect: Contender["connect"] = async () => {
  const node = await Runners.startAndJoin("schedulesRunner.ts", layer)
  const hasDue = Database.use(({ documents }) =>
    documents.read(
      {
        collection: "distri--cluster-schedules",
        filter: { isPaused: false, at: { $lte: new Date() } },
        sort: [["at", 1]]
      },
      { limit: 1, consistency: "local" }
    )
  ).pipe(Effect.map(({ found }) => found.length > 0))
  let leadMs = 15_000
  const run = Effect.gen(function* () {
    for (;;) {
      const beganMs = Date.now()
      const atMs = 1000 * Math.ceil((beganMs + leadMs) / 1000)
      yield* scheduleAll(count, atMs)
      leadMs = 1.5 * (Date.now() - beganMs) + 1000
      // Some schedules were written too late for this run.
      if (Date.now() > atMs) continue
      yield* Effect.sleep(atMs - Date.now() + 10)
      while ((yield* hasDue) || (yield* pendingJobs) > 0) yield* Effect.sleep(10)
      return { operations: count, seconds: (Date.now() - atMs) / 1000 }
    }
  })
  return () => Effect.runPromise(Effect.provideContext(run, node))
}
