/**
 * Finds the services whose runs from the cache (`EndPolicy.ts`) miss it all the same, because each run reads other keys,
 * such as random ones. A slot would only cost their calls two more runs (PG88).
 *
 * Others miss it because they compete for the result of a search, such as the head of a queue, and load what that
 * names. Only one of those can load at a time, so each keeps its slot while it loads, which is quickest (PG114).
 */

const missesMax = 8
/** One call in so many tries a slot again, in case the handler's reads have changed. */
const callsPerTrial = 32
/** Calls that keep their slots never compete, so only a call that does not shows whether they still would. */
const keepingRuns = 256

export class CacheMisses {
  /** The misses in a row, and from `missesMax` on also the calls. */
  readonly #counts = new Map<object, number>()
  /** How many more runs keep their slots. */
  readonly #keeping = new Map<object, number>()

  /** A call of `service` has had to queue for a search. */
  onCompeted(service: object): void {
    this.#counts.delete(service)
    this.#keeping.set(service, keepingRuns)
  }

  /** Counts a run, and returns whether it should keep its slot while it loads. */
  keepsSlot(service: object): boolean {
    const left = this.#keeping.get(service) ?? 0
    if (left > 0) this.#keeping.set(service, left - 1)
    return left > 0
  }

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
