/**
 * The statistics that a client keeps about each node, for Placement.
 *
 * Per node: this client's requests in flight, and the latest reported load. Per node and service: latency,
 * failures and overload.
 *
 * **Gotchas**
 *
 * - This is the hot path: plain calls on mutable state.
 * - A node that fails or is full in one service may be fine in another, so services are tracked separately.
 */
import type { LoadInfo, NodeId, ServiceInfo } from "../../rpc/UpdateInfo.ts"
import * as Latency from "./Latency.ts"
import { type NodeView, staleAfterMs } from "./NodeTable.ts"
import * as Outlier from "./Outlier.ts"

/** A load report is stale once it is older than this multiple of the service's mean handler time. */
const staleAfterMeans = 5
/** A failure counts as at least this slow, or the node that fails fast looks fastest. */
const failureMs = 1_000
const overloadedMaxMs = 30_000
const pruneEveryMs = 60_000
const pruneAfterMs = 600_000

/**
 * How a request ended, for placement.
 *
 * - `Answered`: a result or a typed error of the service.
 * - `Failed`: a defect, a timeout or a broken connection.
 * - `Overloaded`: the node had no room; it is left out for `retryAfterMs`, at most 30 s.
 * - `Refused`: rejected before it started, or cancelled by the caller. No latency is recorded.
 *
 * @category models
 */
export type Outcome =
  | { readonly _tag: "Answered" }
  | { readonly _tag: "Failed" }
  | { readonly _tag: "Overloaded"; readonly retryAfterMs: number }
  | { readonly _tag: "Refused" }

/**
 * The load that a node reports in every reply and probe response. `meanMs`: the mean handler time of the
 * service, or 0 if unknown.
 *
 * @category models
 */
export interface LoadReport {
  readonly load: Pick<LoadInfo, "inFlight" | "queued">
  readonly meanMs: number
}

export interface NodeLoad {
  /** This client's requests in flight at the node. */
  own: number
  /** Requests running or queued at the node, as reported at `reportedAtMs`. */
  work: number
  reportedAtMs: number
  usedAtMs: number
}

/** The statistics of one service at one node. */
export interface ServiceStats {
  readonly outlier: Outlier.Outlier
  overloadedUntilMs: number
  meanMs: number
  meanAtMs: number
}

interface ServiceEntry {
  readonly latencies: Latency.Latencies
  readonly nodes: Map<NodeId, ServiceStats>
}

/** @category models */
export interface State {
  readonly loads: Map<NodeId, NodeLoad>
  readonly services: Map<string, ServiceEntry>
  prunedAtMs: number
}

/** The node, service and time of a request or load report. */
interface Subject {
  readonly node: NodeId
  readonly service: string
  readonly nowMs: number
}

/** @category constructors */
export const make = (): State => ({ loads: new Map(), services: new Map(), prunedAtMs: 0 })

/** The records that a request updates when it ends, looked up once at its start. */
export interface RequestRecords {
  readonly nodeLoad: NodeLoad
  readonly stats: ServiceStats
  readonly latencies: Latency.Latencies
}

/** Like `started`, but returns the records that `answered` needs. End with `answered` or `finished`. */
export const begin = (
  state: State,
  node: NodeId,
  service: string,
  nowMs: number
): RequestRecords => {
  const nodeLoad = loadOf(state, node)
  nodeLoad.own++
  nodeLoad.usedAtMs = nowMs
  const { latencies, nodes } = serviceOf(state, service)
  const stats = ensureStats({ latencies, nodes }, node)
  Outlier.started(stats.outlier, nowMs)
  return { nodeLoad, stats, latencies }
}

/** The fast path for a reply with a load report: does the work of `finished` and `observed`. */
export const answered = (
  { latencies, nodeLoad, stats }: RequestRecords,
  node: NodeId,
  { load, meanMs }: LoadReport,
  nowMs: number,
  tookMs: number
): void => {
  nodeLoad.own--
  nodeLoad.work = load.inFlight + load.queued
  nodeLoad.reportedAtMs = nowMs
  Outlier.answered(stats.outlier)
  Latency.sample(latencies, node, tookMs, nowMs)
  if (meanMs === 0) return
  stats.meanMs = meanMs
  stats.meanAtMs = nowMs
}

/** Counts a request to `node` as in flight, until `finished` is called. */
export const started = (state: State, { node, nowMs, service }: Subject): void => {
  const nodeLoad = loadOf(state, node)
  nodeLoad.own++
  nodeLoad.usedAtMs = nowMs
  Outlier.started(ensureStats(serviceOf(state, service), node).outlier, nowMs)
}

/** Records that a request ended after `tookMs`. */
export const finished = (
  state: State,
  {
    node,
    nowMs,
    outcome,
    service,
    tookMs
  }: Subject & {
    readonly outcome: Outcome
    readonly tookMs: number
  }
): void => {
  loadOf(state, node).own--
  const { latencies, nodes } = serviceOf(state, service)
  const stats = ensureStats({ latencies, nodes }, node)
  switch (outcome._tag) {
    case "Answered":
      Outlier.answered(stats.outlier)
      return Latency.sample(latencies, node, tookMs, nowMs)
    case "Failed":
      Outlier.failed(stats.outlier, nowMs)
      return Latency.sample(latencies, node, Math.max(tookMs, failureMs), nowMs)
    case "Overloaded":
      stats.overloadedUntilMs = nowMs + Math.min(outcome.retryAfterMs, overloadedMaxMs)
      return Outlier.undecided(stats.outlier, nowMs)
    case "Refused":
      return Outlier.undecided(stats.outlier, nowMs)
  }
}

/** Records the load that `node` reported in a reply or a probe response. */
export const observed = (
  state: State,
  { load, meanMs, node, nowMs, service }: Subject & LoadReport
): void => {
  const nodeLoad = loadOf(state, node)
  nodeLoad.work = load.inFlight + load.queued
  nodeLoad.reportedAtMs = nowMs
  if (meanMs === 0) return
  const stats = ensureStats(serviceOf(state, service), node)
  stats.meanMs = meanMs
  stats.meanAtMs = nowMs
}

/** This client's requests in flight at `node`. */
export const own = (state: State, node: NodeId): number => state.loads.get(node)?.own ?? 0

/** Requests running or queued at the node, from its latest report. Undefined if that report is stale. */
export const work = (
  state: State,
  view: NodeView,
  service: string,
  nowMs: number
): number | undefined => {
  const { heardAtMs, info } = view
  const nodeLoad = state.loads.get(info.node)
  const isReplyNewer = nodeLoad !== undefined && nodeLoad.reportedAtMs >= heardAtMs
  const ageMs = nowMs - (isReplyNewer ? nodeLoad.reportedAtMs : heardAtMs)
  const mean = meanMs(state, view, service)
  if (ageMs > staleAfterMs || (mean > 0 && ageMs > staleAfterMeans * mean)) return undefined
  return isReplyNewer ? nodeLoad.work : info.load.inFlight + info.load.queued
}

/** Mean handler time of the service at the node, from its latest report; 0 if unknown. */
export const meanMs = (state: State, { heardAtMs, info }: NodeView, service: string): number => {
  const stats = state.services.get(service)?.nodes.get(info.node)
  return stats !== undefined && stats.meanAtMs >= heardAtMs
    ? stats.meanMs
    : (offered(info.services, service)?.meanMs ?? 0)
}

/** The expected latency of the service at the node, in ms. Meaningful only for comparing nodes. */
export const latencyMs = (state: State, node: NodeId, service: string, nowMs: number): number => {
  const latencies = state.services.get(service)?.latencies
  return latencies === undefined ? 1 : Latency.expected(latencies, node, nowMs)
}

export const statsOf = (state: State, node: NodeId, service: string): ServiceStats | undefined =>
  state.services.get(service)?.nodes.get(node)

/** The service of this name, if it is among `services`. Indexed once for each report. */
export const offered = (
  services: ReadonlyArray<ServiceInfo>,
  name: string
): ServiceInfo | undefined => {
  let byName = index.get(services)
  if (byName === undefined) {
    byName = new Map(services.map((service) => [service.name, service]))
    index.set(services, byName)
  }
  return byName.get(name)
}

const index = new WeakMap<ReadonlyArray<ServiceInfo>, ReadonlyMap<string, ServiceInfo>>()

/** Forgets nodes that got no request for ten minutes, so that departed nodes do not accumulate. */
export const prune = (state: State, nowMs: number): void => {
  if (nowMs - state.prunedAtMs < pruneEveryMs) return
  state.prunedAtMs = nowMs
  for (const [node, nodeLoad] of state.loads) {
    if (nodeLoad.own > 0 || nowMs - nodeLoad.usedAtMs < pruneAfterMs) continue
    state.loads.delete(node)
    for (const [service, { latencies, nodes }] of state.services) {
      nodes.delete(node)
      Latency.forget(latencies, node)
      if (nodes.size === 0) state.services.delete(service)
    }
  }
}

const loadOf = (state: State, node: NodeId): NodeLoad => {
  let nodeLoad = state.loads.get(node)
  if (nodeLoad === undefined) {
    nodeLoad = {
      own: 0,
      work: 0,
      reportedAtMs: Number.NEGATIVE_INFINITY,
      usedAtMs: state.prunedAtMs
    }
    state.loads.set(node, nodeLoad)
  }
  return nodeLoad
}

const serviceOf = (state: State, service: string): ServiceEntry => {
  let stats = state.services.get(service)
  if (stats === undefined) {
    stats = { latencies: Latency.make(), nodes: new Map() }
    state.services.set(service, stats)
  }
  return stats
}

const ensureStats = ({ nodes }: ServiceEntry, node: NodeId): ServiceStats => {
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
