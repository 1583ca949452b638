/** Finds a stored index that keeps documents from having the current schema. */
import type { State } from "@distri/store/state/State"
import { isSparse } from "@distri/store/state/IndexKeys"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "../../../database/collection/Collection.ts"
import { fieldOf } from "../../../database/collection/internal/upgrades/differences.ts"
import { chainOf } from "../../../database/collection/internal/upgrades/Step.ts"

/** A unique index on a tenant and a field that an upgrade removes admits one such document for each tenant. */
export const findObstacle = ({ collections }: State, definition: Any): string | undefined => {
  const { collection } = definition
  const retired = chainOf(definition).retiredFields(definition)
  const isRetired = (path: string) => retired.includes(fieldOf(path))
  const index = Tree.get(collections, collection)?.indexes.find(
    ({ keys, unique }) =>
      unique &&
      keys.some(isRetired) &&
      !keys.every(isRetired) &&
      !keys.some((path) => isRetired(path) && isSparse(path))
  )
  return (
    index &&
    `the unique index "${index.name}" of "${collection}" is on "${index.keys.find(isRetired)}", which an upgrade removes, so it refuses documents of the new schema as duplicates; run "distri db index ${collection} --drop ${index.name}"`
  )
}
