/**
 * Decides how large the next segment is (WA14). Small segments keep a quiet node's folder small, and its start short.
 * But each new one costs two syncs, and its removal another, so they grow with the load.
 *
 * They never shrink: on a full disk, recovery copies the active segment into the space of the spare (WA13).
 */

const firstBytes = 1024 * 1024
/** A segment that fills sooner is too small. */
const lifeMinMs = 60_000
const sealedMax = 16

export interface Usage {
  /** The size of the active segment, or 0 if there is none. */
  readonly activeBytes: number
  /** How long the segment before it took to fill, or `Infinity` if that is unknown. */
  readonly lifeMs: number
  readonly sealedCount: number
}

export const ofSpare = ({ activeBytes, lifeMs, sealedCount }: Usage, maxBytes: number): number => {
  const factor = lifeMs < lifeMinMs || sealedCount > sealedMax ? 2 : 1
  return Math.min(Math.max(firstBytes, factor * activeBytes), maxBytes)
}
