/**
 * Decides when a node sends its report (`UpdateInfo`), and whether the report lists its collections.
 *
 * Changes are coalesced: reports are at least 50 ms apart. After one second without a change, a report or a
 * heartbeat is due. `draining` is reported immediately, because a draining node rejects the requests that are
 * still placed on it. Database changes do not affect placement, so they wait for the next report.
 */
import type { CollectionInfo, LoadInfo, NodeState, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"

const intervalMinMs = 50
const intervalMaxMs = 1_000
/** A smaller relative change in load does not trigger a report. */
const loadChangeRatioMin = 0.1
/** If a value is below its floor, its change is measured relative to the floor, to ignore noise near zero. */
const loadFloors = { requests: 1, eventLoopP99Ms: 10, heapRatio: 0.1 }

/** A change in the node that may need a report. @category models */
export type Signal =
  | { readonly _tag: "LoadChanged"; readonly load: LoadInfo }
  | { readonly _tag: "ServiceChanged" }
  | { readonly _tag: "StateChanged"; readonly state: NodeState }

/** @category models */
export interface State {
  /** When the node began to send its last report or heartbeat. */
  readonly sentAtMs: number
  readonly sentLoad: LoadInfo | undefined
  /** The list of collections that the receivers have, or `undefined` if that is unknown. */
  readonly sentCollections: ReadonlyArray<CollectionInfo> | undefined
  readonly urgency: "none" | "soon" | "now"
}

/** The first report is sent immediately, with the collections. @category constructors */
export const initial: State = {
  sentAtMs: Number.NEGATIVE_INFINITY,
  sentLoad: undefined,
  sentCollections: undefined,
  urgency: "now"
}

/** Updates the urgency of the next report after a signal. */
export const recordSignal = (state: State, signal: Signal): State => {
  const urgency = urgencyOf(state, signal)
  return urgency === "none" || state.urgency === "now" ? state : { ...state, urgency }
}

/** When the next report is due. */
export const dueAtMs = (state: State): number => {
  switch (state.urgency) {
    case "now":
      return Number.NEGATIVE_INFINITY
    case "soon":
      return state.sentAtMs + intervalMinMs
    case "none":
      return state.sentAtMs + intervalMaxMs
  }
}

/**
 * Whether the node must send a full report instead of a heartbeat: something has changed, or the last report
 * may have been lost.
 */
export const needsReport = ({ urgency, sentCollections }: State): boolean =>
  urgency !== "none" || sentCollections === undefined

/** Records the start of a report or heartbeat. Later signals need another report. */
export const recordReportStart = (state: State, nowMs: number): State => ({
  ...state,
  sentAtMs: nowMs,
  urgency: "none"
})

/** Whether the receivers lack this list of collections. */
export const needsCollections = (state: State, { collections }: UpdateInfo): boolean =>
  collections !== undefined &&
  (state.sentCollections === undefined || !haveSameVersions(state.sentCollections, collections))

/** Records that `info` was broadcast. */
export const recordSent = (state: State, info: UpdateInfo): State => ({
  ...state,
  sentLoad: info.load,
  sentCollections: info.collections ?? state.sentCollections
})

/** Records an interrupted broadcast. Delivery is unknown, so the next report includes the collections. */
export const recordInterrupted = (state: State): State => ({ ...state, sentCollections: undefined })

const urgencyOf = (state: State, signal: Signal): State["urgency"] => {
  switch (signal._tag) {
    case "StateChanged":
      return signal.state === "draining" ? "now" : "soon"
    case "LoadChanged":
      return state.sentLoad === undefined || loadChanged(state.sentLoad, signal.load)
        ? "soon"
        : "none"
    case "ServiceChanged":
      return "soon"
  }
}

/** Whether the load has changed enough to report. */
export const loadChanged = (from: LoadInfo, to: LoadInfo): boolean =>
  differs(from.inFlight + from.queued, to.inFlight + to.queued, loadFloors.requests) ||
  differs(from.eventLoopP99Ms, to.eventLoopP99Ms, loadFloors.eventLoopP99Ms) ||
  differs(from.heapRatio, to.heapRatio, loadFloors.heapRatio)

const differs = (from: number, to: number, floor: number): boolean =>
  Math.abs(to - from) > loadChangeRatioMin * Math.max(from, floor)

const haveSameVersions = (
  a: ReadonlyArray<CollectionInfo>,
  b: ReadonlyArray<CollectionInfo>
): boolean => {
  if (a.length !== b.length) return false
  const versions = new Map(a.map(({ name, version }) => [name, version]))
  return b.every(({ name, version }) => versions.get(name) === version)
}
