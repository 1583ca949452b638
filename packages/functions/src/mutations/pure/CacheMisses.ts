/**
 * Finds the services whose runs from the cache (`EndPolicy.ts`) miss it all the same, because each run reads other keys,
 * such as random ones. A slot would only cost their calls two more runs (PG88).
 */

const missesMax = 8
/** One call in so many tries a slot again, in case the handler's reads have changed. */
const callsPerTrial = 32

export class CacheMisses {
  /** The misses in a row, and from `missesMax` on also the calls. */
  readonly #counts = new Map<object, number>()

  onMiss(service: object): void {
    const count = this.#counts.get(service) ?? 0
    if (count < missesMax) this.#counts.set(service, count + 1)
  }

  onHit(service: object): void {
    this.#counts.delete(service)
  }

  /** Counts a new call, and returns whether it should ask for a slot. */
  admits(service: object): boolean {
    const count = this.#counts.get(service) ?? 0
    if (count < missesMax) return true
    this.#counts.set(service, count + 1)
    return count % callsPerTrial === 0
  }
}
