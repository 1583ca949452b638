/** Shows the requests of a run as its steps. */
import type { Step } from "@distri/core/cloud/workflows/Work"
import type * as Reply from "effect/cluster/Reply"
import type { Request } from "../storage/collections.ts"
import { interruptSignal, retryPrefix, sleepPrefix, timerType } from "../storage/effectInternals.ts"
import { asText, dateOf, envelopeOf, timeOf } from "../storage/envelopes.ts"
import { type Exit, type Outcome, outcomeOfExit } from "../workflows/outcomes.ts"
import { hasEnded, outcomeOf } from "./envelopes.ts"

interface Payload {
  readonly name: string
  readonly attempt?: number
  readonly exit: Exit
}

/** Undefined for the run's own request, and for those that only Effect needs. */
export const stepOf = (request: Request, reply: Reply.Encoded | undefined): Step | undefined => {
  const { payload, tag } = envelopeOf(request)
  const { attempt = 1, exit, name } = payload as Payload
  const startedAt = dateOf(timeOf(request._id))
  const step = (
    kind: Step["kind"],
    shown: string,
    { cause, state, value }: Outcome,
    endMs?: number
  ) => ({
    kind,
    name: shown,
    attempt,
    state,
    startedAt,
    ...(endMs !== undefined && { endedAt: dateOf(endMs) }),
    ...(value !== undefined && value !== null && { result: asText(value) }),
    ...(cause !== undefined && { cause })
  })
  if (request.entityType === timerType)
    return step(
      "sleep",
      name,
      { state: request.isPending ? "suspended" : "completed" },
      request.deliverAt
    )
  if (tag === "deferred" && !name.startsWith(sleepPrefix))
    return step(
      "signal",
      name === interruptSignal ? "cancel" : name,
      outcomeOfExit(exit),
      startedAt.getTime()
    )
  if (tag !== "activity" || name.startsWith(retryPrefix)) return undefined
  const outcome = outcomeOf(reply)
  const endMs = hasEnded(outcome.state) ? timeOf(reply!.id) : undefined
  if (name.startsWith(sleepPrefix))
    return step("sleep", name.slice(sleepPrefix.length), outcome, endMs)
  return step(request.isCompensation ? "compensation" : "activity", name, outcome, endMs)
}
