/** The services with which a restore holds back triggers (BK32), and brings back schedules (BK35). */
import * as Schema from "effect/Schema"
import { FieldsSchema } from "@distri/store/command/Command"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import { ReadError, WriteError } from "../database/protocol/DatabaseError.ts"
import { Description } from "../database/protocol/Documents.ts"
import * as Service from "../rpc/Service.ts"
import { requireCloudKey } from "./AccessServices.ts"
import { EditDocuments, EditRefused } from "./BulkEditServices.ts"

/** A document. Without an `id`, it stands for all that triggers add to the collection. */
const Place = Schema.Struct({ collection: Schema.String, id: Schema.optionalKey(Schema.String) })
export type Place = typeof Place.Type

/** A document that triggers have written, with the top-level fields that differ in the end. */
const TriggerWrite = Schema.Struct({
  ...Place.fields,
  fields: Schema.Array(Schema.String),
  /** The top-level fields that the writes name, also without an effect. An add names `_id`. */
  named: Schema.Array(Schema.String),
  isDeleted: Schema.Boolean
})
export type TriggerWrite = typeof TriggerWrite.Type

export const changedFields = (before: Fields, after: Fields) =>
  Object.keys({ ...before, ...after }).filter((name) => !equals(before[name], after[name]))

/**
 * A `probe` is a dry run that leaves no draft, and lists the writes of triggers even if it is refused. A `replay` takes a
 * `Replay` as its edit, and only lists those writes.
 */
export const Mode = Schema.Literals(["real", "dry", "probe", "replay"])
export type Mode = typeof Mode.Type

/** Changes that only the triggers get. `after` is the stored document by default. */
export const Replay = Schema.TaggedStruct("Replay", {
  collection: Schema.String,
  changes: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      before: Schema.optionalKey(FieldsSchema),
      after: Schema.optionalKey(FieldsSchema)
    })
  )
})
export type Replay = typeof Replay.Type

/** Like `EditDocuments`, but skips the writes of triggers to `spared`. */
export class RestoreDocuments extends Service.make("distri/RestoreDocuments", {
  callers: requireCloudKey,
  repeat: "keyed",
  payload: Schema.Struct({
    edit: Schema.Uint8Array,
    follows: Schema.optionalKey(Schema.String),
    mode: Mode,
    spared: Schema.Array(Place)
  }),
  success: Schema.Struct({
    outcome: Schema.Result(EditDocuments.successSchema, EditRefused),
    written: Schema.Array(TriggerWrite)
  })
}) {}

/**
 * Stores schedules of a backup, which are encoded by `Packed`. Only a runner can compute the next time of one, so they
 * are stored paused. The caller then resumes those in `paused`.
 */
export class RestoreSchedules extends Service.make("distri/RestoreSchedules", {
  callers: requireCloudKey,
  payload: Schema.Struct({
    schedules: Schema.Uint8Array,
    /** That of their collection. */
    definition: Description,
    replaces: Schema.Boolean,
    isDryRun: Schema.Boolean
  }),
  success: Schema.Struct({
    changed: Schema.Natural,
    paused: Schema.Array(Schema.Struct({ queue: Schema.String, id: Schema.String }))
  }),
  error: Schema.Union([ReadError, WriteError])
}) {}

/** Whether one of `ids`, or else any document of the collection, owns a schedule. */
export class OwnsSchedules extends Service.make("distri/OwnsSchedules", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({
    collection: Schema.String,
    ids: Schema.optionalKey(Schema.Array(Schema.String))
  }),
  success: Schema.Boolean,
  error: ReadError
}) {}

export const restoreServices = [RestoreDocuments, RestoreSchedules, OwnsSchedules] as const
