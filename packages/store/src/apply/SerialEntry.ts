/**
 * Builds a `CommitMutations` entry, together with the state that it leads to, from mutations that run one after the
 * other. Each mutation runs on the result of the previous one, so the entry needs no reads, and its builder does not
 * need to apply the writes a second time.
 *
 * The result must equal what `apply` computes from the same entry (FN61).
 */
import type { Command, Mutation } from "../command/Command.ts"
import type { Written } from "../command/Result.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import type { Change, Dropped } from "../watch/Change.ts"
import * as Work from "../Work.ts"
import type { Applied, Entry } from "./apply.ts"
import * as builds from "./builds.ts"
import * as Draft from "./Draft.ts"
import { storeOutcome } from "./mutations.ts"

/** The result of a mutation's writes on `SerialEntry.nextDraft`. @category models */
export interface Writes {
  readonly state: State
  /** `SerialEntry.add` takes ownership of these objects. */
  readonly changes: ReadonlyArray<Change | Dropped>
  readonly largeSearches: Draft.Draft["largeSearches"]
}

/** @category models */
export class SerialEntry {
  readonly mutations: Array<Mutation> = []
  readonly #draft: Draft.Draft
  readonly #written: Written
  #language = 0

  constructor(before: State, position: Pick<Entry, "index" | "time">) {
    this.#draft = Draft.make(before, position, Tree.makeEdit())
    this.#written = Draft.writtenResult(this.#draft, 0, 0)
  }

  /** The state before the entry. */
  get before(): State {
    return this.#draft.before
  }

  get changes(): ReadonlyArray<Change | Dropped> {
    return this.#draft.changes
  }

  /**
   * The draft for the next mutation, which must write only to copies of it. Its `before` includes the earlier
   * mutations, so the hashes of its reads are valid in any later entry.
   */
  nextDraft(): Draft.Draft {
    return { ...this.#draft, before: this.#draft.state, changes: [] }
  }

  /** `language` is the lowest that can express `mutations`. Without `writes`, their batches are empty. */
  add(mutations: ReadonlyArray<Mutation>, language: number, writes?: Writes): void {
    const draft = this.#draft
    draft.state = { ...(writes?.state ?? draft.state) }
    if (writes !== undefined) {
      draft.largeSearches = writes.largeSearches
      for (const change of writes.changes) {
        ;(change as { op: number }).op = draft.changes.length
        draft.changes.push(change)
      }
    }
    for (const mutation of mutations)
      storeOutcome(draft, mutation, this.mutations.push(mutation) - 1, this.#written)
    this.#language = Math.max(this.#language, language)
  }

  /** Call this once, after the last `add`. */
  finish(): { readonly command: Command; readonly applied: Applied } {
    const { mutations } = this
    const draft = this.#draft
    // A mutation that has paused may still read the last state.
    draft.state = { ...draft.state }
    if (draft.state.builds.length > 0) Work.finish(builds.follow(draft))
    const { changes, largeSearches, state } = draft
    const result = { ...this.#written, matched: mutations.length }
    return {
      command: {
        language: this.#language,
        sender: { _tag: "System" },
        operation: { _tag: "CommitMutations", mutations }
      },
      applied: { state, result, changes, ...(largeSearches && { largeSearches }) }
    }
  }
}
