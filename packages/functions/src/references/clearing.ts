/** Takes ids out of the field of a reference. */
import type { Operators } from "@distri/store/command/Command"
import { update } from "@distri/store/update/Update"
import type { Document } from "@distri/store/value/Value"

export { idsAt } from "@distri/database/collection/checkedReferences"

export interface Field {
  readonly path: string
  readonly clearsBy?: "null" | "unset" | "pull" | undefined
}

export const clearing = ({ clearsBy, path }: Field, ids: ReadonlyArray<string>): Operators => {
  if (clearsBy === "pull") return { pull: { [path]: { $in: ids } } }
  return clearsBy === "null" ? { set: { [path]: null } } : { unset: [path] }
}

export const cleared = (field: Field, document: Document, ids: ReadonlyArray<string>): Document => {
  const place = { _tag: "UpdateDocument", collection: "", id: document._id } as const
  const result = update(document, { ...place, ...clearing(field, ids) })
  return result._tag === "Updated" ? result.document : document
}
