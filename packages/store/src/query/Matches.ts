/**
 * Iterates over the candidates (the documents that an index scan yields) that match the filter and have not
 * expired, without duplicates.
 *
 * So that other work can run, `next` returns false early when it has examined its budget of candidates, or
 * when a pause is due (see `Work.ts`). If `ended` is still false, a later call continues the iteration.
 */
import { running } from "../advice/Tally.ts"
import { always, test, type Matcher } from "../filter/Matcher.ts"
import type { Stored } from "../state/State.ts"
import type { LogTime } from "../value/LogIndex.ts"
import { entryCost, shouldYield, spend, type Paused, type Work } from "../Work.ts"
import type { Candidates } from "./Candidates.ts"

/** @category models */
export interface Options {
  readonly matcher: Matcher
  /** Documents that have expired by this log time are skipped. Undefined if the collection has no expiry. */
  readonly time: LogTime | undefined
  /** Whether a document can recur among the candidates after others. An immediate repeat is always dropped. */
  readonly multi: boolean
}

/** @category models */
export class Matches {
  /** The current document, after `next` has returned true. */
  value!: Stored
  /** The number of candidates examined so far. */
  scanned = 0
  /** Whether the candidates are exhausted. */
  ended = false

  private readonly candidates: Candidates
  private readonly matcher: Matcher
  private readonly time: LogTime | undefined
  private readonly seen: Set<string> | undefined
  private candidatesLeft = 0
  /** The candidates from `position` on have not been examined. */
  private batch: ReadonlyArray<Stored> = []
  private position = 0
  /** Set while the filter is paused in the middle of a document. It pauses only if `shouldYield()`. */
  private pending: { readonly stored: Stored; readonly filterResult: Paused<boolean> } | undefined

  constructor(candidates: Candidates, { matcher, multi, time }: Options) {
    this.candidates = candidates
    this.matcher = matcher
    this.time = time
    this.seen = multi ? new Set() : undefined
  }

  /** Sets how many more candidates `next` may examine. */
  setBudget(budget: number): void {
    this.candidatesLeft = budget
  }

  /** Advances to the next match. Returns false if the candidates or the budget run out, or a pause is due. */
  next(): boolean {
    const { pending } = this
    if (pending !== undefined) {
      this.pending = undefined
      if (this.tryAccept(pending.stored, pending.filterResult.resume())) return true
    }
    while (this.candidatesLeft > 0 && !shouldYield()) {
      if (this.position === this.batch.length) {
        if (!this.nextBatch()) return false
        continue
      }
      const stored = this.batch[this.position++]!
      this.candidatesLeft -= 1
      this.scanned += 1
      running.examined += 1
      // Test the filter before expiry: few documents pass, and reading `expiresMs` is another memory access.
      const filterResult = this.test(stored)
      if (filterResult !== false && this.tryAccept(stored, filterResult)) return true
    }
    return false
  }

  /** Without a filter, a document that the caller skips is never fetched from memory. */
  private test(stored: Stored): Work<boolean> {
    if (this.matcher !== always) return test(this.matcher, stored)
    spend(entryCost)
    return true
  }

  private nextBatch(): boolean {
    const batch = this.candidates()
    this.ended = batch === undefined
    if (batch === undefined) return false
    this.batch = batch
    this.position = 0
    return true
  }

  /** Makes `stored` the current document if it qualifies. If the filter has paused, sets `pending`. */
  private tryAccept(stored: Stored, filterResult: Work<boolean>): boolean {
    if (typeof filterResult !== "boolean") this.pending = { stored, filterResult }
    if (filterResult !== true) return false
    if (this.time !== undefined && stored.expiresMs <= this.time) return false
    if (stored === this.value || !this.markSeen(stored)) return false
    this.value = stored
    running.matched += 1
    return true
  }

  /** Returns false if the document was seen before. */
  private markSeen({ document: { _id: id } }: Stored): boolean {
    if (this.seen === undefined) return true
    const { size } = this.seen
    return this.seen.add(id).size > size
  }
}
