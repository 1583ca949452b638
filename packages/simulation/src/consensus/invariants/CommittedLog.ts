/**
 * Tracks the cluster's committed log for the invariants. For each index it stores the term of the first entry
 * that any node committed there, and that node's term at the time. By log matching (RA3), an index and a term
 * identify an entry and all entries before it.
 */
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { SimNode } from "../Invariant.ts"

export class CommittedLog {
  readonly #terms: Array<Term> = [0]
  readonly #committedIn: Array<Term> = [0]

  get last(): LogIndex {
    return this.#terms.length - 1
  }

  term(index: LogIndex): Term | undefined {
    return this.#terms[index]
  }

  /** Records the entries that the node has committed. Returns whether any were new. */
  recordCommits({ raft }: SimNode): boolean {
    if (raft === undefined || raft.log.commit <= this.last) return false
    const { log } = raft
    // A committed index has no entry if the initial snapshot covers it, or after a bug of `Breaks.ts`.
    for (let index = this.last + 1; index <= log.commit; index++) {
      this.#terms.push(log.term(index) ?? this.#terms.at(-1)!)
      this.#committedIn.push(raft.term)
    }
    return true
  }

  /** The last index that was committed in a term below `term`. */
  lastBefore(term: Term): LogIndex {
    let index = this.last
    while (index > 0 && this.#committedIn[index]! >= term) index--
    return index
  }
}
