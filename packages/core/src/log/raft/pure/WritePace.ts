/**
 * Decides how much a node slows its writers while its log waits for a snapshot (RL25, RL26).
 *
 * The log has a limited room for the entries that commit meanwhile. The first quarter is free. After that, the
 * allowed rate is proportional to the room that is left. So it falls smoothly, and the room lasts for a wait whose
 * length nobody knows in advance.
 */

/** `snapshot`: this node writes one. `catchUp`: another node needs one, and the entries after it. */
export const reasons = ["snapshot", "catchUp"] as const
export type Reason = (typeof reasons)[number]

export interface Backlog {
  readonly reason: Reason
  readonly bytes: number
  readonly maxBytes: number
}

export interface Usage {
  readonly retainedMaxBytes: number
  /** The entries that memory keeps for another node, or 0. */
  readonly heldBytes: number
  /** The entries that have reached the disk since the running snapshot began, or 0. A restart would replay them. */
  readonly unsavedBytes: number
  /** The size of the running snapshot so far, or of the previous one if that is more. */
  readonly snapshotBytes: number
}

const freeRatio = 1 / 4
/** Roughly the wait for which the room is rationed. A catch-up includes a snapshot, its download and its load. */
const horizonMs: Record<Reason, number> = { snapshot: 10_000, catchUp: 30_000 }
/** Well below the timeouts of a write. Writers that still fill the room get `Overloaded`. */
const delayMaxMs = 1000
/** Unused time counts as credit up to this limit, so that writers below the allowed rate never wait. */
const creditMaxMs = 20

/** The backlog that limits the writers most, or undefined if none does. */
export const backlogOf = (usage: Usage): Backlog | undefined => {
  const { heldBytes, retainedMaxBytes, snapshotBytes, unsavedBytes } = usage
  const held: Backlog = { reason: "catchUp", bytes: heldBytes, maxBytes: retainedMaxBytes }
  const maxBytes = 2 * retainedMaxBytes + snapshotBytes
  const unsaved: Backlog = { reason: "snapshot", bytes: unsavedBytes, maxBytes }
  const worst = msPerByte(held) > msPerByte(unsaved) ? held : unsaved
  return msPerByte(worst) > 0 ? worst : undefined
}

/** Whether the node must accept no more entries. A follower can pass `maxBytes` while the others form a quorum. */
export const isExhausted = (backlog: Backlog | undefined): boolean =>
  backlog !== undefined && backlog.bytes >= 2 * backlog.maxBytes

/** When `bytes` more may be acknowledged, if the bytes before them may be at `dueAtMs`. */
export const nextDueAtMs = (backlog: Backlog, bytes: number, dueAtMs: number, nowMs: number) =>
  Math.min(Math.max(dueAtMs, nowMs - creditMaxMs) + bytes * msPerByte(backlog), nowMs + delayMaxMs)

const msPerByte = ({ bytes, maxBytes, reason }: Backlog): number => {
  if (bytes >= maxBytes) return Infinity
  const freeBytes = freeRatio * maxBytes
  const usedPerLeft = Math.max(0, bytes - freeBytes) / (maxBytes - bytes)
  return (usedPerLeft * horizonMs[reason]) / (maxBytes - freeBytes)
}
