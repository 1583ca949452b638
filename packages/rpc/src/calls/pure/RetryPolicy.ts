/**
 * Decides what a call does after a failed attempt: try another node, wait, or give up.
 *
 * If the request certainly did not start, the call tries another node at once, at no cost to the retry budget
 * (`RetryBudget.ts`). If the request may have started, the call is retried only if its service is idempotent,
 * and each such retry after the first draws on the budget (CL14, CL15). If two nodes were lost while handling
 * a call, no third node is tried: the handler may be crashing them. See `initial` for the one exception.
 *
 * The caller classifies the failure (`fromRefusal` in `attempts.ts`), and supplies the time, the random number and the budget.
 */
import type { NodeId } from "../../wire/UpdateInfo.ts"
import type { Repeat } from "../../request/Access.ts"

/** How an attempt at a node failed. The call also reports this to `Placement`. */
export type NodeOutcome =
  /**
   * - `NotSent`: the connection was lost before the request was sent.
   * - `NodeLost`: the connection was lost, or the node stopped responding, after the request was sent.
   * - `Aborted`: the node started the request, then asked the client to try another node.
   */
  | { readonly _tag: "Failed"; readonly reason: "NotSent" | "NodeLost" | "Aborted" }
  /** The node was overloaded and did not start the request. */
  | { readonly _tag: "Overloaded"; readonly retryAfterMs: number }
  /**
   * The node did not start the request. `permanent`: it lacks the service, or has an incompatible definition
   * of it.
   */
  | { readonly _tag: "Refused"; readonly permanent: boolean }

export type Outcome =
  | NodeOutcome
  /**
   * No node was left to try. `permanent`: waiting cannot help. `retryAfterMs`: if nodes were skipped
   * because they are overloaded, the time until the first accepts requests again. `awaitsNode`: an absent
   * node may serve the call when it is back (`AbsentNode.ts`).
   */
  | {
      readonly _tag: "NoNodeAvailable"
      readonly permanent: boolean
      readonly retryAfterMs?: number
      readonly awaitsNode?: boolean
    }

export type Decision =
  /** Try another node at once, not one in `State.exclude`. */
  | { readonly _tag: "TryAnotherNode" }
  /** Wait, then try any node again. */
  | { readonly _tag: "Wait"; readonly ms: number }
  /** No node can serve the call in time: fail with the last error. */
  | { readonly _tag: "GiveUp" }
  /** The call may have run and cannot be retried: fail with `UnknownOutcome`. */
  | { readonly _tag: "Ambiguous" }

export interface State {
  /** The service's idempotency level. With `once`, a request that may have started is not retried. */
  readonly repeat: Repeat
  /** Nodes that are not asked again until the next `Wait`. */
  readonly exclude: ReadonlySet<NodeId>
  /** Nodes that can never serve this call. Always a subset of `exclude`. */
  readonly incompatible: ReadonlySet<NodeId>
  /** The number of `Wait` decisions so far, which sets the backoff. */
  readonly backoffs: number
  /** The number of resends: retries after an attempt that may have started. */
  readonly resends: number
  /** The number of nodes that were lost while handling the call. */
  readonly lostNodes: number
  /** The call ends as `Ambiguous` when `lostNodes` reaches this number. */
  readonly lostNodesMax: number
  /** The shortest delay that an overloaded node has asked for since the last `Wait`, or 0 if none has. */
  readonly retryAfterMs: number
}

const noNodes: ReadonlySet<NodeId> = new Set()

/**
 * The state before a call's first attempt. The database's services (`isDatabase`) are trusted not to crash a
 * node, so their calls have no limit on lost nodes.
 */
export const initial = (repeat: Repeat, { isDatabase = false } = {}): State => ({
  repeat,
  lostNodesMax: isDatabase ? Infinity : 2,
  exclude: noNodes,
  incompatible: noNodes,
  backoffs: 0,
  resends: 0,
  lostNodes: 0,
  retryAfterMs: 0
})

/**
 * Whether the call may abandon its next attempt if the node stops responding (CL26).
 *
 * A resend is never abandoned: Placement avoids silent nodes, so if it chooses one again, waiting is better
 * than a further retry.
 */
export const abandonsSilentNode = ({ repeat, resends }: State): boolean =>
  repeat !== "once" && resends === 0

const backoffMinMs = 10
const backoffMaxMs = 1000

/**
 * Decides the next step after an attempt at `node`, which is undefined if no node was chosen. `remainingMs`:
 * the time until the deadline. `random`: 0 to 1, for jitter. `tryWithdraw` takes one retry from the budget,
 * and returns `false` if none is left.
 */
export const step = (
  state: State,
  node: NodeId | undefined,
  outcome: Outcome,
  context: {
    readonly remainingMs: number
    readonly random: number
    readonly tryWithdraw: () => boolean
  }
): readonly [State, Decision] => {
  const exclude = node === undefined ? state.exclude : new Set([...state.exclude, node])
  const tryAnother: Decision = { _tag: "TryAnotherNode" }
  switch (outcome._tag) {
    case "Overloaded": {
      const retryAfterMs = shorterDelay(state.retryAfterMs, outcome.retryAfterMs)
      return [{ ...state, exclude, retryAfterMs }, tryAnother]
    }
    case "Refused": {
      if (!outcome.permanent) return [{ ...state, exclude }, tryAnother]
      const incompatible =
        node === undefined ? state.incompatible : new Set([...state.incompatible, node])
      return [{ ...state, exclude, incompatible }, tryAnother]
    }
    case "Failed": {
      if (outcome.reason === "NotSent") return [{ ...state, exclude }, tryAnother]
      const lostNodes = state.lostNodes + (outcome.reason === "NodeLost" ? 1 : 0)
      if (state.repeat === "once" || lostNodes >= state.lostNodesMax)
        return [state, { _tag: "Ambiguous" }]
      const next = { ...state, exclude, resends: state.resends + 1, lostNodes }
      const isFirstResend = state.resends === 0
      return [next, isFirstResend || context.tryWithdraw() ? tryAnother : { _tag: "Ambiguous" }]
    }
    case "NoNodeAvailable": {
      // If every rejection was permanent, waiting cannot help, unless a node is overloaded or absent.
      const allIncompatible =
        state.incompatible.size > 0 &&
        state.incompatible.size === state.exclude.size &&
        outcome.retryAfterMs === undefined &&
        outcome.awaitsNode !== true
      const isPermanent = allIncompatible || outcome.permanent
      const retryAfterMs = shorterDelay(state.retryAfterMs, outcome.retryAfterMs ?? 0)
      const ms = waitMs(retryAfterMs, state.backoffs, context.random)
      if (isPermanent || ms >= context.remainingMs) return [state, { _tag: "GiveUp" }]
      const next = {
        ...state,
        exclude: state.incompatible,
        backoffs: state.backoffs + 1,
        retryAfterMs: 0
      }
      return [next, { _tag: "Wait", ms }]
    }
  }
}

/** The shorter of two delays, where 0 means "not set". */
const shorterDelay = (one: number, other: number): number =>
  one === 0 ? other : other === 0 ? one : Math.min(one, other)

/** The delay that a node asked for plus up to 50% jitter, or else exponential backoff with full jitter. */
const waitMs = (retryAfterMs: number, backoffs: number, random: number): number =>
  retryAfterMs > 0
    ? retryAfterMs * (1 + random / 2)
    : Math.max(
        backoffMinMs,
        random * Math.min(backoffMaxMs, backoffMinMs * 2 ** Math.min(backoffs + 1, 10))
      )
