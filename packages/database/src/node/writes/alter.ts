/** Replaces the stored definition of a collection. */
import type { Any } from "../../collection/schema/Definition.ts"
import * as IndexBuilds from "../../collection/IndexBuilds.ts"
import type { Description, Documents } from "../../protocol/Documents.ts"
import { pickDefined } from "../../protocol/pickDefined.ts"

/** The stored definition holds until `target` is built, and is then replaced at once. */
export const alter = (documents: Documents, { collection }: Any, target: Description) =>
  IndexBuilds.run(documents, {
    _tag: "AlterCollection",
    collection,
    indexes: target.indexes,
    ...pickDefined(target, ["expires", "documentsMax", "bytesMax"])
  })
