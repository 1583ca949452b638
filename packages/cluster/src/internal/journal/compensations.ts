/**
 * Collects the compensations of a run from several executions of its body (`recall.ts`), each of them once.
 *
 * Effect adds a compensation to the scope of the run right after the body has got the result of a step. So whatever
 * the scope gains between two results belongs to the first, and is known by that entry of the journal.
 */
import type { Found } from "@distri/core/database/protocol/Documents"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { isSignalId, type Step } from "./store.ts"
import { takeFinalizers } from "../effectInternals.ts"

export type Finalizer = (exit: Exit.Exit<unknown, unknown>) => Effect.Effect<void>

interface Group {
  /** The id of an entry. Empty at the start of the body. */
  readonly after: string
  /** The last entry up to that which is no signal. A signal may be stored long before the body awaits it. */
  readonly afterStep: string
  readonly finalizers: ReadonlyArray<Finalizer>
  /** This execution has got an entry by now that no earlier one has. */
  readonly mayBeNew: boolean
}

export class Compensations {
  /** The entries whose results the body has got. */
  readonly met = new Set<string>()
  readonly #scope: Scope.Scope
  #own: ReadonlyArray<Group> = []
  readonly #recalled: Array<Group> = []
  /** Of the current execution. */
  readonly #groups: Array<Group> = []
  #last = ""
  #lastStep = ""
  #mayBeNew = false

  constructor(scope: Scope.Scope) {
    this.#scope = scope
  }

  get hasRecalled(): boolean {
    return this.#recalled.length > 0
  }

  /** The body gets the result of the entry `id` now. */
  meet(id: string): void {
    this.#takeGroup()
    this.#last = id
    if (!isSignalId(id)) this.#lastStep = id
    this.#mayBeNew ||= !this.met.has(id)
    this.met.add(id)
  }

  /** Keeps all that the first execution has added. */
  endBody(): void {
    this.#own = this.#takeGroups()
  }

  /** Keeps what a further execution has added to that, and returns the repeats. */
  endPass(): ReadonlyArray<Finalizer> {
    const known = new Map<string, number>()
    for (const { after, finalizers } of [...this.#own, ...this.#recalled])
      known.set(after, (known.get(after) ?? 0) + finalizers.length)
    return this.#takeGroups().flatMap((group) => {
      const { after, finalizers, mayBeNew } = group
      const count = known.get(after) ?? 0
      known.set(after, Math.max(0, count - finalizers.length))
      // A compensation of several steps together follows the last of them, which may be a known one.
      if (!mayBeNew || finalizers.length <= count) return finalizers
      this.#recalled.push({ ...group, finalizers: finalizers.slice(count) })
      return finalizers.slice(0, count)
    })
  }

  /** In the order of their steps. They run in the opposite one. */
  inOrder(journal: ReadonlyMap<string, Found<Step>>): ReadonlyArray<Finalizer> {
    const revOf = (id: string) => journal.get(id)?.rev ?? 0
    const placeOf = ({ after, afterStep }: Group) => Math.max(revOf(after), revOf(afterStep))
    const groups = [...this.#own, ...this.#recalled]
    if (this.hasRecalled) groups.sort((one, other) => placeOf(one) - placeOf(other))
    return groups.flatMap(({ finalizers }) => finalizers)
  }

  #takeGroup(): void {
    const finalizers = takeFinalizers(this.#scope)
    if (finalizers === undefined) return
    this.#groups.push({
      after: this.#last,
      afterStep: this.#lastStep,
      finalizers,
      mayBeNew: this.#mayBeNew
    })
  }

  #takeGroups(): ReadonlyArray<Group> {
    this.#takeGroup()
    this.#last = this.#lastStep = ""
    this.#mayBeNew = false
    return this.#groups.splice(0)
  }
}
