/** Serves the operator's services (`WorkflowServices.ts` of core), and the metrics. */
import { serve } from "@distri/core/cloud/workflows/WorkflowServices"
import { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import * as Jobs from "./jobs.ts"
import { describeRun, findRun, listRuns } from "./listRuns.ts"
import * as Metrics from "./metrics.ts"
import { orElsewhere, type Parts } from "./parts.ts"
import * as SteerRuns from "./steerRuns.ts"
import * as Summary from "./summary.ts"

export const start = Effect.fnUntraced(function* (parts: Parts, cronSkips: () => number) {
  const { barrier } = yield* Database
  const jobs = yield* Jobs.make(parts)
  const steering = yield* SteerRuns.make(parts)
  const summarize = yield* Summary.make(parts, jobs.summaries)
  /** An operator sees what another node has just acknowledged. */
  const handle =
    <Payload, A, E>(handler: (payload: Payload) => Effect.Effect<A, E>) =>
    (payload: Payload) =>
      orElsewhere(Effect.andThen(barrier, () => handler(payload)))

  yield* Metrics.register(summarize, cronSkips)
  yield* serve({
    "distri/SummarizeWork": handle(() => summarize),
    "distri/ListRuns": handle((query) => listRuns(parts, query)),
    "distri/DescribeRun": handle((run) =>
      Effect.flatMap(findRun(parts, run), (entry) => describeRun(parts, entry))
    ),
    "distri/SteerRun": handle(({ action, ...run }) =>
      Effect.flatMap(
        findRun(parts, run),
        (entry): Effect.Effect<void, Effect.Error<ReturnType<(typeof steering)[typeof action]>>> =>
          steering[action](entry)
      )
    ),
    "distri/SteerMessage": handle(({ action, id }) => steering.steerMessage(id, action)),
    "distri/ListJobs": handle(jobs.list),
    "distri/SteerJobs": handle(jobs.steer)
  })
})
