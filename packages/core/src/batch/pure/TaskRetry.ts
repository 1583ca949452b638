/**
 * Decides what follows a failed attempt of a batch's task. A batch chooses the node itself, so the client makes no
 * retries for it. The rules are those of `RetryPolicy.ts`, except that overload is no reason to give up soon.
 */
import type { Repeat } from "@distri/rpc/request/Access"
import type { CallError } from "@distri/rpc/calls/CallError"

export interface State {
  readonly repeat: Repeat
  readonly startMs: number
  /** The attempts that a node has refused, other than for overload. */
  readonly refusals: number
  /** Whether an attempt may have run. */
  readonly mayHaveRun: boolean
}

export type Decision =
  /** Give the node no task for a while, and place this one again. */
  | { readonly _tag: "Backoff"; readonly ms: number }
  /** Give the node no task until it reports again, and place this one elsewhere. */
  | { readonly _tag: "Elsewhere" }
  | { readonly _tag: "FailTask" }
  /** Every other task would fail in the same way. */
  | { readonly _tag: "FailBatch" }

const overloadMaxMs = 600_000
const refusalsMax = 5

export const initial = (repeat: Repeat, startMs: number): State => ({
  repeat,
  startMs,
  refusals: 0,
  mayHaveRun: false
})

/** If false, the next attempt is an ordinary call, whose error is final. */
export const mayChooseNode = ({ refusals }: State): boolean => refusals < refusalsMax

const overloadMsOf = (error: CallError) => {
  if (error._tag === "Overloaded") return error.retryAfterMs
  // An ordinary call ends so if placement already knows that the nodes are overloaded.
  const isFull =
    error._tag === "CloudUnreachable" && error.tried.some(({ why }) => why.startsWith("is full"))
  return isFull ? 250 : undefined
}

/** `choseNode` is false after an ordinary call, which has made its own retries. */
export const step = (
  state: State,
  error: CallError,
  { choseNode, nowMs }: { readonly choseNode: boolean; readonly nowMs: number }
): readonly [State, Decision] => {
  const refused = [{ ...state, refusals: state.refusals + 1 }, { _tag: "Elsewhere" }] as const
  const failed = [state, { _tag: "FailTask" }] as const
  const ms = overloadMsOf(error)
  if (ms !== undefined)
    return [
      state,
      nowMs - state.startMs < overloadMaxMs ? { _tag: "Backoff", ms } : { _tag: "FailBatch" }
    ]
  switch (error._tag) {
    case "CloudUnreachable":
    case "ServiceNotFound":
      return choseNode ? refused : [state, { _tag: "FailBatch" }]
    case "Draining":
    case "NotReady":
      return choseNode ? refused : failed
    case "VersionMismatch":
      return choseNode && error.started !== true ? refused : failed
    case "UnknownOutcome":
      // A task that has lost two nodes may be what ends them (TH11).
      return choseNode && state.repeat !== "once" && !state.mayHaveRun
        ? [{ ...state, mayHaveRun: true }, { _tag: "Elsewhere" }]
        : failed
    default:
      return failed
  }
}
