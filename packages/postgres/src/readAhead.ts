/**
 * Decides when a scan of a short range also loads the entries after it (PG90). That serves mutations which work
 * through an index range by range, such as through the lines of one order after another.
 *
 * Keys do not show whether one range follows another, so this measures the benefit instead.
 */
import type { KeyRange } from "@distri/store/state/KeyRange"

/** The entries of one such load. */
export const readAheadMax = 200

/** Of one table. So many sequences can be followed at once. */
const spansMax = 64
const creditMax = 32
/** A span costs 1, so it pays off if it spares this many loads. */
const hitsPerSpan = 4
/** Without credit, one load in so many reads ahead, in case the pattern has changed. */
const loadsPerTrial = 128

interface Span {
  readonly from: string
  /** Undefined if it reaches the end of the table. */
  readonly last: string | undefined
}

export class ReadAhead {
  #credit = creditMax / 2
  /** The oldest comes first. */
  readonly #spans: Array<Span> = []

  get isWorthwhile(): boolean {
    return this.#credit >= 1
  }

  /** The start of the latest span that has the start of `range`. */
  find({ from }: KeyRange): string | undefined {
    return this.#spans.findLast((span) => span.from <= from && from <= (span.last ?? from))?.from
  }

  onSpan(span: Span): void {
    this.#credit -= 1
    if (this.#spans.push(span) > spansMax) this.#spans.shift()
  }

  onHit(): void {
    this.#earn(1 / hitsPerSpan)
  }

  onPlainLoad(): void {
    this.#earn(1 / loadsPerTrial)
  }

  #earn(credit: number): void {
    this.#credit = Math.min(this.#credit + credit, creditMax)
  }
}
