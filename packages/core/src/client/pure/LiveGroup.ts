/**
 * The results of one group of live queries, on the client's side. Decides when new results may be shown.
 *
 * On a new stream, the subscriptions keep their results, and new ones are held back until the node has
 * answered all of them. Otherwise the group would show results of two versions (FN7).
 */
import type { Outcome } from "@distri/functions/protocol/LiveService"

/** A node's outcome, or the error for which no node could be asked. */
export type Answer = Outcome | { readonly kind: "broken"; readonly error: Error }

export interface Entry {
  /** From the same counter as the tokens of syncs. */
  readonly serial: number
  /** What is shown. Undefined before the first answer. */
  answer: Answer | undefined
}

export interface Release<E> {
  readonly changed: ReadonlyArray<E>
  readonly version: number
  /** The callbacks of the syncs that are complete. */
  readonly synced: ReadonlyArray<() => void>
}

export class LiveGroup<E extends Entry> {
  readonly entries = new Set<E>()
  /** Not answered on the present stream; the oldest first. */
  readonly #unanswered = new Set<E>()
  /** Those of `#unanswered` that show an earlier answer. */
  readonly #awaited = new Set<E>()
  readonly #held = new Map<E, Outcome>()
  /** Those that show a new error of the stream. It belongs to no version, so it is not held back. */
  readonly #failed = new Set<E>()
  #version = 0
  /** By token; the oldest first. */
  readonly #syncs = new Map<number, () => void>()
  #lastSerial = 0
  #lastToken = 0
  #acknowledged = 0

  get lastToken(): number {
    return this.#lastToken
  }

  add(make: (serial: number) => E): E {
    const entry = make(++this.#lastSerial)
    this.entries.add(entry)
    this.#unanswered.add(entry)
    return entry
  }

  delete(entry: E): boolean {
    this.#unanswered.delete(entry)
    this.#awaited.delete(entry)
    this.#held.delete(entry)
    this.#failed.delete(entry)
    return this.entries.delete(entry)
  }

  /** Returns the token. */
  sync(onSynced: () => void): number {
    this.#lastToken = ++this.#lastSerial
    this.#syncs.set(this.#lastToken, onSynced)
    return this.#lastToken
  }

  cancelSync(token: number): void {
    this.#syncs.delete(token)
  }

  /** Call it before all subscriptions are sent on a new stream. */
  restart(): void {
    this.#held.clear()
    this.#unanswered.clear()
    for (const entry of this.entries) {
      this.#unanswered.add(entry)
      if (entry.answer !== undefined) this.#awaited.add(entry)
    }
    // A first result has every write that was acknowledged before it was asked for (FN15).
    this.#acknowledged = this.#lastToken
  }

  /** `version` is 0 for an outcome that belongs to none. */
  receive(entry: E, outcome: Outcome, version: number): void {
    this.#held.set(entry, outcome)
    this.#unanswered.delete(entry)
    this.#awaited.delete(entry)
    if (version > 0) this.#version = version
  }

  /** Records that the stream has failed. Call `release` next. */
  fail(entry: E, error: Error): void {
    for (const pending of [this.#held, this.#unanswered, this.#awaited]) pending.delete(entry)
    const { answer } = entry
    if (answer?.kind === "broken" && answer.error.message === error.message) return
    entry.answer = { kind: "broken", error }
    this.#failed.add(entry)
  }

  acknowledge(token: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, token)
  }

  /** Shows the answers that were received, unless they are held back. */
  release(): Release<E> {
    const changed = this.#failed.size === 0 ? [] : Array.from(this.#failed)
    if (changed.length > 0) this.#failed.clear()
    if (this.#awaited.size > 0) return { changed, version: this.#version, synced: [] }
    for (const [entry, outcome] of this.#held) {
      const { answer } = entry
      if (answer?.kind === outcome.kind && answer.json === outcome.json) continue
      entry.answer = outcome
      changed.push(entry)
    }
    this.#held.clear()
    return { changed, version: this.#version, synced: this.#takeSynced() }
  }

  #takeSynced(): Array<() => void> {
    const synced: Array<() => void> = []
    if (this.#syncs.size === 0) return synced
    const firstUnanswered = this.#unanswered.values().next().value?.serial ?? Infinity
    const through =
      this.entries.size === 0 ? Infinity : Math.min(this.#acknowledged, firstUnanswered)
    for (const [token, onSynced] of this.#syncs) {
      if (token > through) break
      this.#syncs.delete(token)
      synced.push(onSynced)
    }
    return synced
  }
}
