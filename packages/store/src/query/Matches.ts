/**
 * The documents of an access that have not expired and that the whole filter is true of, each once.
 *
 * Stops after as many as it is allowed to look at, or when a pause is due, so that others can run.
 */
import { test, type Matcher } from "../filter/Matcher.ts"
import type { Stored } from "../state/State.ts"
import type { LogTime } from "../value/LogIndex.ts"
import { isDue, type Paused, type Work } from "../Work.ts"
import type { Candidates } from "./Candidates.ts"

/** @category models */
export interface Options {
  readonly matcher: Matcher
  /** Of the state: what has expired by then is not there. */
  readonly time: LogTime
  /** Whether a document can come several times. */
  readonly multi: boolean
}

/** @category models */
export class Matches {
  /** The document that the last `next` came to. */
  value!: Stored
  /** How many candidates there were until now. */
  scanned = 0
  /** There will be no more. */
  ended = false

  private readonly candidates: Candidates
  private readonly matcher: Matcher
  private readonly time: LogTime
  private readonly seen: Set<string> | undefined
  private left = 0
  /** The filter has paused in the middle of a document. */
  private pending: { readonly stored: Stored; readonly verdict: Paused<boolean> } | undefined

  constructor(candidates: Candidates, { matcher, multi, time }: Options) {
    this.candidates = candidates
    this.matcher = matcher
    this.time = time
    this.seen = multi ? new Set() : undefined
  }

  /** From here on `next` may look at so many candidates. */
  allow(budget: number): void {
    this.left = budget
  }

  /** False at the end, when as many were looked at as is allowed, or when a pause is due. */
  next(): boolean {
    const { pending } = this
    if (pending !== undefined) {
      this.pending = undefined
      if (this.accepts(pending.stored, pending.verdict.resume())) return true
    }
    while (this.left > 0 && !isDue()) {
      const stored = this.candidates()
      this.ended = stored === undefined
      if (stored === undefined) return false
      this.left -= 1
      this.scanned += 1
      // The filter first: few pass it, and `expiresMs` stands elsewhere in memory.
      const verdict = test(this.matcher, stored)
      if (verdict !== false && this.accepts(stored, verdict)) return true
    }
    return false
  }

  private accepts(stored: Stored, verdict: Work<boolean>): boolean {
    if (typeof verdict !== "boolean") this.pending = { stored, verdict }
    if (verdict !== true || stored.expiresMs <= this.time || !this.isNew(stored)) return false
    this.value = stored
    return true
  }

  private isNew({ document: { _id: id } }: Stored): boolean {
    if (this.seen === undefined) return true
    const { size } = this.seen
    return this.seen.add(id).size > size
  }
}
