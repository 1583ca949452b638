/**
 * Decides what a call does after each attempt: answer, try elsewhere, wait, or give up.
 *
 * The question behind every branch is whether the request may have started. If not, it goes
 * elsewhere at once and for free. If nobody knows, only a service that may be repeated is sent
 * again, and beyond the first time that costs retry budget (CL14, CL15). A call under which two nodes
 * were lost goes to no third one: its handler may be what ends them.
 *
 * Pure: time and randomness arrive as numbers.
 */
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import type { Repeat } from "../../rpc/Access.ts"

/** How an attempt at a node failed. These are Placement's outcomes, with the details that retries need. */
export type NodeOutcome =
  /**
   * - `NotSent`: the connection was lost before the request was sent.
   * - `NodeLost`: the connection was lost, or the node stopped responding, after the request was sent.
   * - `Aborted`: the node started the request, then asked the client to try another node.
   */
  | { readonly _tag: "Failed"; readonly reason: "NotSent" | "NodeLost" | "Aborted" }
  /** The node was full and did not start the request. */
  | { readonly _tag: "Overloaded"; readonly retryAfterMs: number }
  /** The node did not start the request. `permanent`: it lacks the service, or has another version. */
  | { readonly _tag: "Refused"; readonly permanent: boolean }

export type Outcome =
  | NodeOutcome
  /**
   * No node was left to try. `permanent`: waiting cannot help. `retryAfterMs`: if nodes were skipped
   * because they are full, the time until the first of them has room.
   */
  | {
      readonly _tag: "NoNodeAvailable"
      readonly permanent: boolean
      readonly retryAfterMs?: number
    }

export type Decision =
  /** Try another node at once, not one of `exclude`. */
  | { readonly _tag: "TryAnotherNode" }
  /** Wait, then try any node again. */
  | { readonly _tag: "Wait"; readonly ms: number }
  /** Nobody can serve it: the last refusal is the answer. */
  | { readonly _tag: "GiveUp" }
  /** It may have happened, and must not happen twice. */
  | { readonly _tag: "Ambiguous" }

export interface State {
  readonly repeat: Repeat
  /** Nodes that are not asked again until the next `Wait`. */
  readonly exclude: ReadonlySet<NodeId>
  /** Nodes that can never serve this call. */
  readonly incompatible: ReadonlySet<NodeId>
  readonly waits: number
  readonly resends: number
  /** Nodes that were lost while they had the call. */
  readonly losses: number
  readonly lossesMax: number
  /** The earliest time at which a node that was full may have room. */
  readonly retryAfterMs: number
}

const noNodes: ReadonlySet<NodeId> = new Set()

/** `isDatabase`: the service is one of the database's, which end no node. */
export const initial = (repeat: Repeat, { isDatabase = false } = {}): State => ({
  repeat,
  lossesMax: isDatabase ? Infinity : 2,
  exclude: noNodes,
  incompatible: noNodes,
  waits: 0,
  resends: 0,
  losses: 0,
  retryAfterMs: 0
})

/**
 * Whether the next attempt ends in doubt when its node says nothing for 3 s (CL26). Only the first
 * one does: by then a silent node is suspect, so the next attempt gets one only where there is no
 * other, and waits for it.
 */
export const abandonsSilentNode = ({ repeat, resends }: State): boolean =>
  repeat !== "once" && resends === 0

const backoffMinMs = 10
const backoffMaxMs = 1000

/**
 * Takes the outcome of an attempt at `node`. `remainingMs`: what is left of the call. `random`: 0
 * to 1, for jitter. `spend` takes one re-send from the budget, if there is one.
 */
export const step = (
  state: State,
  node: NodeId | undefined,
  outcome: Outcome,
  context: {
    readonly remainingMs: number
    readonly random: number
    readonly spend: () => boolean
  }
): readonly [State, Decision] => {
  const exclude = node === undefined ? state.exclude : new Set([...state.exclude, node])
  const tryAnother: Decision = { _tag: "TryAnotherNode" }
  switch (outcome._tag) {
    case "Overloaded": {
      const retryAfterMs = sooner(state.retryAfterMs, outcome.retryAfterMs)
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
      const losses = state.losses + (outcome.reason === "NodeLost" ? 1 : 0)
      if (state.repeat === "once" || losses >= state.lossesMax)
        return [state, { _tag: "Ambiguous" }]
      const next = { ...state, exclude, resends: state.resends + 1, losses }
      const free = state.resends === 0
      return [next, free || context.spend() ? tryAnother : { _tag: "Ambiguous" }]
    }
    case "NoNodeAvailable": {
      // When every refusal was final, waiting cannot help.
      const allIncompatible =
        state.incompatible.size > 0 && state.incompatible.size === state.exclude.size
      const isPermanent = allIncompatible || outcome.permanent
      const ms = waitMs(
        { ...state, retryAfterMs: sooner(state.retryAfterMs, outcome.retryAfterMs ?? 0) },
        context.random
      )
      if (isPermanent || ms >= context.remainingMs) return [state, { _tag: "GiveUp" }]
      const next = {
        ...state,
        exclude: state.incompatible,
        waits: state.waits + 1,
        retryAfterMs: 0
      }
      return [next, { _tag: "Wait", ms }]
    }
  }
}

/** The earlier of two times at which nodes have room; 0 is none. */
const sooner = (one: number, other: number): number =>
  one === 0 || other === 0 ? one + other : Math.min(one, other)

/** What a node asked for plus up to half, or full jitter on a growing backoff. */
const waitMs = (state: State, random: number): number =>
  state.retryAfterMs > 0
    ? state.retryAfterMs * (1 + random / 2)
    : Math.max(
        backoffMinMs,
        random * Math.min(backoffMaxMs, backoffMinMs * 2 ** Math.min(state.waits + 1, 10))
      )
