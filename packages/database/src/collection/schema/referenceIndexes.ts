/** Gives each reference of a collection an index (RF1). */
import type { Any, Reference } from "./Definition.ts"

/** The node checks them, since only it knows all collections. */
export const withReferences = (
  references: Readonly<Record<string, Reference>>,
  indexes: Any["indexes"]
) => {
  const unindexed = Object.keys(references).filter(
    (path) => path !== "_id" && !indexes.some(({ keys }) => servesReference(keys, path))
  )
  return {
    declaredReferences: Object.entries(references).map(([path, each]) => ({ ...each, path })),
    indexes: [
      ...indexes,
      ...unindexed.map((path) => ({ name: `by-${path.replaceAll(/\W/g, "-")}`, keys: [path] }))
    ]
  }
}

/** Whether an index with these keys finds the documents that have an id at `path`. */
export const servesReference = (keys: ReadonlyArray<string>, path: string): boolean =>
  [path, `${path}.$sparse`].includes(keys[0]!) && !/\$words|\$suffixes/.test(keys.join())
