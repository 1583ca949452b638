/**
 * Tracks the highest database version that a client has seen in replies. Each request carries that version,
 * so that a node that lags behind does not serve the client older data (DB10).
 */

export interface SeenVersion {
  /** The id of the replicated log that `version` belongs to. A cloud that lost its data starts a new log. */
  readonly log: string
  readonly version: number
  /** The log that the client tracked before `log`, and when it switched. */
  readonly previousLog: string
  readonly switchedAtMs: number
}

export const initial: SeenVersion = { log: "", version: 0, previousLog: "", switchedAtMs: 0 }

/**
 * Records the log and version that a reply carried.
 *
 * Versions of different logs are not comparable, so the client switches to the log of the latest reply. But a
 * node that is still on the previous log must not switch the client back, so replies from that log are
 * ignored for a minute.
 */
export const update = (
  seen: SeenVersion,
  { log, version }: { readonly log: string; readonly version: number },
  nowMs: number
): SeenVersion => {
  // A node reports no log if it has not reached the leader yet, or has stopped following it.
  if (log === "") return seen
  if (log === seen.log) return version > seen.version ? { ...seen, version } : seen
  if (log === seen.previousLog && nowMs - seen.switchedAtMs < switchBackAfterMs) return seen
  return { log, version, previousLog: seen.log, switchedAtMs: nowMs }
}

/** Longer than a node needs to contact the leader and learn of a new log. */
const switchBackAfterMs = 60_000
