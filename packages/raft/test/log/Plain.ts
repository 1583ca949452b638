import type { Entry } from "../../src/Entry.ts"
import type { SnapshotMeta } from "../../src/SnapshotMeta.ts"

/** The model of a log: a list from index 1 on, which keeps even the entries that a snapshot covers. */
export type Plain = ReadonlyArray<Entry>

/** What the disk holds when a batch is durable. */
export interface Image {
  readonly held: Plain
  readonly commit: number
  readonly received: SnapshotMeta | undefined
}

/** The length of the common prefix. Equal index and term imply equal logs up to that entry (RA3). */
export const common = (left: Plain, right: Plain): number => {
  let at = 0
  while (at < left.length && left[at]!.term === right[at]?.term) at++
  return at
}
