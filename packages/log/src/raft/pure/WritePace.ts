/**
 * Decides how much a node slows its writers while its log waits for a snapshot (RL25, RL26).
 *
 * The log has a limited room for the entries that commit meanwhile. The first quarter is free. After that, the
 * allowed rate is proportional to the room that is left. So it falls smoothly, and the room lasts for a wait whose
 * length nobody knows in advance.
 *
 * The writers can do without a node that catches up. So the patience with it is limited, and it never stops them.
 */

/** `snapshot`: this node writes one. `catchUp`: another node needs one, and the entries after it. */
export const reasons = ["snapshot", "catchUp"] as const
export type Reason = (typeof reasons)[number]

export interface Backlog {
  readonly reason: Reason
  readonly bytes: number
  readonly maxBytes: number
  /** Roughly the wait for which the room is rationed. */
  readonly horizonMs: number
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
const snapshotHorizonMs = 10_000
/** A catch-up includes a snapshot, its download and its load. This allows 10 MB per second for all of them. */
const catchUpHorizonMs = ({ snapshotBytes }: Usage) => Math.max(30_000, snapshotBytes / 10_000)
/** Well below the timeouts of a write. Writers that still fill the room get `Overloaded`. */
const delayMaxMs = 1000
/** Unused time counts as credit up to this limit, so that writers below the allowed rate never wait. */
const creditMaxMs = 20

/** The backlog that limits the writers most, or undefined if none does. */
export const backlogOf = (usage: Usage): Backlog | undefined => {
  const { heldBytes, retainedMaxBytes, snapshotBytes, unsavedBytes } = usage
  const held: Backlog = {
    reason: "catchUp",
    bytes: heldBytes,
    maxBytes: retainedMaxBytes,
    horizonMs: catchUpHorizonMs(usage)
  }
  const unsaved: Backlog = {
    reason: "snapshot",
    bytes: unsavedBytes,
    maxBytes: 2 * retainedMaxBytes + snapshotBytes,
    horizonMs: snapshotHorizonMs
  }
  const worst = msPerByte(held) > msPerByte(unsaved) ? held : unsaved
  return msPerByte(worst) > 0 ? worst : undefined
}

/** Whether the node must accept no more entries. A follower can pass `maxBytes` while the others form a quorum. */
export const isExhausted = (backlog: Backlog | undefined): boolean =>
  backlog !== undefined && backlog.bytes >= 2 * backlog.maxBytes

/** When `bytes` more may be acknowledged, if the bytes before them may be at `dueAtMs`. */
export const nextDueAtMs = (backlog: Backlog, bytes: number, dueAtMs: number, nowMs: number) =>
  Math.min(Math.max(dueAtMs, nowMs - creditMaxMs) + bytes * msPerByte(backlog), nowMs + delayMaxMs)

const msPerByte = ({ bytes, horizonMs, maxBytes }: Backlog): number => {
  if (bytes >= maxBytes) return Infinity
  const freeBytes = freeRatio * maxBytes
  const usedPerLeft = Math.max(0, bytes - freeBytes) / (maxBytes - bytes)
  return (usedPerLeft * horizonMs) / (maxBytes - freeBytes)
}

/** How much the writers have been slowed for nodes that catch up. */
export interface Patience {
  /** Grows while they are slowed, and shrinks while nothing is held. So the attempts of a stuck node add up. */
  readonly slowedMs: number
  /** For this long, entries are held only as far as that slows no writer. */
  readonly restMs: number
}

export const fullPatience: Patience = { slowedMs: 0, restMs: 0 }

const restMs = 300_000
/** Beyond this share of the room, the pace would nearly stop the writers. */
const heldMaxRatio = 15 / 16

/** Whether the held entries must be compacted, although their node then needs another snapshot. */
export const holdsTooMuch = ({ heldBytes, retainedMaxBytes }: Usage): boolean =>
  heldBytes >= heldMaxRatio * retainedMaxBytes

export const patienceAfter = (patience: Patience, usage: Usage, elapsedMs: number): Patience => {
  if (patience.restMs > 0) return { slowedMs: 0, restMs: Math.max(0, patience.restMs - elapsedMs) }
  let { slowedMs } = patience
  if (usage.heldBytes === 0) slowedMs = Math.max(0, slowedMs - elapsedMs)
  else if (usage.heldBytes > freeRatio * usage.retainedMaxBytes) slowedMs += elapsedMs
  const isOver = holdsTooMuch(usage) || slowedMs >= 2 * catchUpHorizonMs(usage)
  return isOver ? { slowedMs: 0, restMs } : { slowedMs, restMs: 0 }
}
