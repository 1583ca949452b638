/**
 * What the database knows of files (FI1). Both collections are a stored format.
 *
 * A file has a *record* from before its first byte until after its last. Each document that refers to it has a *hold*,
 * which is written with the document or before it. Nothing removes a hold but the sweeper, so no way of deleting a
 * document needs to know of files. An id inside a text or a key gets its hold later: `functions/files/mentions.ts`.
 *
 * ```
 *   uploading --> stored --free for a day--> condemned --> the bytes are deleted, then the record
 * ```
 */
import * as Context from "effect/Context"
import * as Schema from "effect/Schema"
import type { Operation, UpdateDocument } from "@distri/store/command/Command"
import { storingOperators } from "@distri/store/update/operatorTraits"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import * as Collection from "../../collection/Collection.ts"
import { pickDefined } from "../../protocol/pickDefined.ts"
import { idLength, idPattern, type StoredFile } from "../../protocol/StoredFile.ts"
import { isSystemCollection, systemPrefix } from "../replica/systemCollections.ts"

/** How long a file stays without a hold. The other times of files are shares of it. Only tests change it. */
export const KeepFreeMs = Context.Reference("@distri/core/KeepFreeMs", {
  defaultValue: () => 24 * 60 * 60_000
})

export class FileRecords extends Collection.make(`${systemPrefix}files-v1`, {
  document: Schema.Struct({
    _id: Schema.String,
    state: Schema.Literals(["uploading", "stored", "condemned"]),
    type: Schema.String,
    size: Schema.optionalKey(Schema.Natural),
    /** The id of the user who has uploaded it, or else first sent it to a mutation. Empty for a guest. */
    owner: Schema.optionalKey(Schema.String),
    /** Set exactly if the file has no hold: since when, in log time. */
    freeAt: Schema.optionalKey(Schema.Date),
    /** Grows with each write of a hold, so that the record's revision guards its holds. */
    changes: Schema.optionalKey(Schema.Natural)
  }),
  indexes: [{ name: "free", keys: ["freeAt"] }]
}) {}

export class Holds extends Collection.make(`${systemPrefix}file-holds-v1`, {
  document: Schema.Struct({
    /** The id of the file, `/`, and a digest of the next two fields. */
    _id: Schema.String,
    collection: Schema.String,
    id: Schema.String,
    at: Schema.Date
  })
}) {}

export type FileRecord = Collection.Type<typeof FileRecords>
export type Hold = Collection.Type<typeof Holds>
export interface Reference extends Partial<Pick<StoredFile, "size" | "type">> {
  readonly fileId: string
  /** The id is in a list, or in a field of another name. If no file has it, it is only a text. */
  readonly isBare?: true
}

type Update = typeof UpdateDocument.Type

export const updateRecord = (id: string, changes: Partial<Update>): Update => ({
  _tag: "UpdateDocument",
  collection: FileRecords.collection,
  id,
  ...changes
})

export const freeNow = { currentDate: { freeAt: true } }

/** The writes by which a document holds a file. The first fails unless that is stored, and is as the reference says. */
export const hold = ({ fileId, ...facts }: Reference, collection: string, id: string) => [
  updateRecord(fileId, {
    if: { ...pickDefined(facts, ["size", "type"]), state: "stored" },
    unset: ["freeAt"],
    inc: { changes: 1 }
  }),
  {
    _tag: "UpdateDocument",
    collection: Holds.collection,
    id: `${fileId}/${keyDigest(collection, id)}`,
    upsert: true,
    set: { collection, id },
    currentDate: { at: true }
  } satisfies Update
]

export const unknownFile =
  "a file does not exist, or has another size or type; upload it again, and store the result unchanged within a day"

export const isFileId = (value: unknown): value is string =>
  typeof value === "string" && value.length === idLength && idPattern.test(value)

/** Also as an update spells them: `{ "photo.fileId": ... }`. `value` has been validated. */
export const referencesIn = (value: unknown, found: Array<Reference> = []): Array<Reference> => {
  if (isFileId(value)) found.push({ fileId: value, isBare: true })
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return found
  const fields = value as Record<string, unknown>
  if (Array.isArray(value)) for (const item of value) referencesIn(item, found)
  else
    for (const name in fields) {
      const fileId = fields[name]
      if (isFileId(fileId) && `.${name}`.endsWith(".fileId")) {
        const path = name.slice(0, -"fileId".length)
        const [size, type] = [fields[`${path}size`], fields[`${path}type`]]
        found.push(
          size === undefined ? { fileId } : (pickDefined({ fileId, size, type }) as Reference)
        )
      } else referencesIn(fileId, found)
    }
  return found
}

/** The ids of the whole files in `value`. A mere id proves no right: a handler may have made it of a caller's text. */
export const filesHeldIn = (value: unknown): Set<string> =>
  new Set(referencesIn(value).flatMap(({ fileId, size }) => (size === undefined ? [] : fileId)))

/** The references that an operation may put into a document of the application. */
export const writtenBy = (operation: Operation): ReadonlyArray<Reference> => {
  if (operation._tag === "Batch") return operation.operations.flatMap(writtenBy)
  if (!("collection" in operation) || isSystemCollection(operation.collection)) return []
  if (operation._tag === "AddDocument") return referencesIn(operation.document)
  if (operation._tag !== "UpdateDocument" && operation._tag !== "UpdateDocuments") return []
  const found = referencesIn(operation.replace)
  for (const name of storingOperators) referencesIn(operation[name], found)
  const seed = operation.upsert && ("filter" in operation ? operation.filter : operation.id)
  return referencesIn(seed, found)
}
