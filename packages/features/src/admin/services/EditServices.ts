/**
 * The services with which a tool learns the program's schemas, and changes documents within them. Callers need the
 * cloud key. Documents and operations are encoded by `Packed` of the store, which keeps dates and bytes.
 */
import * as Schema from "effect/Schema"
import { AddDocument, DeleteDocument, UpdateDocument } from "@distri/store/command/Command"
import { Written } from "@distri/store/command/Result"
import * as Changes from "@distri/store/update/Changes"
import { WriteError } from "@distri/database/protocol/DatabaseError"
import { Description } from "@distri/database/protocol/Documents"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { DescribeDocuments } from "./StoredTypes.ts"

/**
 * What a form needs to know of a value. `kind` is `text`, `number`, `boolean`, `choice`, `date`, `isoDate` (a date
 * that travels as text), `file`, `object`, `none`, or `json` for all else.
 */
const valueFields = {
  kind: Schema.String,
  isNullable: Schema.Boolean,
  /** The values of a `choice`. */
  choices: Schema.Array(Schema.Union([Schema.String, Schema.Finite, Schema.Boolean]))
}

/** @category models */
export const FieldShape = Schema.Struct({
  ...valueFields,
  name: Schema.String,
  isOptional: Schema.Boolean
})
/** @category models */
export type FieldShape = typeof FieldShape.Type

/** Only an `object` has `fields`. @category models */
export const ValueShape = Schema.Struct({ ...valueFields, fields: Schema.Array(FieldShape) })
/** @category models */
export type ValueShape = typeof ValueShape.Type

/** @category models */
export const ProgramShapes = Schema.Struct({
  collections: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      document: ValueShape,
      /** Absent from a node of 0.6.0. */
      definition: Schema.optionalKey(Description)
    })
  ),
  /** Without those that take bytes or a stream. */
  services: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      payload: ValueShape,
      user: Schema.optionalKey(ValueShape)
    })
  )
})
/** @category models */
export type ProgramShapes = typeof ProgramShapes.Type

/** @category protocols */
export class DescribeProgram extends Service.make("distri/DescribeProgram", {
  callers: requireCloudKey,
  repeat: "read",
  success: ProgramShapes
}) {}

/** `path` is empty for the document as a whole. @category models */
export const FieldIssue = Schema.Struct({
  path: Schema.Array(Schema.Union([Schema.String, Schema.Natural])),
  message: Schema.String
})
/** @category models */
export type FieldIssue = typeof FieldIssue.Type

/** Words issues as `status: Expected "open"; address.city: Missing key`. @category getters */
export const formatIssues = (issues: ReadonlyArray<FieldIssue>): string =>
  issues
    .map(({ message, path }) => (path.length > 0 ? `${path.join(".")}: ${message}` : message))
    .join("; ")

/** @category errors */
export class DocumentMisfit extends Schema.TaggedError<DocumentMisfit>()("DocumentMisfit", {
  collection: Schema.String,
  issues: Schema.Array(FieldIssue)
}) {
  override get message() {
    return `the document would not fit the schema of "${this.collection}": ${formatIssues(this.issues)}`
  }
}

/**
 * Lists those of `documents` that the program could not read, by their position. With `before`, which has the same
 * documents as they are stored, it also lists those that have gained a field which the schema lacks.
 *
 * @category protocols
 */
export class CheckDocuments extends Service.make("distri/CheckDocuments", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({
    collection: Schema.String,
    documents: Schema.Uint8Array,
    before: Schema.optionalKey(Schema.Uint8Array)
  }),
  success: Schema.Array(
    Schema.Struct({ position: Schema.Natural, issues: Schema.Array(FieldIssue) })
  )
}) {}

/** A write of one document. @category models */
export const Edit = Schema.Union([AddDocument, UpdateDocument, DeleteDocument])
/** @category models */
export type Edit = typeof Edit.Type

/** Names the fields of an update, but no value. */
export const describeEdit = (edit: Edit, id: string): string => {
  const target = `${JSON.stringify(id)} of "${edit.collection}"`
  if (edit._tag === "AddDocument") return `adds ${target}`
  if (edit._tag === "DeleteDocument") return `deletes ${target}`
  if (edit.replace !== undefined) return `replaces ${target}`
  return `changes ${JSON.stringify(Changes.pathsOf(edit)).slice(1, -1).slice(0, 300)} in ${target}`
}

/**
 * Adds, updates or deletes one document as a mutation would: within its schema and its references, but without rules.
 * Returns null and does nothing if the node has no schema of the collection.
 *
 * @category protocols
 */
export class EditDocument extends Service.make("distri/EditDocument", {
  callers: requireCloudKey,
  payload: Schema.Struct({ operation: Schema.Uint8Array }),
  success: Schema.NullOr(Written),
  error: Schema.Union([DocumentMisfit, ...WriteError.members])
}) {}

/** Logs a write that a tool makes by itself. `action` completes "an operator ...". @category protocols */
export class NoteEdit extends Service.make("distri/NoteEdit", {
  callers: requireCloudKey,
  repeat: "pure",
  payload: Schema.Struct({ action: Schema.String.check(Schema.isMaxLength(2000)) })
}) {}

/** Every node offers these. */
export const editServices = [
  DescribeProgram,
  CheckDocuments,
  EditDocument,
  NoteEdit,
  DescribeDocuments
] as const
