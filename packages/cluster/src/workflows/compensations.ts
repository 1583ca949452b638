/**
 * Collects the compensations of a run from several executions of its body (`recall.ts`), each of them once.
 *
 * Effect adds a compensation to the scope of the run right after the body has got the result of a step. So whatever
 * the scope gains between two results belongs to the first, and is known by that entry of the journal.
 */
import type { Found } from "@distri/database/protocol/Documents"
import type * as Cause from "effect/Cause"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { isSignalId, type Step } from "./store.ts"
import { takeFinalizers } from "../storage/effectInternals.ts"

export type Finalizer = (exit: Exit.Exit<unknown, unknown>) => Effect.Effect<void>

export interface Compensation {
  readonly finalizer: Finalizer
  /** The id of the entry that it follows. */
  readonly after: string
  /** The executions that have added it, by their number. */
  readonly executions: ReadonlySet<number>
  /** Another execution has got that entry without adding it, so it belongs to several steps, or to none. */
  readonly hasMoved: boolean
}

interface Group {
  /** The id of an entry. Empty at the start of the body. */
  readonly after: string
  /** The last entry up to that which is no signal. A signal may be stored long before the body awaits it. */
  readonly afterStep: string
  readonly finalizers: ReadonlyArray<Finalizer>
  /** This execution has got an entry by now that no earlier one has. */
  readonly mayBeNew: boolean
  readonly executions: Set<number>
  /** How many finalizers after the same entry precede these. */
  readonly offset?: number
}

export class Compensations {
  /** The entries whose results the body has got. */
  readonly met = new Set<string>()
  running: Compensation | undefined
  /** The entry whose result the running compensation has got last. */
  lastResult = ""
  /** Those whose failure is not that of a stored step. */
  readonly failed: Array<{ readonly after: string; readonly cause: Cause.Cause<unknown> }> = []
  /** For the others: the name of that step. */
  readonly failedSteps: Array<string> = []
  readonly #scope: Scope.Scope
  #own: ReadonlyArray<Group> = []
  readonly #recalled: Array<Group> = []
  /** Of the current execution. */
  readonly #groups: Array<Group> = []
  /** By entry: the fewest finalizers that any execution has added after it. */
  readonly #fewest = new Map<string, number>()
  #last = ""
  #lastStep = ""
  #mayBeNew = false
  #execution = 0

  constructor(scope: Scope.Scope) {
    this.#scope = scope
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
    const kept = [...this.#own, ...this.#recalled]
    const keptAfter = new Map(kept.map((group) => [group.after, group]))
    const execution = this.#execution
    for (const { after, finalizers } of kept)
      known.set(after, (known.get(after) ?? 0) + finalizers.length)
    return this.#takeGroups().flatMap((group) => {
      const { after, finalizers, mayBeNew } = group
      const count = known.get(after) ?? 0
      known.set(after, Math.max(0, count - finalizers.length))
      if (finalizers.length === count) keptAfter.get(after)?.executions.add(execution)
      // A compensation of several steps together follows the last of them, which may be a known one.
      if (!mayBeNew || finalizers.length <= count) return finalizers
      this.#recalled.push({ ...group, finalizers: finalizers.slice(count), offset: count })
      return finalizers.slice(0, count)
    })
  }

  /** In the order of their steps. They run in the opposite one. */
  inOrder(journal: ReadonlyMap<string, Found<Step>>): ReadonlyArray<Compensation> {
    const revOf = (id: string) => journal.get(id)?.rev ?? 0
    const placeOf = ({ after, afterStep }: Group) => Math.max(revOf(after), revOf(afterStep))
    const groups = [...this.#own, ...this.#recalled]
    if (this.#recalled.length > 0) groups.sort((one, other) => placeOf(one) - placeOf(other))
    return groups.flatMap(({ after, executions, finalizers, offset = 0 }) =>
      finalizers.map((finalizer, at) => ({
        after,
        executions,
        finalizer,
        hasMoved: offset + at >= this.#fewest.get(after)!
      }))
    )
  }

  #takeGroup(): void {
    const finalizers = takeFinalizers(this.#scope)
    const fewest = Math.min(finalizers?.length ?? 0, this.#fewest.get(this.#last) ?? Infinity)
    this.#fewest.set(this.#last, fewest)
    if (finalizers === undefined) return
    this.#groups.push({
      after: this.#last,
      afterStep: this.#lastStep,
      finalizers,
      mayBeNew: this.#mayBeNew,
      executions: new Set([this.#execution])
    })
  }

  #takeGroups(): ReadonlyArray<Group> {
    this.#takeGroup()
    this.#last = this.#lastStep = ""
    this.#mayBeNew = false
    this.#execution++
    return this.#groups.splice(0)
  }
}
