/**
 * The statistics that a client keeps about each node, for Placement.
 *
 * Per node: this client's requests in flight, and the latest reported load. Per node and service: latency,
 * failures and overload.
 *
 * **Gotchas**
 *
 * - The functions mutate the state in place, because they run for every request.
 * - A node that fails or is overloaded in one service may be fine in another, so services are tracked
 *   separately.
 */
import type { LoadInfo, NodeId, ServiceInfo } from "../../wire/UpdateInfo.ts"
import * as Latency from "./Latency.ts"
import { type NodeView, staleAfterMs } from "./NodeTable.ts"
import * as Outlier from "./Outlier.ts"

/** A load report is stale after this multiple of the service's mean handler time, or after `staleAfterMs`. */
const staleAfterFactor = 5
/** A failure counts as at least this slow, or else a node that fails quickly would look fastest. */
const failurePenaltyMs = 1_000
const overloadedMaxMs = 30_000
const pruneEveryMs = 60_000
const pruneAfterMs = 600_000

/**
 * How a request ended, for placement.
 *
 * - `Answered`: a result or a typed error of the service.
 * - `Failed`: a defect, a timeout or a broken connection.
 * - `Overloaded`: the node shed the request; placement skips it for `retryAfterMs`, at most 30 s.
 * - `Refused`: rejected before it started, or cancelled by the caller. No latency is recorded.
 */
export type Outcome =
  | { readonly _tag: "Answered" }
  | { readonly _tag: "Failed" }
  | { readonly _tag: "Overloaded"; readonly retryAfterMs: number }
  | { readonly _tag: "Refused" }

/**
 * The load that a node reports in every reply, and in response to a probe (a request for its load). `meanMs`:
 * the mean handler time of the service, or 0 if unknown.
 */
export interface LoadReport {
  readonly load: Pick<LoadInfo, "inFlight" | "queued">
  readonly meanMs: number
}

export interface NodeLoad {
  /** This client's requests in flight at the node. */
  ownInFlight: number
  /** Requests running or queued at the node, as reported at `reportedAtMs`. */
  reportedRequests: number
  reportedAtMs: number
  /** When this client last sent the node a request. */
  usedAtMs: number
}

/** The statistics of one service at one node. */
export interface ServiceStats {
  /** Outlier detection, as in Envoy: placement avoids a node that keeps failing. */
  readonly outlier: Outlier.Outlier
  overloadedUntilMs: number
  /** The mean handler time, as reported at `meanAtMs`; 0 until the node reports one. */
  meanMs: number
  meanAtMs: number
}

/** The statistics of one service at all nodes. */
interface ServiceEntry {
  readonly latencies: Latency.Latencies
  readonly nodes: Map<NodeId, ServiceStats>
}

export interface State {
  readonly loads: Map<NodeId, NodeLoad>
  readonly services: Map<string, ServiceEntry>
  prunedAtMs: number
}

export const make = (): State => ({ loads: new Map(), services: new Map(), prunedAtMs: 0 })

/** The statistics of one service at one node. A request looks them up once, at its start. */
export interface Records {
  readonly node: NodeId
  readonly nodeLoad: NodeLoad
  readonly stats: ServiceStats
  readonly latencies: Latency.Latencies
}

export const recordsOf = (state: State, node: NodeId, service: string): Records => {
  const { latencies, nodes } = ensureService(state, service)
  return { node, nodeLoad: ensureLoad(state, node), stats: ensureStats(nodes, node), latencies }
}

/** Counts a request as in flight, until `recordEnd` is called. */
export const recordStart = ({ nodeLoad, stats }: Records, nowMs: number): void => {
  nodeLoad.ownInFlight++
  nodeLoad.usedAtMs = nowMs
  Outlier.recordStart(stats.outlier, nowMs)
}

/** Records that a request ended after `elapsedMs`. */
export const recordEnd = (
  { latencies, node, nodeLoad, stats }: Records,
  outcome: Outcome,
  elapsedMs: number,
  nowMs: number
): void => {
  nodeLoad.ownInFlight--
  switch (outcome._tag) {
    case "Answered":
      Outlier.recordSuccess(stats.outlier)
      return Latency.recordSample(latencies, node, elapsedMs, nowMs)
    case "Failed":
      Outlier.recordFailure(stats.outlier, nowMs)
      return Latency.recordSample(latencies, node, Math.max(elapsedMs, failurePenaltyMs), nowMs)
    case "Overloaded":
      stats.overloadedUntilMs = nowMs + Math.min(outcome.retryAfterMs, overloadedMaxMs)
      return Outlier.recordInconclusive(stats.outlier, nowMs)
    case "Refused":
      return Outlier.recordInconclusive(stats.outlier, nowMs)
  }
}

/** Records the load that the node reported in a reply or a probe response. */
export const recordLoad = (
  { nodeLoad, stats }: Records,
  { load, meanMs }: LoadReport,
  nowMs: number
): void => {
  nodeLoad.reportedRequests = load.inFlight + load.queued
  nodeLoad.reportedAtMs = nowMs
  if (meanMs === 0) return
  stats.meanMs = meanMs
  stats.meanAtMs = nowMs
}

/** This client's requests in flight at `node`. */
export const ownInFlight = (state: State, node: NodeId): number =>
  state.loads.get(node)?.ownInFlight ?? 0

/**
 * Requests running or queued at the node, from its last reply or its last `UpdateInfo`, whichever is newer.
 * Undefined if that report is stale.
 */
export const reportedRequests = (
  state: State,
  view: NodeView,
  service: string,
  nowMs: number
): number | undefined => {
  const { heardAtMs, info } = view
  const nodeLoad = state.loads.get(info.node)
  const isReplyNewer = nodeLoad !== undefined && nodeLoad.reportedAtMs >= heardAtMs
  const ageMs = nowMs - (isReplyNewer ? nodeLoad.reportedAtMs : heardAtMs)
  const handlerMs = meanMs(state, view, service)
  const isStale = ageMs > staleAfterMs || (handlerMs > 0 && ageMs > staleAfterFactor * handlerMs)
  if (isStale) return undefined
  return isReplyNewer ? nodeLoad.reportedRequests : info.load.inFlight + info.load.queued
}

/** Mean handler time of the service at the node, from its latest report; 0 if unknown. */
export const meanMs = (state: State, { heardAtMs, info }: NodeView, service: string): number => {
  const stats = statsOf(state, info.node, service)
  return stats !== undefined && stats.meanAtMs >= heardAtMs
    ? stats.meanMs
    : (findService(info.services, service)?.meanMs ?? 0)
}

/** The expected latency of the service at the node, in ms. Meaningful only for comparing nodes. */
export const latencyMs = (state: State, node: NodeId, service: string, nowMs: number): number => {
  const latencies = state.services.get(service)?.latencies
  // Without records of the service, all nodes compare as equal.
  return latencies === undefined ? 1 : Latency.expectedMs(latencies, node, nowMs)
}

export const statsOf = (state: State, node: NodeId, service: string): ServiceStats | undefined =>
  state.services.get(service)?.nodes.get(node)

/** Looks up a service by name, in a map that is cached for each `services` array. */
export const findService = (
  services: ReadonlyArray<ServiceInfo>,
  name: string
): ServiceInfo | undefined => {
  let byName = servicesByName.get(services)
  if (byName === undefined) {
    byName = new Map(services.map((service) => [service.name, service]))
    servicesByName.set(services, byName)
  }
  return byName.get(name)
}

const servicesByName = new WeakMap<ReadonlyArray<ServiceInfo>, ReadonlyMap<string, ServiceInfo>>()

/** Forgets nodes that got no request for ten minutes, so that departed nodes do not accumulate. */
export const prune = (state: State, nowMs: number): void => {
  if (nowMs - state.prunedAtMs < pruneEveryMs) return
  state.prunedAtMs = nowMs
  for (const [node, nodeLoad] of state.loads) {
    if (nodeLoad.ownInFlight > 0 || nowMs - nodeLoad.usedAtMs < pruneAfterMs) continue
    state.loads.delete(node)
    for (const [service, { latencies, nodes }] of state.services) {
      nodes.delete(node)
      Latency.remove(latencies, node)
      if (nodes.size === 0) state.services.delete(service)
    }
  }
}

const ensureLoad = (state: State, node: NodeId): NodeLoad => {
  let nodeLoad = state.loads.get(node)
  if (nodeLoad === undefined) {
    nodeLoad = {
      ownInFlight: 0,
      reportedRequests: 0,
      reportedAtMs: Number.NEGATIVE_INFINITY,
      // An approximation of the current time, so that the next `prune` keeps the new record.
      usedAtMs: state.prunedAtMs
    }
    state.loads.set(node, nodeLoad)
  }
  return nodeLoad
}

const ensureService = (state: State, service: string): ServiceEntry => {
  let entry = state.services.get(service)
  if (entry === undefined) {
    entry = { latencies: Latency.make(), nodes: new Map() }
    state.services.set(service, entry)
  }
  return entry
}

const ensureStats = (nodes: Map<NodeId, ServiceStats>, node: NodeId): ServiceStats => {
  let stats = nodes.get(node)
  if (stats === undefined) {
    stats = {
      outlier: Outlier.make(),
      overloadedUntilMs: Number.NEGATIVE_INFINITY,
      meanMs: 0,
      meanAtMs: Number.NEGATIVE_INFINITY
    }
    nodes.set(node, stats)
  }
  return stats
}
