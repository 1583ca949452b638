/**
 * Tracks the cloud's committed log for the invariants. When a node is the first to commit an index, this
 * stores two terms: the entry's own, and the node's current one. By log matching (RA3), an index and an
 * entry's term identify that entry and all entries before it.
 */
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { SimNode } from "../Invariant.ts"

export class CommittedLog {
  readonly #entryTerms: Array<Term> = [0]
  readonly #termsAtCommit: Array<Term> = [0]

  get lastIndex(): LogIndex {
    return this.#entryTerms.length - 1
  }

  /** The entry's own term. Undefined if `index` is not committed yet. */
  term(index: LogIndex): Term | undefined {
    return this.#entryTerms[index]
  }

  /** Records the entries that the node has committed. Returns whether any were new. */
  recordCommits({ raft }: SimNode): boolean {
    if (raft === undefined || raft.log.commit <= this.lastIndex) return false
    const { log } = raft
    // The node's log lacks a committed entry if the initial snapshot covers it, or because of an injected
    // bug. The previous entry's term is then used.
    for (let index = this.lastIndex + 1; index <= log.commit; index++) {
      this.#entryTerms.push(log.term(index) ?? this.#entryTerms.at(-1)!)
      this.#termsAtCommit.push(raft.term)
    }
    return true
  }

  /** The last index that was committed in a term below `term`. */
  lastIndexBeforeTerm(term: Term): LogIndex {
    let index = this.lastIndex
    while (index > 0 && this.#termsAtCommit[index]! >= term) index--
    return index
  }
}
