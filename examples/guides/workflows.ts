import { Client, ListRuns, SteerRun } from "distri"
import { Effect } from "effect"

export const retrySetAside = Effect.gen(function* () {
  const { call } = yield* Client
  const { runs } = yield* call(ListRuns, { workflow: "Fulfil", states: ["set-aside"] })
  for (const { id, workflow } of runs) yield* call(SteerRun, { workflow, id, action: "retry" })
})
