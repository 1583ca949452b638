/**
 * Tracks the cloud's committed log for the invariants. For each index it stores the term of the first entry
 * that any node committed there, and that node's term at the time. By log matching (RA3), an index and a term
 * identify an entry and all entries before it.
 */
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { SimNode } from "../Invariant.ts"

export class CommittedLog {
  readonly #terms: Array<Term> = [0]
  readonly #commitTerms: Array<Term> = [0]

  get lastIndex(): LogIndex {
    return this.#terms.length - 1
  }

  term(index: LogIndex): Term | undefined {
    return this.#terms[index]
  }

  /** Records the entries that the node has committed. Returns whether any were new. */
  recordCommits({ raft }: SimNode): boolean {
    if (raft === undefined || raft.log.commit <= this.lastIndex) return false
    const { log } = raft
    // The node's log lacks a committed entry if the initial snapshot covers it, or because of an injected
    // bug. The previous entry's term is then used.
    for (let index = this.lastIndex + 1; index <= log.commit; index++) {
      this.#terms.push(log.term(index) ?? this.#terms.at(-1)!)
      this.#commitTerms.push(raft.term)
    }
    return true
  }

  /** The last index that was committed in a term below `term`. */
  lastIndexBeforeTerm(term: Term): LogIndex {
    let index = this.lastIndex
    while (index > 0 && this.#commitTerms[index]! >= term) index--
    return index
  }
}
