/**
 * Decides what live queries show while optimistic writes are on their way, and when a write is sent.
 *
 * A result that arrives after a write was sent may or may not contain it, and does not say which. With the
 * write's update it could show the write twice; without, it could take it back. So from the moment that a
 * write is sent, the queries that it updates are *held*: they keep their last result, which cannot contain
 * the write, and show the update on that. A sync ends the hold, since all results then contain the write.
 *
 * ```
 *   queued ──next──> sent ──settle──> answered ──synced──> gone
 *      └───────────────┴──settle, not written──> gone
 * ```
 *
 * Writes are sent one at a time, so that they take effect in the order of their updates. A *round* sends
 * those that are queued when it begins, and then syncs. So no run of writes holds a query for ever.
 */

/** A value or an error. */
export interface Answer {
  readonly status: string
  readonly value?: unknown
}

export interface View<A extends Answer> {
  readonly query: string
  readonly payload: unknown
  /** The last answer of the cloud. Undefined before the first. */
  latest: A | undefined
  /** The last answer that is known to contain none of the writes. */
  base: A | undefined
  /** `base` with `applied`. It stays the same object while they are the same. */
  shown: A | undefined
  applied: ReadonlyArray<Update>
}

export interface Update {
  readonly query: string
  /** Must not throw. */
  readonly apply: (value: unknown, payload: unknown) => unknown
}

export interface Write {
  readonly updates: ReadonlyArray<Update>
}

/** Answer `Send` with `settle`, and `Sync` with `synced`. */
export type Command<W> = { readonly _tag: "Send"; readonly write: W } | { readonly _tag: "Sync" }

/** `round`: queued, and in the present round. */
type Stage = "queued" | "round" | "sent" | "answered"

export class Overlay<W extends Write> {
  /** The oldest first. */
  readonly #writes = new Map<W, Stage>()
  #isSyncing = false

  add(write: W): void {
    this.#writes.set(write, "queued")
  }

  /** The write was answered, or given up. `mayBeWritten` includes an unknown outcome. */
  settle(write: W, mayBeWritten: boolean): void {
    if (mayBeWritten) this.#writes.set(write, "answered")
    else this.#writes.delete(write)
  }

  /** All results contain the writes that were answered before the `Sync`. */
  synced(): void {
    this.#isSyncing = false
    for (const write of this.#at("answered")) this.#writes.delete(write)
  }

  /** Call it after each change, but `refresh` every view first: a `Send` holds them as they are. */
  next(): Command<W> | undefined {
    if (this.#isSyncing || this.#at("sent").length > 0) return undefined
    if (this.#at("round").length === 0) {
      this.#isSyncing = this.#at("answered").length > 0
      if (this.#isSyncing) return { _tag: "Sync" }
      for (const write of this.#at("queued")) this.#writes.set(write, "round")
    }
    const [write] = this.#at("round")
    if (write === undefined) return undefined
    this.#writes.set(write, "sent")
    return { _tag: "Send", write }
  }

  /** Brings `shown` up to date. Returns whether it has changed. */
  refresh(view: View<Answer>): boolean {
    const updates: Array<Update> = []
    let isHeld = false
    for (const [write, stage] of this.#writes)
      for (const update of write.updates) {
        if (update.query !== view.query) continue
        updates.push(update)
        isHeld ||= stage === "sent" || stage === "answered"
      }
    // An error takes no update, so it need not wait. It may say that the user has lost access.
    const base = isHeld && view.latest?.status === "success" ? view.base : view.latest
    const { applied, payload, shown } = view
    const hasSameUpdates =
      updates.length === applied.length && updates.every((update, at) => update === applied[at])
    if (base === view.base && hasSameUpdates) return false
    view.base = base
    view.applied = updates
    view.shown = base
    if (base?.status === "success") {
      const value = updates.reduce((value, { apply }) => apply(value, payload), base.value)
      if (value !== base.value) view.shown = { ...base, value }
    }
    return view.shown !== shown
  }

  #at(stage: Stage): Array<W> {
    return Array.from(this.#writes.keys()).filter((write) => this.#writes.get(write) === stage)
  }
}
