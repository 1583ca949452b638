/**
 * Stores the names of each collection's triggers, so that a node whose program lacks one knows of it (TG9). The
 * collection of these records is a stored format. Each has the collection's name as `_id`, and the list `names`.
 */
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { triggersCollection } from "./systemCollections.ts"

/** Every node has these records in memory, also with an engine. */
export const recordsIn = ({ collections }: State) =>
  Tree.get(collections, triggersCollection)?.documents

export const recordedFor = (
  state: State,
  collection: string
): ReadonlyArray<string> | undefined => {
  const records = recordsIn(state)
  return records && (Tree.get(records, collection)?.document["names"] as Array<string> | undefined)
}

export const quote = (names: ReadonlyArray<string>): string =>
  names.map((name) => `"${name}"`).join(", ")
