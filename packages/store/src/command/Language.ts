/**
 * Says which version of the command language an operation needs.
 *
 * A node stops at a command that it does not understand (ST13). So each command carries the lowest version
 * that can express it, and a version may be used only after `SetLanguage` has enabled it.
 */
import { searchesText } from "../filter/Filter.ts"
import * as TextIndex from "../text/TextIndex.ts"
import type { IndexSchema, Operation } from "./Command.ts"

/** The highest version that this release supports. @category configuration */
export const latest = 2

/** The operations of version 1, with their fields. This describes stored commands: never change it. */
const version1: Partial<Record<Operation["_tag"], ReadonlyArray<string>>> = {
  CreateCollection: ["collection", "indexes", "expires", "documentsMax", "bytesMax"],
  DeleteCollection: ["collection"],
  CreateIndex: ["collection", "index"],
  DeleteIndex: ["collection", "index"],
  AddDocument: ["collection", "document", "newId"],
  UpdateDocument: ["collection", "id", "replace", "set", "unset", "inc", "upsert", "ifRev"],
  DeleteDocument: ["collection", "id", "ifRev"],
  DeleteDocuments: ["collection", "filter", "limit"],
  Batch: ["operations"],
  OpenSession: ["session", "owner"],
  ExpireSessions: ["sessionsBefore", "keysBefore"],
  ExpireDocuments: [],
  SetLanguage: ["language"]
}

/** The lowest version that can express the operation. @category getters */
export const of = (operation: Operation): number => (newFeatureOf(operation) === undefined ? 1 : 2)

/** Names a feature of the operation that version 1 lacks, such as `push`. @category getters */
export const newFeatureOf = (operation: Operation): string | undefined =>
  newFieldOf(operation) ?? (usesTextSearch(operation) ? "text search" : undefined)

/** Text search adds no field, so version 1 decodes the operation, but refuses it as invalid (QA9). */
const usesTextSearch = (operation: Operation): boolean => {
  switch (operation._tag) {
    case "DeleteDocuments":
      return searchesText(operation.filter)
    case "CreateIndex":
      return isTextIndex(operation.index)
    case "CreateCollection":
      return operation.indexes?.some(isTextIndex) === true
    case "Batch":
      return operation.operations.some(usesTextSearch)
    default:
      return false
  }
}

const isTextIndex = ({ keys }: typeof IndexSchema.Type) =>
  keys.some((path) => TextIndex.kindOf(path) !== undefined)

/** Names the tag or field of the operation that version 1 cannot decode, if any. @category getters */
export const newFieldOf = (operation: Operation): string | undefined => {
  const fields = version1[operation._tag]
  if (fields === undefined) return operation._tag
  // The cast of `name` only lets the compiler index the union.
  for (const name in operation)
    if (name !== "_tag" && !fields.includes(name) && operation[name as "_tag"] !== undefined)
      return name
  if (operation._tag !== "Batch") return undefined
  return operation.operations.map(newFieldOf).find((field) => field !== undefined)
}

/**
 * Removes `constraints` and `previewed`, by which a typed collection enforces its schema. A typed write that
 * needs version 2 only for them is sent without them while older nodes run.
 *
 * @category combinators
 */
export const withoutSchemaChecks = <O extends Operation>(operation: O): O => {
  const { constraints: _, previewed: __, ...rest } = operation as Record<string, unknown>
  if (operation._tag === "Batch") rest["operations"] = operation.operations.map(withoutSchemaChecks)
  return rest as O
}
