/**
 * One execution of a body that only looks for compensations. It starts nothing, and gets the journal as that was
 * when its _goal_ began, which is the earliest step that the body has missed. So what has ended the branch of that
 * step has not happened yet. A branch that asks for anything else waits until the pass is over.
 */
import type { Found } from "@distri/core/database/protocol/Documents"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Store from "./store.ts"

export type Journal = ReadonlyMap<string, Found<Store.Step>>

export class Pass {
  /** The entry whose result has ended a branch, or the body, last. */
  culprit: string | undefined
  /** Counts what the body asks for and gets. */
  events = 0
  isOver = false
  #last: string | undefined
  #goalChange = Latch.makeUnsafe()
  readonly #journal: Journal
  readonly #missed: Map<string, Store.Step>
  readonly #held: Set<string>

  /** The first of `missed` is the goal. The body does not get `held` before it has reached that. */
  constructor(journal: Journal, missed: Map<string, Store.Step>, held: Set<string>) {
    this.#journal = journal
    this.#missed = missed
    this.#held = held
  }

  get goal(): Store.Step | undefined {
    return this.#missed.values().next().value
  }

  /** Never returns. */
  readonly park: Effect.Effect<never> = this.#blaming(Effect.never)

  /** Returns when the body may have the result of the entry `id`. Of a child, that is known from `ended`. */
  admit(id: string, ended?: Pick<Store.Run, "ended" | "state">): Effect.Effect<void> {
    this.events++
    const found = this.#journal.get(id)
    if (found === undefined || this.isOver) return this.park
    // At once, because a neighbour may fail without any step.
    if (this.#missed.has(id)) return Effect.void
    const isFailure = ended ? ended.state !== "completed" : Store.isFailure(found.document)
    const wait: Effect.Effect<void> = Effect.flatMap(Effect.yieldNow, () =>
      this.#allows(id, ended?.ended ?? found.rev, isFailure)
        ? Effect.void
        : Effect.andThen(this.#goalChange.await, wait)
    )
    return this.#blaming(wait)
  }

  /** Whether the race whose outcome is the entry `id` runs again, because the goal may be in it. */
  reopens(id: string): boolean {
    const rev = this.#journal.get(id)?.rev
    return rev === undefined || rev > (this.goal?.from ?? Infinity)
  }

  /** The body has got the result of the entry `id`. */
  meet(id: string): void {
    this.events++
    this.#last = id
    this.reach(id)
  }

  reach(id: string): void {
    const isGoal = this.goal?._id === id
    this.#missed.delete(id)
    if (!isGoal) return
    this.#held.clear()
    this.#goalChange.openUnsafe()
    this.#goalChange = Latch.makeUnsafe()
  }

  /** The body has ended, or has left the path that it once took. */
  end(): void {
    this.#blame()
    this.isOver = true
  }

  #allows(id: string, rev: number, isFailure: boolean): boolean {
    const { goal } = this
    if (this.isOver || this.#held.has(id)) return false
    if (goal === undefined) return !isFailure
    // The journal does not say when the body has awaited a signal.
    return goal.kind === "signal" || rev <= goal.from
  }

  #blame(): void {
    if (!this.isOver) this.culprit = this.#last
  }

  #blaming<A>(wait: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.onInterrupt(Effect.interruptible(wait), () => Effect.sync(() => this.#blame()))
  }
}
