/** Records the states that the nodes of one cloud have published. A restore is compared with these. */
import { digest } from "@distri/store/state/Digest"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"

export interface Mark {
  readonly index: number
  readonly time: number
  readonly digest: string
  /** The version of the last change of the application's collection. */
  readonly written: number
  /** The simulated time at which a node first had it. */
  readonly atMs: number
}

export const writtenOf = ({ collections }: State): number =>
  Tree.get(collections, "notes")?.version ?? 0

export class Timeline {
  readonly marks = new Map<number, Mark>()
  /** The cloud's name in the storage. Undefined until it has a backup there. */
  cloud: string | undefined

  record(state: State, atMs: number): void {
    const { index, time } = state
    if (time > 0 && !this.marks.has(index))
      this.marks.set(index, { index, time, digest: digest(state), written: writtenOf(state), atMs })
  }

  /** The oldest first. */
  until(atMs: number): ReadonlyArray<Mark> {
    return [...this.marks.values()]
      .filter((mark) => mark.atMs <= atMs)
      .toSorted((a, b) => a.index - b.index)
  }
}
