/**
 * One execution of a body that only looks for compensations. It starts nothing, and gets the journal as that was
 * when its _goal_ began, which is the earliest step that the body has missed. So what has ended the branch of that
 * step has not happened yet. A branch that asks for anything else waits until the pass is over.
 */
import type { Found } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Store from "./store.ts"

export type Journal = ReadonlyMap<string, Found<Store.Step>>

/** What the passes of a run share. */
export interface Search {
  readonly journal: Journal
  /** The first is the goal. */
  readonly missed: Map<string, Store.Step>
  /** What has kept earlier passes from the goal. The body does not get it before. */
  readonly held: Set<string>
  /** An earlier pass has not reached the goal. */
  isRetry: boolean
}

interface Request {
  readonly id: string
  /** When its result was stored. */
  readonly rev: number
  readonly isFailure: boolean
  readonly grant: () => void
}

/** A branch that is interrupted during a write ends after that, and others get further meanwhile. */
const linger = Effect.sleep("50 millis")

export class Pass {
  /** The entry whose result has ended a branch, or the body, last. */
  culprit: string | undefined
  /** Counts what the body asks for and gets. */
  events = 0
  isOver = false
  #last: string | undefined
  readonly #search: Search
  readonly #requests = new Set<Request>()
  readonly #hasNews = Latch.makeUnsafe()

  constructor(search: Search) {
    this.#search = search
  }

  get goal(): Store.Step | undefined {
    return this.#search.missed.values().next().value
  }

  /** Never returns. */
  readonly park: Effect.Effect<never> = this.#blaming(Effect.never)

  /** Grants the requests of the body one at a time, in the order in which their results were stored. */
  readonly serve: Effect.Effect<never> = Effect.forever(
    Effect.map(Effect.andThen(this.#hasNews.await, Effect.yieldNow), () => {
      let first: Request | undefined
      for (const each of this.#requests)
        if (each.rev < (first?.rev ?? Infinity) && this.#allows(each)) first = each
      if (first === undefined) return this.#hasNews.closeUnsafe()
      this.#requests.delete(first)
      return first.grant()
    }),
    { disableYield: true }
  )

  /** Returns when the body may have the result of the entry `id`. Of a child, that depends on its run. */
  admit(id: string, child?: Store.Run): Effect.Effect<void> {
    this.events++
    const { isRetry, journal, missed } = this.#search
    const found = journal.get(id)
    if (found === undefined || this.isOver) return this.park
    const { document, rev } = found
    // At once, because a neighbour may fail without any step.
    if (missed.has(id) && (document.kind !== "signal" || isRetry)) return Effect.void
    const isFailure = child ? child.state !== "completed" : Store.isFailure(document)
    const granted = Effect.callback<void>((resume) => {
      const request = { id, rev: child?.ended ?? rev, isFailure, grant: () => resume(Effect.void) }
      this.#requests.add(request)
      this.#hasNews.openUnsafe()
      return Effect.sync(() => this.#requests.delete(request))
    })
    return this.#blaming(granted)
  }

  /** Whether the race whose outcome is the entry `id` runs again, because the goal may be in it. */
  reopens(id: string): boolean {
    const [{ goal }, rev] = [this, this.#search.journal.get(id)?.rev]
    // The signal of a loser, such as the result of its job, may come at any time.
    return rev === undefined || goal?.kind === "signal" || rev > (goal?.from ?? Infinity)
  }

  /** The body has got the result of the entry `id`. */
  meet(id: string): void {
    this.events++
    this.#last = id
    this.reach(id)
  }

  reach(id: string): void {
    const isGoal = this.goal?._id === id
    this.#search.missed.delete(id)
    if (!isGoal) return
    this.#search.held.clear()
    this.#search.isRetry = false
    this.#hasNews.openUnsafe()
  }

  /** The body has ended, or has left the path that it once took. */
  end(): void {
    if (!this.isOver) this.culprit = this.#last
    this.isOver = true
  }

  #allows({ id, isFailure, rev }: Request): boolean {
    const { goal } = this
    if (this.isOver || this.#search.held.has(id)) return false
    if (goal === undefined) return !isFailure
    // The journal does not say when the body has awaited a signal.
    return goal.kind === "signal" || rev <= goal.from
  }

  #blaming<A>(wait: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.onInterrupt(Effect.interruptible(wait), () => {
      if (this.isOver) return Effect.void
      this.culprit = this.#last
      return this.#search.isRetry ? linger : Effect.void
    })
  }
}
