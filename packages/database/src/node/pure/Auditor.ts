/**
 * Decides what the audit examines next (DB50). A full pass finds all damage, but takes many minutes in a large
 * database. So while one lasts, every other step goes to the documents that were written meanwhile, where a bug of a
 * write shows.
 */
import { findDamage } from "@distri/store/state/Audit"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"

/** The least time between the starts of two passes of a kind. */
export const periodMs = 15_000
/** After a shorter full pass, the next one gets to new documents soon enough. */
const longPassMs = 30_000

type Pass = Work.Work<string | undefined>

export class Auditor {
  readonly #latest: () => State
  readonly #nowMs: () => number
  /** The pass over written documents, if it is paused. It goes on during the next full pass. */
  #recent: Pass = undefined
  /** The documents that were written up to this index are examined, or `#recent` has them. */
  #coveredIndex: number | undefined

  constructor(latest: () => State, nowMs: () => number) {
    this.#latest = latest
    this.#nowMs = nowMs
  }

  /** One full pass. It ends early at the first damage. */
  readonly pass: () => Pass = Work.fn(() => this.#steps());

  *#steps(): Work.Steps<string | undefined> {
    const { index } = this.#latest()
    this.#coveredIndex ??= index
    let dueAtMs = this.#nowMs() + longPassMs
    let full = findDamage(this.#latest)
    for (; Work.isPaused(full); full = full.resume()) {
      yield
      if (Work.isPaused(this.#recent)) this.#recent = this.#recent.resume()
      else if (this.#nowMs() < dueAtMs) continue
      else {
        this.#recent = findDamage(this.#latest, this.#coveredIndex)
        this.#coveredIndex = this.#latest().index
        dueAtMs = this.#nowMs() + periodMs
      }
      if (typeof this.#recent === "string") return this.#recent
      if (Work.shouldYield()) yield
    }
    this.#coveredIndex = Math.max(this.#coveredIndex, index)
    return full
  }
}
