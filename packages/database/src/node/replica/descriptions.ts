/** Describes the collections of a state, and their builds. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { CollectionNotFound, OperationRefusal } from "@distri/store/command/Refusal"
import * as Base from "@distri/store/state/Base"
import * as Builds from "@distri/store/state/Builds"
import type { Build, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { BuildStatus } from "../../protocol/Documents.ts"
import { isListed } from "./systemCollections.ts"

export const describeCollection = (collection: string) => (state: State) => {
  const found = Tree.get(state.collections, collection)
  if (found === undefined) return Effect.fail(new CollectionNotFound({ collection }))
  const { indexes, options } = Builds.definitionOf(found)
  return Effect.succeed({ ...options, indexes })
}

export const collectionInfos = ({ collections }: State) =>
  Array.from(Tree.entries(collections), ([name, collection]) => ({
    name,
    documents: Base.size(collection),
    bytes: collection.bytes,
    version: collection.version
  })).filter(({ name }) => isListed(name))

export const buildStatuses = (state: State): ReadonlyArray<BuildStatus> =>
  state.builds.map((build) => statusOf(state, build))

const toRefusal = Schema.decodeSync(OperationRefusal)

const statusOf = ({ collections }: State, build: Build): BuildStatus => {
  const { target } = build
  const collection = Tree.get(collections, build.collection)!
  return {
    collection: collection.name,
    indexes: Builds.newIndexes(collection, target.indexes).map(({ name }) => name),
    ...(Builds.changesExpiry(collection, target) && { expires: target.options.expires ?? null }),
    total: Base.size(collection),
    ...(build._tag === "Running"
      ? { done: Base.size(build.partial) }
      : { done: 0, failure: toRefusal(build.reason) })
  }
}
