/** Finds a stored index or expiry that a migration would break, and that the nodes have not changed themselves. */
import type { State } from "@distri/store/state/State"
import type { Any } from "@distri/database/collection/schema/Definition"
import { fieldOf } from "@distri/database/collection/upgrades/differences"
import { chainOf } from "@distri/database/collection/schema/Step"
import {
  isRetired,
  movesExpiry,
  relaxed,
  storedIn
} from "@distri/database/node/upgrades/transitions"

export const findObstacle = (state: State, definition: Any): string | undefined => {
  const { collection } = definition
  const { expires, indexes = [] } = storedIn(state, definition) ?? {}
  const isReplaced = (path: string) =>
    (definition.expires ?? path) !== path &&
    (isRetired(definition, path) || chainOf(definition).mayChange(definition)(fieldOf(path)))
  if (expires !== undefined && isReplaced(expires) && !movesExpiry(definition, expires))
    return `"${collection}" expires by "${expires}", which an upgrade changes; run "distri db index ${collection} --expires ${definition.expires}"`
  const index = indexes.find((each) => relaxed(definition, each) !== each)
  return (
    index &&
    `the unique index "${index.name}" of "${collection}" is on a field that an upgrade removes, so it refuses documents of the new schema as duplicates; a starting node makes it sparse, or run "distri db index ${collection} --drop ${index.name}"`
  )
}
