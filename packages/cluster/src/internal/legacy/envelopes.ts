/** Reads what Effect's engine puts into stored requests and replies. These names are Effect's. */
import type { RunState } from "@distri/core/cloud/workflows/Work"
import type * as Reply from "effect/cluster/Reply"
import type { Request } from "../storage/collections.ts"
import { interruptSignal, timerType, workflowPrefix } from "../storage/effectInternals.ts"
import { describeRequest, envelopeOf } from "../storage/envelopes.ts"
import { type Outcome, outcomeOfExit, outcomeOfResult } from "../workflows/outcomes.ts"
import type { Delivery } from "../entities/pure/Inbox.ts"

export const isOfWorkflow = (entityType: string): boolean =>
  entityType.startsWith(workflowPrefix) && entityType !== timerType

/** Whether this is the request that starts a run, and whose reply is the run's result. */
export const isRun = (request: Request): boolean =>
  isOfWorkflow(request.entityType) && envelopeOf(request).tag === "run"

export const primaryKeyOfRun = (workflow: string, executionId: string): string =>
  `${workflowPrefix}${workflow}/${executionId}/run/`

export const hasEnded = (state: RunState): boolean =>
  state === "completed" || state === "failed" || state === "cancelled"

/** How a run or an activity stands, from its last reply. */
export const outcomeOf = (reply: Reply.Encoded | undefined): Outcome => {
  if (reply?._tag !== "WithExit") return { state: "running" }
  if (reply.exit._tag === "Failure") return outcomeOfExit(reply.exit)
  return outcomeOfResult(reply.exit.value)
}

const isCancellation = ({ request }: Delivery): boolean =>
  isOfWorkflow(request.entityType) &&
  request.envelope.includes(interruptSignal) &&
  envelopeOf(request).tag === "deferred"

/** A run that was cancelled while it waited must learn of that before its next step. */
export const cancellationsFirst = (all: ReadonlyArray<Delivery>) => [
  ...all.filter(isCancellation),
  ...all.filter((each) => !isCancellation(each))
]

/** Names a request in a log: by its run, if it has one. */
export const describe = (request: Request): string =>
  isOfWorkflow(request.entityType)
    ? `the run ${JSON.stringify(envelopeOf(request).address.entityId)} of ${request.entityType.slice(workflowPrefix.length)}`
    : describeRequest(request)
