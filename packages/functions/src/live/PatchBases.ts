/**
 * Keeps the results that only a future patch needs, for all streams of a node or a gateway, within a budget (FN69).
 *
 * A result becomes a *base* when a newer one is queued for its subscription, and stays one until that is sent. So
 * only slow readers hold bases for long. A base counts once, however many subscriptions hold it. Without room, the
 * oldest bases are evicted, and their subscriptions get whole results.
 */
import type { Outcome } from "../protocol/LiveService.ts"
import * as TextPatch from "../protocol/TextPatch.ts"

export interface Base {
  /** Undefined after the eviction. */
  outcome: Outcome | undefined
  /** The latest patch from this base, which its holders share. */
  last: { readonly to: string; readonly patch: Outcome | undefined } | undefined
  holders: number
}

const bytesOf = ({ last, outcome }: Base) =>
  outcome!.json.length + (last?.to.length ?? 0) + (last?.patch?.json.length ?? 0)

export class PatchBases {
  /** The oldest comes first. */
  readonly #bases = new Map<Outcome, Base>()
  readonly #bytesMax: () => number
  #bytes = 0

  /** Call `trim` whenever `bytesMax` has decreased. */
  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Each call needs one `release`. */
  hold(outcome: Outcome): Base {
    let base = this.#bases.get(outcome)
    if (base === undefined) {
      this.#bases.set(outcome, (base = { outcome, last: undefined, holders: 0 }))
      this.#bytes += bytesOf(base)
      this.trim()
    }
    base.holders += 1
    return base
  }

  release(base: Base): void {
    if (--base.holders === 0 && base.outcome !== undefined) this.#evict(base)
  }

  /** Undefined if the base was evicted, or if a patch would not save half. */
  patch(base: Base, to: string): Outcome | undefined {
    const { last, outcome } = base
    if (outcome === undefined) return undefined
    if (last?.to === to) return last.patch
    const json = TextPatch.diff(outcome.json, to)
    const patch = json === undefined ? undefined : { ...outcome, json }
    if (base.holders === 1) return patch
    this.#bytes -= bytesOf(base)
    base.last = { to, patch }
    this.#bytes += bytesOf(base)
    this.trim()
    return patch
  }

  trim(): void {
    if (this.#bytes <= this.#bytesMax()) return
    for (const base of this.#bases.values()) {
      this.#evict(base)
      if (this.#bytes <= this.#bytesMax()) return
    }
  }

  #evict(base: Base): void {
    this.#bytes -= bytesOf(base)
    this.#bases.delete(base.outcome!)
    base.outcome = base.last = undefined
  }
}
