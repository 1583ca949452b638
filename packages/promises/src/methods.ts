/** The methods of the database, each with the position of its options. A missing one does not compile. */
import type { FullClient } from "@distri/core/client/protocol/ClientMembers"
import type { DocumentSchema } from "@distri/database/collection/schema/Definition"
import type { CollectionClient } from "@distri/database/collection/CollectionClient"

export const collectionMethods = {
  create: 0,
  alter: 0,
  migrate: 0,
  drop: 0,
  add: 1,
  addAll: 1,
  get: 1,
  read: 1,
  stream: 1,
  count: 1,
  explain: 1,
  aggregate: 1,
  distinct: 2,
  watch: 0,
  live: 1,
  update: 2,
  updateOne: 2,
  updateAll: 2,
  findOneAndUpdate: 2,
  replace: 1,
  delete: 1,
  deleteOne: 1,
  deleteAll: 1,
  findOneAndDelete: 1
} as const satisfies Record<Exclude<keyof CollectionClient<DocumentSchema>, "operations">, number>
export type CollectionMethods = typeof collectionMethods

export const documentsMethods = {
  execute: 1,
  get: 2,
  read: 1,
  count: 2,
  explain: 1,
  aggregate: 1,
  distinct: 3,
  describe: 1,
  builds: 0,
  watch: 0,
  live: 1
} as const satisfies Record<keyof FullClient["documents"], number>
export type DocumentsMethods = typeof documentsMethods
