/**
 * Keeps the newest report (UpdateInfo) of each node. A node's status follows from how long it has been
 * silent: the age of that report, or of a later heartbeat.
 *
 * Reports are ordered by (incarnation, seq). Unlike in the log, every restart of a node is a new incarnation,
 * identified by its start time; `seq` numbers the reports within it. The age of a report is the time since
 * its arrival, by the receiver's monotonic clock, plus its age when it was forwarded.
 *
 * ```
 *   up ──3 s silent, or connection was lost───> suspect ──10 s silent──> down ──10 min──> forgotten
 *    ^                                             │                      │
 *    └──────── a newer report or heartbeat ────────┴──────────────────────┘
 * ```
 *
 * **Gotchas**
 *
 * - If a machine's clock was set back, its node restarts with a lower incarnation. The table accepts that
 *   incarnation only once the old report is stale; before that, it looks like a delayed message.
 * - A report omits the node's list of collections if it is unchanged, so a delayed report may be the only one
 *   with the current list. The table takes the list from it, unless a later report has brought one.
 */
import { invariant } from "../../base/invariant.ts"
import type { CollectionInfo, NodeId, UpdateInfo } from "../../wire/UpdateInfo.ts"

/**
 * A report is stale once its node has been silent for this long. Its load is then ignored, and a report of a
 * lower incarnation may replace it.
 */
export const staleAfterMs = 5_000
const suspectAfterMs = 3_000
const downAfterMs = 10_000
const forgetAfterMs = 600_000
/** Bounds the table, because an untrusted sender could invent node names. */
const nodesMax = 1_024

/** The failure detector's opinion of a node. It affects placement only, never membership of the log. */
export type Status = "up" | "suspect" | "down"

/**
 * What is known about one node. `heardAtMs`: the monotonic time of its last heartbeat, or of the report's
 * arrival minus the report's age. `collections`: the newest list that any report of this incarnation carried.
 */
export interface NodeView {
  readonly info: UpdateInfo
  readonly collections: ReadonlyArray<CollectionInfo>
  readonly status: Status
  readonly heardAtMs: number
}

export type Event =
  | {
      readonly _tag: "Reported"
      readonly info: UpdateInfo
      /** How old the report was when another node forwarded it. */
      readonly ageMs: number
      readonly nowMs: number
    }
  | { readonly _tag: "ConnectionBroke"; readonly node: NodeId; readonly nowMs: number }
  | {
      readonly _tag: "Ticked"
      /** The time of each node's latest heartbeat since the previous tick. Absent means none. */
      readonly heartbeats?: ReadonlyMap<NodeId, number>
      readonly nowMs: number
    }

interface Entry extends NodeView {
  /** The seq of the report that brought `collections`; -1 before the first. */
  readonly collectionsSeq: number
  /** When the connection last broke, or `-Infinity`. The node is not `up` until `heardAtMs` is later. */
  readonly disconnectedAtMs: number
}

export interface State {
  readonly nowMs: number
  readonly nodes: ReadonlyMap<NodeId, Entry>
}

export const initial: State = { nowMs: Number.NEGATIVE_INFINITY, nodes: new Map() }

/**
 * The next time at which silence worsens a status or removes a node, unless a message arrives first.
 * `heartbeats`: the heartbeat times since the last tick.
 */
export const dueAtMs = ({ nodes }: State, heartbeats: ReadonlyMap<NodeId, number>): number => {
  let earliestAtMs = Infinity
  for (const [node, { disconnectedAtMs, heardAtMs: recordedAtMs, status }] of nodes) {
    const heardAtMs = Math.max(recordedAtMs, heartbeats.get(node) ?? recordedAtMs)
    const thresholdMs =
      status === "down"
        ? forgetAfterMs
        : status === "suspect" || disconnectedAtMs >= heardAtMs
          ? downAfterMs
          : suspectAfterMs
    earliestAtMs = Math.min(earliestAtMs, heardAtMs + thresholdMs)
  }
  return earliestAtMs
}

/** Applies one event. Returns the next state, and whether a node has changed or was removed. */
export const step = (state: State, event: Event): readonly [State, hasChanged: boolean] => {
  invariant(event.nowMs >= state.nowMs, "CL3: time never runs backwards")
  const next = apply(state, event)
  checkInvariants(state, next)
  return [next, differs(state, next)]
}

const apply = (state: State, event: Event): State => {
  switch (event._tag) {
    case "Reported":
      return onReported(state, event)
    case "ConnectionBroke": {
      const entry = state.nodes.get(event.node)
      if (entry === undefined) return { ...state, nowMs: event.nowMs }
      return withEntry(state, event.nowMs, { ...entry, disconnectedAtMs: event.nowMs })
    }
    case "Ticked":
      return onTicked(state, event)
  }
}

const onReported = (state: State, event: Extract<Event, { _tag: "Reported" }>): State => {
  const { info, nowMs } = event
  // The age comes from the network, so it may be negative or NaN.
  const heardAtMs = nowMs - (event.ageMs > 0 ? event.ageMs : 0)
  const previous = state.nodes.get(info.node)
  if (previous === undefined) {
    if (state.nodes.size >= nodesMax) return { ...state, nowMs }
    return withEntry(state, nowMs, makeEntry(info, heardAtMs, Number.NEGATIVE_INFINITY))
  }
  if (info.incarnation === previous.info.incarnation) {
    const entry = info.seq > previous.info.seq ? { ...previous, info, heardAtMs } : previous
    return withEntry(state, nowMs, withCollections(entry, info))
  }
  // If a clock was set back, the running process has the lower incarnation. Other nodes forward reports of
  // both incarnations, so the winner must not depend on arrival order, or the two would alternate forever.
  const isHigher = info.incarnation > previous.info.incarnation
  const [higherHeardAtMs, lowerHeardAtMs] = isHigher
    ? [heardAtMs, previous.heardAtMs]
    : [previous.heardAtMs, heardAtMs]
  const isHigherStale = nowMs - higherHeardAtMs >= staleAfterMs
  const lowerWins = isHigherStale && lowerHeardAtMs > higherHeardAtMs
  const replacesPrevious = isHigher ? !lowerWins : lowerWins
  if (!replacesPrevious) return { ...state, nowMs }
  return withEntry(state, nowMs, makeEntry(info, heardAtMs, previous.disconnectedAtMs))
}

/** `status` is a placeholder, which `withEntry` corrects. */
const makeEntry = (info: UpdateInfo, heardAtMs: number, disconnectedAtMs: number): Entry =>
  withCollections(
    { info, heardAtMs, disconnectedAtMs, collections: [], collectionsSeq: -1, status: "up" },
    info
  )

const withCollections = (entry: Entry, info: UpdateInfo): Entry =>
  info.collections === undefined || info.seq <= entry.collectionsSeq
    ? entry
    : { ...entry, collections: info.collections, collectionsSeq: info.seq }

const onTicked = (
  state: State,
  { heartbeats, nowMs }: Extract<Event, { _tag: "Ticked" }>
): State => {
  const nodes = new Map<NodeId, Entry>()
  for (const [node, before] of state.nodes) {
    const heardAtMs = heartbeats?.get(node) ?? -Infinity
    const entry = heardAtMs > before.heardAtMs ? { ...before, heardAtMs } : before
    if (nowMs - entry.heardAtMs < forgetAfterMs) nodes.set(node, withStatus(entry, nowMs))
  }
  return { nowMs, nodes }
}

const withEntry = (state: State, nowMs: number, entry: Entry): State =>
  state.nodes.get(entry.info.node) === entry
    ? { ...state, nowMs }
    : { nowMs, nodes: new Map(state.nodes).set(entry.info.node, withStatus(entry, nowMs)) }

/** Returns the same object if the status is unchanged, so that subscribers can compare by identity. */
const withStatus = (entry: Entry, nowMs: number): Entry => {
  const status = statusOf(entry, nowMs)
  return status === entry.status ? entry : { ...entry, status }
}

const statusOf = (entry: Entry, nowMs: number): Status => {
  const silentMs = nowMs - entry.heardAtMs
  if (silentMs >= downAfterMs) return "down"
  return silentMs >= suspectAfterMs || entry.disconnectedAtMs >= entry.heardAtMs ? "suspect" : "up"
}

const differs = (before: State, after: State): boolean => {
  if (before.nodes === after.nodes) return false
  for (const [node, { collections, info, status }] of after.nodes) {
    const old = before.nodes.get(node)
    if (old?.status !== status || old.info !== info || old.collections !== collections) return true
  }
  return before.nodes.size !== after.nodes.size
}

const checkInvariants = (before: State, after: State): void => {
  for (const [node, entry] of after.nodes) {
    const old = before.nodes.get(node)
    if (old === entry) continue
    invariant(entry.info.node === node, "CL3: a report is kept under its own name")
    invariant(entry.heardAtMs <= after.nowMs, "CL3: no report is from the future")
    invariant(
      old === undefined ||
        !isOlder(entry.info, old.info) ||
        after.nowMs - old.heardAtMs >= staleAfterMs,
      "CL3: an older report never replaces a newer one that is not stale"
    )
  }
}

const isOlder = (a: UpdateInfo, b: UpdateInfo): boolean =>
  a.incarnation === b.incarnation ? a.seq < b.seq : a.incarnation < b.incarnation
