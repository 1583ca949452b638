/** Serves the operator's services (`features/admin/services/WorkflowServices.ts`), and the metrics. */
import { serve } from "@distri/features/admin/services/WorkflowServices"
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import type { Operator } from "../workflows/operator.ts"
import { meansSignals } from "../workflows/orphans.ts"
import * as Jobs from "./jobs.ts"
import * as Messages from "../entities/steerMessages.ts"
import * as Metrics from "./metrics.ts"
import { orElsewhere, type Parts } from "./parts.ts"
import * as Summary from "./summary.ts"

export const start = Effect.fnUntraced(function* (
  parts: Parts,
  cronSkips: () => number,
  runs: Operator
) {
  const { barrier } = yield* Database
  const jobs = yield* Jobs.make(parts)
  const messages = yield* Messages.make(parts)
  const summarize = yield* Summary.make(parts, jobs.summaries, runs)
  /** An operator sees what another node has just acknowledged. */
  const handle =
    <Payload, A, E>(handler: (payload: Payload) => Effect.Effect<A, E>) =>
    (payload: Payload) =>
      orElsewhere(Effect.andThen(barrier, () => handler(payload)))

  yield* Metrics.register(summarize, cronSkips)
  yield* serve({
    "distri/SummarizeWork": handle(() => summarize),
    "distri/ListRuns": handle(runs.list),
    "distri/DescribeRun": handle(runs.describe),
    "distri/SteerRun": handle(runs.steer),
    "distri/SteerMessage": handle(({ action, id }) =>
      (meansSignals(id) ? runs.orphans : messages).steer(id, action)
    ),
    "distri/ListJobs": handle(jobs.list),
    "distri/SteerJobs": handle(jobs.steer),
    "distri/SteerQueue": handle(jobs.steerQueue),
    "distri/FindGroup": handle(jobs.findGroup),
    "distri/ListSchedules": handle(jobs.listSchedules),
    "distri/SteerSchedule": handle(jobs.steerSchedule)
  })
})
