/** The services with which a restore holds back triggers (BK32), measures the room (BK36), and brings back schedules (BK35). */
import * as Schema from "effect/Schema"
import { FieldsSchema } from "@distri/store/command/Command"
import { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
import { Description } from "@distri/database/protocol/Documents"
import { Output } from "@distri/functions/transaction/triggerOutputs"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { EditDocuments, EditRefused } from "./BulkEditServices.ts"

/** A document. Without an `id`, it stands for all that triggers add to the collection. */
const Place = Schema.Struct({ collection: Schema.String, id: Schema.optionalKey(Schema.String) })
export type Place = typeof Place.Type

const Named = Schema.Struct({ collection: Schema.String, id: Schema.String })

/** A document that triggers have written, with the top-level fields that differ in the end. */
const TriggerWrite = Schema.Struct({
  ...Named.fields,
  fields: Schema.Array(Schema.String),
  /** The top-level fields that the writes name, also without an effect. An add names `_id`. */
  named: Schema.Array(Schema.String),
  /** Those that get the current time. They are derived from no document, and so are in neither of the other lists. */
  stamps: Schema.Array(Schema.String),
  /** By numeric field: the sum of the amounts by which the writes change it. */
  steps: Schema.Record(Schema.String, Schema.Number),
  isDeleted: Schema.Boolean
})
export type TriggerWrite = typeof TriggerWrite.Type

/** What triggers do to a collection. An added document may get another id each time, so this describes it instead. */
const Rows = Schema.Struct({
  collection: Schema.String,
  adds: Schema.Boolean,
  /** Also if nothing has matched. */
  deletes: Schema.Boolean,
  /** Whether an added document matches the request's `filter`. */
  isMatch: Schema.Boolean,
  /** The documents whose deletes would cascade to an added one. */
  parents: Schema.Array(Named)
})
export type Rows = typeof Rows.Type

/**
 * A `probe` is a dry run that leaves no draft, and lists the writes of triggers even if it is refused. A `replay` takes a
 * `Replay` as its edit, and only lists those writes. A `repeat` is a dry run that makes a load, takes it back, and makes
 * it again. It lists as `repeated` what the triggers have left different from the first time (BK39).
 */
export const Mode = Schema.Literals(["real", "dry", "probe", "replay", "repeat"])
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
    spared: Schema.Array(Place),
    /** The triggers that do not run, each as `COLLECTION.NAME`. */
    skipped: Schema.optionalKey(Schema.Array(Schema.String)),
    filter: Schema.optionalKey(Schema.Uint8Array)
  }),
  success: Schema.Struct({
    outcome: Schema.Result(EditDocuments.successSchema, EditRefused),
    written: Schema.Array(TriggerWrite),
    rows: Schema.Array(Rows),
    repeated: Schema.Array(Schema.Struct({ ...Place.fields, trigger: Schema.String }))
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

/** Adds what triggers have written in a backup to what they have in this cloud, and returns both. */
export class MergeOutputs extends Service.make("distri/MergeOutputs", {
  callers: requireCloudKey,
  payload: Schema.Struct({ outputs: Schema.Array(Output), isDryRun: Schema.Boolean }),
  success: Schema.Array(Output),
  error: Schema.Union([ReadError, WriteError])
}) {}

/** What documents may still take of each limit of the database. */
export class MeasureRoom extends Service.make("distri/MeasureRoom", {
  callers: requireCloudKey,
  repeat: "read",
  success: Schema.Struct({
    maxBytes: Schema.Number,
    maxDocuments: Schema.Number,
    memory: Schema.Number
  })
}) {}

export const restoreServices = [
  RestoreDocuments,
  RestoreSchedules,
  OwnsSchedules,
  MergeOutputs,
  MeasureRoom
] as const
