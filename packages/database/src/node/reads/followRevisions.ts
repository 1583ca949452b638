/** Implements `Database.follow`. */
import type { Collection } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Replica } from "../replica/replica.ts"

/** `resident`: the only collections that are in memory, if an engine keeps the documents. */
export const followRevisions =
  (replica: Replica, resident: ReadonlyArray<string> | undefined) =>
  (name: string, listener: (revisions: ReadonlyMap<string, LogIndex>) => void): void => {
    if (resident?.includes(name) === false)
      throw new Error(`Database.follow needs "${name}" in memory; name it in the engine's resident`)
    let last: Collection | undefined
    replica.subscribe(({ collections }) => {
      const found = Tree.get(collections, name)
      if (found === last) return
      last = found
      const documents = found === undefined ? [] : Tree.entries(found.documents)
      listener(new Map(Array.from(documents, ([id, { rev }]) => [id, rev])))
    })
  }
