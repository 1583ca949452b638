/** Records requests and loads in a client's statistics, by node and service. */
import * as NodeStats from "@distri/rpc/nodes/pure/NodeStats"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"

interface Observation {
  readonly node: NodeId
  readonly service: string
  readonly nowMs: number
}

const recordsOf = (state: NodeStats.State, { node, service }: Observation) =>
  NodeStats.recordsOf(state, node, service)

export const recordStart = (state: NodeStats.State, start: Observation) =>
  NodeStats.recordStart(recordsOf(state, start), start.nowMs)

export const recordEnd = (
  state: NodeStats.State,
  end: Observation & { readonly outcome: NodeStats.Outcome; readonly elapsedMs: number }
) => NodeStats.recordEnd(recordsOf(state, end), end.outcome, end.elapsedMs, end.nowMs)

export const recordLoad = (state: NodeStats.State, report: Observation & NodeStats.LoadReport) =>
  NodeStats.recordLoad(recordsOf(state, report), report, report.nowMs)
