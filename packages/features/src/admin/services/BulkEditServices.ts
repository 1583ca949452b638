/**
 * The services with which a tool selects and changes many documents as `db` does, one batch for each call (DA44).
 * Callers need the cloud key. Bytes are encoded by `Packed` of the store. A node without the schema redirects the call.
 */
import * as Schema from "effect/Schema"
import { DeleteDocuments, FieldsSchema, UpdateDocuments } from "@distri/store/command/Command"
import { pageMax } from "@distri/store/command/Limits"
import { WriteError } from "@distri/database/protocol/DatabaseError"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { DocumentMisfit, Edit } from "./EditServices.ts"
import { StoredTypes } from "./StoredTypes.ts"

/** The batch has changed nothing. `position` is that of an operation of a load, and `id` that of a match. */
export class EditRefused extends Schema.TaggedError<EditRefused>()("EditRefused", {
  reason: Schema.Union([DocumentMisfit, ...WriteError.members]),
  position: Schema.optionalKey(Schema.Natural),
  id: Schema.optionalKey(Schema.String)
}) {
  override get message() {
    return this.reason.message
  }
}

/** One page of matches in their current form, in the order of `_id`. Each has only `_id` and the top-level `fields`. */
export class FindMatches extends Service.make("distri/FindMatches", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({
    collection: Schema.String,
    filter: Schema.Uint8Array,
    fields: Schema.Array(Schema.String),
    limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: pageMax })),
    cursor: Schema.optionalKey(Schema.String)
  }),
  success: Schema.Struct({ documents: Schema.Uint8Array, next: Schema.optionalKey(Schema.String) }),
  error: EditRefused
}) {}

/** A batch of `bulkLoad`. */
export const Load = Schema.TaggedStruct("Load", {
  collection: Schema.String,
  operations: Schema.Array(Edit),
  origin: Schema.Literals(["import", "backup"]),
  onConflict: Schema.Literals(["fail", "keep", "replace"]),
  /** Whether `unset` gives a required field its constructor default. */
  resets: Schema.optionalKey(Schema.Boolean),
  /** What `DescribeDocuments` returned as `earlier` when the operations were made. A node with other upgrades refuses. */
  earlier: Schema.optionalKey(StoredTypes.fields.earlier),
  /** The collections that are still being loaded. A reference to them may come before its target. */
  awaited: Schema.Array(Schema.String)
})
export type Load = typeof Load.Type

/** A restore deletes before it loads, so it may leave an organisation without an owner for that time. */
const Deletion = Schema.Struct({
  ...DeleteDocuments.fields,
  isOfRestore: Schema.optionalKey(Schema.Literal(true)),
  /** Refuses to leave a cascade to the leader, which would spare nothing from its triggers. */
  isAtomic: Schema.optionalKey(Schema.Boolean)
})

export const BulkEdit = Schema.Union([UpdateDocuments, Deletion, Load])
export type BulkEdit = typeof BulkEdit.Type
export type EditByFilter = Exclude<BulkEdit, Load>

/** A target that the operation at `position` refers to, and that an `awaited` collection lacks. */
const Absent = Schema.Struct({
  collection: Schema.String,
  id: Schema.String,
  position: Schema.Natural
})
export type Absent = typeof Absent.Type

/** The replacement at `position` needs a key of the unique `index` that the document `id` has. */
const Clash = Schema.Struct({ index: Schema.String, id: Schema.String, position: Schema.Natural })
export type Clash = typeof Clash.Type

/** Runs a `BulkEdit` as one mutation. A dry run discards the writes, and is the only one that lists `absent` and `clashes`. */
export class EditDocuments extends Service.make("distri/EditDocuments", {
  callers: requireCloudKey,
  repeat: "keyed",
  payload: Schema.Struct({
    edit: Schema.Uint8Array,
    isDryRun: Schema.Boolean,
    /** The id of the `draft` that this dry run continues. */
    follows: Schema.optionalKey(Schema.String)
  }),
  success: Schema.Struct({
    matched: Schema.Natural,
    modified: Schema.Natural,
    absent: Schema.Array(Absent),
    clashes: Schema.Array(Clash),
    /** The collections that the handlers of triggers have written in a dry run. Only the CLI of 0.6.0 reads it. */
    triggered: Schema.optionalKey(Schema.Array(Schema.String)),
    /** The dry run has lacked some `writes` that precede it in the real run, or for that reason left out the `triggers`. */
    lacks: Schema.optionalKey(Schema.Literals(["writes", "triggers"])),
    /** Where the writes of a dry run are kept for its next batch, if triggers may depend on them. */
    draft: Schema.optionalKey(Schema.Struct({ node: Schema.String, id: Schema.String }))
  }),
  error: EditRefused
}) {}

const Paths = Schema.Array(Schema.Array(Schema.String).check(Schema.isMinLength(1)))

/** A row of an import that updates the document `stored`. */
export const Row = Schema.Struct({
  /** The fields that it writes. It clears those that `values` lacks. */
  paths: Paths,
  values: FieldsSchema,
  /** The top-level fields that the file has for it, even if they are ignored. */
  names: Schema.Array(Schema.String),
  stored: FieldsSchema
})
export type Row = typeof Row.Type

/** What a row shows about the schema that it was written in. */
export const RowForm = Schema.Struct({
  /**
   * - `earlier`: only an earlier schema explains the row.
   * - `likelyEarlier`: the upgrade turns one of its values into the document's value, perhaps by coincidence.
   * - `current`: it has a value or a field that the upgrade has produced.
   * - `mixed`: it has signs of both.
   * - `unknown`: it has no sign.
   */
  form: Schema.Literals(["earlier", "likelyEarlier", "current", "mixed", "unknown"]),
  /** The paths whose meaning depends on the form. */
  converted: Paths,
  /** Whether, in the earlier form, those paths would change the document. */
  isEdited: Schema.Boolean,
  /** Whether the row names all fields that a document of the earlier schema needs. */
  isWhole: Schema.Boolean,
  /** Whether the document is still stored in the earlier form. */
  isOutdated: Schema.Boolean,
  /** For an edited row of an outdated document: the result of editing the document, and then upgrading it. */
  upgraded: Schema.optionalKey(FieldsSchema)
})
export type RowForm = typeof RowForm.Type

export const Classification = Schema.Struct({
  /** Absent if the row means the same in every schema. */
  found: Schema.optionalKey(RowForm),
  /** The stored values that the row would replace with a default that is random or reads the clock. */
  regenerated: Paths
})
export type Classification = typeof Classification.Type

/** Takes a list of `Row`. Returns a `Classification` for each. */
export class ClassifyRows extends Service.make("distri/ClassifyRows", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({ collection: Schema.String, rows: Schema.Uint8Array }),
  success: Schema.Uint8Array,
  error: EditRefused
}) {}

/** Every node offers these. */
export const bulkEditServices = [FindMatches, EditDocuments] as const
