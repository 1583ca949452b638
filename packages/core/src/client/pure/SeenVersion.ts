/** Which version of which log a caller has seen, of what the nodes told it. */

/**
 * @category models
 * @since 0.1.0
 */
export interface SeenVersion {
  readonly log: string
  readonly version: number
  /** The log that was followed before, and when it was left. */
  readonly previousLog: string
  readonly switchedAtMs: number
}

/**
 * @category constructors
 * @since 0.1.0
 */
export const initial: SeenVersion = { log: "", version: 0, previousLog: "", switchedAtMs: 0 }

/**
 * After an answer of a node with this log and version.
 *
 * Versions of two logs do not compare; the newer answer says which log counts now. But a node that
 * has not heard of the new log yet must not lead back to the old one, so that one is not believed
 * until every node has heard.
 *
 * @category combinators
 * @since 0.1.0
 */
export const update = (
  seen: SeenVersion,
  { log, version }: { readonly log: string; readonly version: number },
  nowMs: number
): SeenVersion => {
  // A node that has not reached the writer yet, or has stopped following it, names no log.
  if (log === "") return seen
  if (log === seen.log) return version > seen.version ? { ...seen, version } : seen
  if (log === seen.previousLog && nowMs - seen.switchedAtMs < switchBackAfterMs) return seen
  return { log, version, previousLog: seen.log, switchedAtMs: nowMs }
}

/** More than a follower takes to ask the writer again. */
const switchBackAfterMs = 60_000
