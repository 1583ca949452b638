/**
 * A set of document numbers (`state/Postings.ts`), as a bitmap in pages.
 *
 * The lists of a word ascend, so most calls meet the page of the call before, and need no lookup.
 */

/** Numbers per page. Small, because the documents of a rare word have a page each. */
const pageSize = 256

/** @category models */
export class NumberSet {
  private readonly members: Array<number> = []
  /** The offset of each page in `bits`. */
  private readonly offsets = new Map<number, number>()
  private readonly bits: Array<number> = []
  private page = -1
  /** Of `page`. Undefined if the set has no number there. */
  private offset: number | undefined

  get size(): number {
    return this.members.length
  }

  has(number: number): boolean {
    const offset = this.offsetOf(number)
    return offset !== undefined && (this.bits[offset + wordOf(number)]! & bitOf(number)) !== 0
  }

  add(number: number): void {
    if (this.has(number)) return
    if (this.offset === undefined) {
      this.offsets.set(this.page, (this.offset = this.bits.length))
      for (let at = 0; at < pageSize / 32; at += 1) this.bits.push(0)
    }
    this.bits[this.offset + wordOf(number)]! |= bitOf(number)
    this.members.push(number)
  }

  /** In the order in which they were added. */
  [Symbol.iterator](): Iterator<number> {
    return this.members.values()
  }

  private offsetOf(number: number): number | undefined {
    const page = Math.floor(number / pageSize)
    if (page !== this.page) this.offset = this.offsets.get((this.page = page))
    return this.offset
  }
}

const wordOf = (number: number) => (number & (pageSize - 1)) >>> 5
const bitOf = (number: number) => 1 << (number & 31)
