/**
 * Reads which triggers are in force, so that no node skips one that its program lacks (TG9). The collection of these
 * records is a stored format. Each has the collection's name as `_id`, and the list `triggers`.
 */
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Declaration } from "../pure/TriggersInForce.ts"
import { triggersCollection } from "../replica/systemCollections.ts"

/** Every node has these records in memory, also with an engine. */
export const recordsIn = ({ collections }: State) =>
  Tree.get(collections, triggersCollection)?.documents

/**
 * Returns a test for whether there are records, which costs the writes of a cloud without any no lookup. It looks when
 * the number of collections changes, and every few minutes in case a drop has offset their creation.
 */
export const makeHasRecords = () => {
  let [has, size, time] = [false, -1, 0]
  return (state: State): boolean => {
    if (has || (state.collections.size === size && state.time - time < 300_000)) return has
    ;[size, time] = [state.collections.size, state.time]
    return (has = recordsIn(state) !== undefined)
  }
}

export const withRecord = (state: State): Array<string> => {
  const records = recordsIn(state)
  return records ? Array.from(Tree.entries(records), ([collection]) => collection) : []
}

export const inForce = (state: State, collection: string) => {
  const records = recordsIn(state)
  const record = records && Tree.get(records, collection)?.document
  return record?.["triggers"] as ReadonlyArray<Declaration> | undefined
}

export const quote = (triggers: ReadonlyArray<{ readonly name: string }>): string =>
  triggers.map(({ name }) => `"${name}"`).join(", ")
