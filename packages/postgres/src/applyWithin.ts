/** Applies the first commands of a group: as many as one commit can hold in memory, and write in a short time. */
import {
  type AppliedBatch,
  applyInSteps,
  type Effects,
  type Entry
} from "@distri/store/apply/apply"
import * as Builds from "@distri/store/state/Builds"
import * as Footprint from "@distri/store/state/Footprint"
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import { bytesOf } from "./commit.ts"

/** The memory of an index entry, with its row in the commit. */
const entryBytes = 400

/** Ends with the entry that passes `maxBytes`. A short command may change, index or return much. */
export const applyWithin = Work.fn(function* (
  before: State,
  entries: ReadonlyArray<Entry>,
  maxBytes: number
): Work.Steps<AppliedBatch> {
  const applied: Array<Effects> = []
  let [state, bytes] = [before, 0]
  for (const entry of entries) {
    if (bytes > maxBytes) break
    const next = yield* Work.wait(applyInSteps(state, [entry]))
    const { changes, result } = next.applied[0]!
    bytes += bytesOf(changes) + (result === undefined ? 0 : Footprint.ofReturned(result))
    for (const name of new Set(changes.map(({ collection }) => collection)))
      bytes += entryBytes * (writtenEntries(next.state, name) - writtenEntries(state, name))
    applied.push(...next.applied)
    state = next.state
  }
  return { state, applied }
})

/** The entries that were added to the indexes of a collection and of its build, or hidden there. */
const writtenEntries = (state: State, name: string): number => {
  const build = Builds.get(state, name)
  const partial = build?._tag === "Running" ? build.partial : undefined
  return entriesOf(Tree.get(state.collections, name)) + entriesOf(partial)
}

const entriesOf = (collection: Collection | undefined) =>
  collection?.indexes.reduce(
    (sum, { base, entries, postings }) =>
      sum + entries.size + (postings?.size ?? 0) + (base?.hidden.size ?? 0),
    0
  ) ?? 0
