/**
 * An LRU cache of decoded covers (the pictures in which data is hidden), so that a cover sent with every call
 * is decoded only once.
 *
 * The key has the SHA-256 of each MiB, so a hit gives a caller only the pixels of a file that it has sent.
 */
import type { Pixels } from "./cover.ts"

export interface CoverCache {
  readonly get: (hash: string) => Pixels | undefined
  readonly set: (hash: string, cover: Pixels) => void
}

export const make = (maxBytes: number): CoverCache => {
  // A Map keeps insertion order and `get` reinserts each hit, so the first entry is the least recently used.
  const covers = new Map<string, Pixels>()
  let bytes = 0
  return {
    get: (hash) => {
      const cover = covers.get(hash)
      if (cover === undefined) return undefined
      covers.delete(hash)
      covers.set(hash, cover)
      return cover
    },
    set: (hash, cover) => {
      if (covers.has(hash) || cover.samples.length > maxBytes) return
      covers.set(hash, cover)
      bytes += cover.samples.length
      for (const [oldest, { samples }] of covers) {
        if (bytes <= maxBytes) break
        covers.delete(oldest)
        bytes -= samples.length
      }
    }
  }
}
