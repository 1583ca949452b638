/**
 * Remembers which groups of a bounded collection may have too many documents (KP3).
 *
 * Writes name their groups. What no write has named, as after a start, is found by a *survey*: one pass over all
 * groups. A survey that has yet to begin covers every write, so a node that never leads remembers nothing.
 */
import * as KeyText from "@distri/store/state/KeyText"
import type { Value } from "@distri/store/value/Value"

export interface Group {
  /** The value of `per`, or null without that option. */
  readonly key: Value
  /** About how many of its documents are beyond the bound. */
  readonly excess: number
}

/** Beyond this many, a survey takes the place of the list. */
export const groupsMax = 100_000

export class Backlog {
  readonly #groups = new Map<string, Group>()
  #needsSurvey = true
  /** Present during a survey. `after` is the last key that it has passed. */
  #survey: { readonly after?: Value } | undefined

  get size(): number {
    return this.#groups.size
  }

  get isSurveying(): boolean {
    return this.#needsSurvey || this.#survey !== undefined
  }

  /** Returns false if it leaves the group to a survey that has yet to begin. */
  add(key: Value, excess: number): boolean {
    if (this.#needsSurvey && this.#survey === undefined) return false
    const name = KeyText.of(key)
    const known = this.#groups.get(name)
    if (known === undefined && this.#groups.size >= groupsMax) this.#needsSurvey = true
    else this.#groups.set(name, { key, excess: excess + (known?.excess ?? 0) })
    return true
  }

  /** Removes the groups that have waited longest, up to `room` documents, but at least one. */
  take(room: number): Array<Group> {
    const taken: Array<Group> = []
    for (const [name, group] of this.#groups) {
      if (room <= 0) break
      taken.push({ key: group.key, excess: Math.min(group.excess, room) })
      room -= group.excess + 1
      this.#groups.delete(name)
    }
    return taken
  }

  /** Any group may have changed. A running survey ends first, so that the last groups get their turn. */
  invalidate(): void {
    this.#needsSurvey = true
  }

  /** Where the survey goes on. Call it before reading the state, since it may begin the survey. */
  surveyed(): Value | undefined {
    if (this.#survey === undefined) [this.#survey, this.#needsSurvey] = [{}, false]
    return this.#survey.after
  }

  /** Without `after`, the survey has ended. */
  advance(after: Value | undefined): void {
    this.#survey = after === undefined ? undefined : { after }
  }
}
