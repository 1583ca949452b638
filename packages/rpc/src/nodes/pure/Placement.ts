/**
 * Chooses the node for a request: draws two at random, weighted by capacity (by default a node's core count),
 * and takes the lower score.
 *
 * If every client picked the least loaded node from the same reports, all would overload that node. Two
 * random candidates spread the requests. A client also counts its own requests in flight, which no report
 * shows yet. A report is stale after several times the service's mean handler time, or 5 s at most. Unless
 * the service is fast, the client then probes both candidates: it asks them for their current load.
 *
 * `score = expected latency x (reported in flight + queued + own in flight + 1) / capacity`
 *
 * **Gotchas**
 *
 * Capacity counts twice, in the draw and in the score. With a uniform draw among N nodes, a large node could
 * never get more than 2/N of the requests.
 *
 * Sources: Mitzenmacher, "The power of two choices", "How useful is old information?".
 */
import type { NodeId } from "../../wire/UpdateInfo.ts"
import * as NodeStats from "./NodeStats.ts"
import type { NodeView } from "./NodeTable.ts"
import * as Outlier from "./Outlier.ts"

/** For a service faster than this, a probe costs more time than it saves. */
const probeThresholdMs = 5
const probeWaitMaxMs = 20

/** Two distinct candidates. */
export type Pair = readonly [NodeView, NodeView]

/** Why a node was skipped. */
export interface SkippedNode {
  readonly node: NodeId
  readonly why: string
}

/**
 * - `Probe`: probe both nodes for at most `waitMs`, pass the replies to `recordLoad`, then call
 *   `chooseByScore`.
 * - `None`: `tried` says why each candidate was skipped. `retryAfterMs` is the time until the first
 *   overloaded node may be tried again, if there is such a node.
 */
export type Choice =
  | { readonly _tag: "Chosen"; readonly node: NodeId }
  | { readonly _tag: "Probe"; readonly nodes: Pair; readonly waitMs: number }
  | {
      readonly _tag: "None"
      readonly tried: ReadonlyArray<SkippedNode>
      readonly retryAfterMs: number | undefined
    }

interface ScoreInput {
  readonly service: string
  readonly nowMs: number
  /** Returns numbers in [0, 1). */
  readonly random: () => number
}

interface ChoiceInput extends ScoreInput {
  /** The nodes to which this client has a connection, whatever their `status`. */
  readonly candidates: ReadonlyArray<NodeView>
  /** Nodes that this request has already tried. */
  readonly exclude: ReadonlySet<NodeId>
  /** Is chosen whatever its load, unless it cannot take the request, or keeps failing. */
  readonly preferred?: NodeId | undefined
}

/** Chooses a node. The request counts as in flight only after `recordStart`. */
export const choose = (state: NodeStats.State, request: ChoiceInput): Choice => {
  const { nowMs, preferred, random, service } = request
  NodeStats.prune(state, nowMs)
  const usable = usableCandidates(state, request)
  if (usable.length === 0) return explainNoChoice(state, request)
  if (usable.length === 1) return { _tag: "Chosen", node: usable[0]!.info.node }

  const { trialNode, eligible } = applyCircuitBreakers(state, request, usable)
  if (trialNode !== undefined) return { _tag: "Chosen", node: trialNode.info.node }
  if (eligible.length === 1) return { _tag: "Chosen", node: eligible[0]!.info.node }
  if (preferred !== undefined && eligible.some(({ info }) => info.node === preferred))
    return { _tag: "Chosen", node: preferred }
  const a = drawByCapacity(eligible, random)
  const nodes: Pair = [a, drawByCapacity(eligible, random, a)]
  const handlerMs = mean(nodes.map((view) => NodeStats.meanMs(state, view, service)))
  const hasFreshLoads = nodes.every(
    (view) => NodeStats.reportedRequests(state, view, service, nowMs) !== undefined
  )
  if (!hasFreshLoads && handlerMs >= probeThresholdMs) {
    return { _tag: "Probe", nodes, waitMs: Math.min(handlerMs / 2, probeWaitMaxMs) }
  }
  return { _tag: "Chosen", node: chooseByScore(state, { service, nowMs, random, nodes }) }
}

/**
 * Returns the node with the lower score. If either node has no recent load report, only this client's
 * requests count for both: otherwise the node without a report would look idle.
 */
export const chooseByScore = (
  state: NodeStats.State,
  { nodes: [a, b], nowMs, random, service }: ScoreInput & { readonly nodes: Pair }
): NodeId => {
  const loadA = NodeStats.reportedRequests(state, a, service, nowMs)
  const loadB = NodeStats.reportedRequests(state, b, service, nowMs)
  const bothReported = loadA !== undefined && loadB !== undefined
  const score = ({ info: { capacity, node } }: NodeView, load: number) =>
    (NodeStats.latencyMs(state, node, service, nowMs) *
      (load + NodeStats.ownInFlight(state, node) + 1)) /
    capacity
  const difference = score(a, bothReported ? loadA : 0) - score(b, bothReported ? loadB : 0)
  return difference < 0 || (difference === 0 && random() < 0.5) ? a.info.node : b.info.node
}

/**
 * The candidates that can take the request; `suspect` ones (recently silent or disconnected) only if none is
 * `up`.
 */
const usableCandidates = (
  state: NodeStats.State,
  request: ChoiceInput
): ReadonlyArray<NodeView> => {
  const { candidates } = request
  // Usually all candidates are up and usable. Count first, so that this case allocates no array.
  let upAndUsable = 0
  for (const view of candidates)
    if (view.status === "up" && skipReason(state, request, view) === undefined) upAndUsable++
  if (upAndUsable === candidates.length) return candidates
  const notSkipped = candidates.filter((view) => skipReason(state, request, view) === undefined)
  const up = notSkipped.filter((view) => view.status === "up")
  return up.length > 0 ? up : notSkipped
}

type SkipReason = "excluded" | "notReady" | "down" | "serviceNotOffered" | "overloaded"

const skipReason = (
  state: NodeStats.State,
  { exclude, nowMs, service }: ChoiceInput,
  { info, status }: NodeView
): SkipReason | undefined => {
  if (exclude.has(info.node)) return "excluded"
  if (info.state !== "ready") return "notReady"
  if (status === "down") return "down"
  if (NodeStats.findService(info.services, service) === undefined) return "serviceNotOffered"
  const stats = NodeStats.statsOf(state, info.node, service)
  return stats !== undefined && nowMs < stats.overloadedUntilMs ? "overloaded" : undefined
}

/**
 * `eligible` omits the nodes that are ejected because they keep failing (`Outlier.ts`), but at most half of
 * `usable`: those whose ejections end last. `trialNode` is a node whose ejection has ended: it gets this
 * request, as in a half-open circuit breaker.
 */
const applyCircuitBreakers = (
  state: NodeStats.State,
  { nowMs, service }: ChoiceInput,
  usable: ReadonlyArray<NodeView>
): { readonly eligible: ReadonlyArray<NodeView>; readonly trialNode: NodeView | undefined } => {
  const outlierOf = (view: NodeView) => NodeStats.statsOf(state, view.info.node, service)?.outlier
  const isFailing = (view: NodeView) => (outlierOf(view)?.ejections ?? 0) > 0
  if (!usable.some(isFailing)) return { trialNode: undefined, eligible: usable }
  const failing = usable.filter(isFailing)
  const untilMs = (view: NodeView) => outlierOf(view)!.ejectedUntilMs
  const ejected = new Set(
    failing
      .filter((view) => Outlier.isEjected(outlierOf(view)!, nowMs))
      .toSorted((a, b) => untilMs(b) - untilMs(a))
      .slice(0, Math.floor(usable.length / 2))
  )
  return {
    trialNode: failing.find((view) => Outlier.isDueForTrial(outlierOf(view)!, nowMs)),
    eligible: usable.filter((view) => !ejected.has(view))
  }
}

const drawByCapacity = (
  views: ReadonlyArray<NodeView>,
  random: () => number,
  except?: NodeView
): NodeView => {
  const weight = (view: NodeView) => (view === except ? 0 : view.info.capacity)
  let remaining = random() * views.reduce((total, view) => total + weight(view), 0)
  // Rounding errors may keep `remaining` from going negative, hence the fallback.
  return (
    views.find((view) => (remaining -= weight(view)) < 0) ??
    views.findLast((view) => view !== except)!
  )
}

const mean = (values: ReadonlyArray<number>) => values.reduce((a, b) => a + b, 0) / values.length

const explainNoChoice = (state: NodeStats.State, request: ChoiceInput): Choice => {
  const { candidates, nowMs, service } = request
  const overloadedForMs = ({ info }: NodeView) =>
    (NodeStats.statsOf(state, info.node, service)?.overloadedUntilMs ?? nowMs) - nowMs
  const explain = (view: NodeView): string => {
    switch (skipReason(state, request, view)!) {
      case "excluded":
        return "was tried already"
      case "notReady":
        return `is ${view.info.state}`
      case "down":
        return `is silent for ${Math.round((nowMs - view.heardAtMs) / 1_000)} s`
      case "serviceNotOffered":
        return "does not offer it"
      case "overloaded":
        return `is full for another ${Math.ceil(overloadedForMs(view))} ms`
    }
  }
  const overloaded = candidates.filter((view) => skipReason(state, request, view) === "overloaded")
  return {
    _tag: "None",
    tried: candidates.map((view) => ({ node: view.info.node, why: explain(view) })),
    retryAfterMs: overloaded.length === 0 ? undefined : Math.min(...overloaded.map(overloadedForMs))
  }
}
