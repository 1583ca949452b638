/** The refusals after which a caller tries again. */
import type { Result } from "./Result.ts"

/**
 * The refusal of a command whose preview is outdated. Clients recognize it by `path`, which must not change.
 *
 * @category constructors
 */
export const conflict = {
  _tag: "InvalidCommand",
  path: "conflict",
  issue: "another write has changed what this one depends on; read again, and retry"
} as const

/** @category predicates */
export const isConflict = (result: unknown): boolean => {
  const { _tag, path } = (result ?? {}) as Partial<typeof conflict>
  return _tag === conflict._tag && path === conflict.path
}

/**
 * Refusals that apply to one attempt only, and so are not stored: another attempt of the same command may
 * have run already, or may still run.
 *
 * @category configuration
 */
export const transientRefusals: ReadonlyArray<Result["_tag"]> = [
  "SessionExpired",
  "TooManyUnacknowledged"
]
