/** Observes the runs of workflows as an operator does, without waking them. */
import { DescribeRun } from "distri"
import { reaches } from "./assertions.ts"
import { call } from "./cloud.ts"

/** `id` is the run's idempotency key. */
export const runReaches = (workflow: string, id: string, expected: object) =>
  reaches(`the run ${id} of ${workflow}`, call(DescribeRun, { workflow, id }), expected)
