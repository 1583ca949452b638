/**
 * The size of the database, as a node's limit `maxBytes` counts it (TX12).
 *
 * `State.bytes` counts a whole key for each entry of an index on `$words`. It cannot change, because replicas of
 * different releases compare it and enforce a collection's `bytesMax` by it. But in memory such an entry is a few
 * bytes of `Postings`. Only a node's own decisions may use the size here.
 */
import * as Tree from "../tree/Tree.ts"
import type { Index, State } from "./State.ts"

/** @category configuration */
export const bytesPerPosting = 8

/** At most `state.bytes`. Visits every collection. @category getters */
export const of = ({ bytes, collections }: State): number => {
  let size = bytes
  for (const scan = Tree.scan(collections); scan.next();)
    for (const index of scan.value.indexes) size += ofIndex(index) - index.bytes
  return size
}

/** The size of the index entries that the running builds have made so far. @category getters */
export const ofBuilds = ({ builds }: State): number =>
  builds
    .flatMap((build) => (build._tag === "Running" ? build.partial.indexes : []))
    .reduce((sum, index) => sum + ofIndex(index), 0)

/** @category getters */
export const ofIndex = ({ bytes, postings }: Index): number =>
  postings === undefined ? bytes : Math.min(bytes, bytesPerPosting * postings.size)
