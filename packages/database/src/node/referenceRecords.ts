/**
 * Reads which references the running releases declare, so that a node that lacks one reuses no id along it (RF9). They
 * are a part of the parent's record in `features/declarations/records.ts`.
 */
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { References } from "./references/references.ts"
import { declarationsCollection } from "./replica/systemCollections.ts"

/** A reference by which a delete cascades or clears. This is a stored format. */
export type Link = { readonly from: { readonly collection: string }; readonly path: string }

/** What a release records for `collection`. Every node may lack the references of the accounts (RF1). */
export const declaredLinks = (references: References, collection: string): Array<Link> =>
  references
    .to(collection)
    .filter(({ isChecked, key, onDelete }) => isChecked && key === "_id" && onDelete !== "refuse")
    .map(({ from, path }) => ({ from: { collection: from.collection }, path }))

const none: ReadonlyArray<Link> = []

/** The references to `collection` that only other releases declare. Every node has the records in memory. */
export const foreignLinks = (
  { collections }: State,
  references: References,
  collection: string
): ReadonlyArray<Link> => {
  const records = Tree.get(collections, declarationsCollection)
  const record = records && Tree.get(records.documents, collection)
  const releases = record?.document["releases"] as Array<{ links?: Array<Link> }> | undefined
  if (!releases?.some(({ links }) => links)) return none
  const isOwn = ({ from, path }: Link) =>
    references
      .to(collection)
      .some((it) => it.from.collection === from.collection && it.path === path)
  return releases
    .flatMap(({ links = [] }) => links)
    .filter((link) => !isOwn(link) && Tree.get(collections, link.from.collection))
}
