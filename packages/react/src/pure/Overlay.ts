/**
 * Decides what live queries show while writes are on their way, when a write is sent, and when it is done.
 *
 * A result that arrives after a write was sent may or may not contain it, and does not say which. With the
 * write's update it could show the write twice; without, it could take it back. So from the moment that a
 * write is sent, the queries that it updates are *held*: they keep their last result, which cannot contain
 * the write, and show the update on that. The hold ends when all such writes are synced, since all results
 * then contain them.
 *
 * ```
 *   queued ──send──> sent ──settle──> answered ──synced──> synced ──release──> gone
 *      └───────────────┴──settle, not written──> gone
 * ```
 *
 * While a synced write waits for the end of a hold, no write with an update is sent. So no run of writes
 * holds a query for ever.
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
  /**
   * The cloud keeps the order of mutations. Another service keeps its place only if it has updates, and then by
   * being alone on its way.
   */
  readonly isMutation: boolean
}

type Stage = "queued" | "sent" | "answered" | "synced"

export class Overlay<W extends Write> {
  /** The oldest first. */
  readonly #writes = new Map<W, Stage>()

  add(write: W): void {
    this.#writes.set(write, "queued")
  }

  /** The write was answered, or given up. If it `mayBeWritten`, begin a sync. */
  settle(write: W, mayBeWritten: boolean): void {
    if (mayBeWritten) this.#writes.set(write, "answered")
    else this.#writes.delete(write)
  }

  /** The latest results contain the write, if it has taken effect. */
  synced(write: W): void {
    this.#writes.set(write, "synced")
  }

  /** Returns the writes that all views contain after their next `refresh`. Call it after each change. */
  release(): Array<W> {
    const released = this.#at("sent", "answered").some(hasUpdates) ? [] : this.#at("synced")
    for (const write of released) this.#writes.delete(write)
    return released
  }

  /**
   * Returns the writes to send now, in their order. `refresh` every view first: this holds them as they are.
   * Unless the views `areShown`, it does not matter for how long.
   */
  send({ areShown = true } = {}): Array<W> {
    const isEndingHold = areShown && this.#at("synced").length > 0
    const due: Array<W> = []
    let last: W | undefined
    let isBlocked = false
    for (const write of this.#at("queued", "sent")) {
      const isQueued = this.#writes.get(write) === "queued"
      if (write.isMutation || hasUpdates(write)) {
        const mayFollow = last === undefined || (last.isMutation && write.isMutation)
        isBlocked ||= isQueued && (!mayFollow || (isEndingHold && hasUpdates(write)))
        last = write
        if (isBlocked) continue
      }
      if (isQueued) due.push(write)
    }
    for (const write of due) this.#writes.set(write, "sent")
    return due
  }

  /** Brings `shown` up to date. Returns whether it has changed. */
  refresh(view: View<Answer>): boolean {
    const updates: Array<Update> = []
    let isHeld = false
    for (const [write, stage] of this.#writes)
      for (const update of write.updates) {
        if (update.query !== view.query) continue
        updates.push(update)
        isHeld ||= stage !== "queued"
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

  #at(...stages: Array<Stage>): Array<W> {
    return Array.from(this.#writes.keys()).filter((write) =>
      stages.includes(this.#writes.get(write)!)
    )
  }
}

const hasUpdates = ({ updates }: Write) => updates.length > 0
