/**
 * The documents of one collection that a draft has written, and that no census has seen. They may be outdated, as after
 * the `unset` of a field with a default. They are examined only if a read depends on that.
 */
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Differences from "@distri/database/collection/upgrades/differences"

export class Uncounted {
  readonly #pending = new Set<Stored>()
  readonly #seen = new Map<string, Differences.Difference>()

  add(changes: ReadonlyArray<Change | Dropped>): void {
    for (const change of changes)
      if (change.kind !== "dropped" && change.after !== undefined) this.#pending.add(change.after)
  }

  /** Adds their differences to those of the census. */
  extend(
    counted: Differences.Differences,
    upgrade: (stored: Stored) => Effect.Effect<Stored>
  ): Effect.Effect<Differences.Differences> {
    return Effect.gen({ self: this }, function* () {
      for (const stored of this.#pending) {
        Differences.note(this.#seen, stored.document, (yield* upgrade(stored)).document)
        this.#pending.delete(stored)
      }
      return (field: string): Differences.Difference | undefined => {
        const own = this.#seen.get(field)
        const others = counted(field)
        if (own === undefined || own === others) return others
        return others === undefined ? own : Differences.varies
      }
    })
  }
}
