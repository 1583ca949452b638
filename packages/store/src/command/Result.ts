/** Defines the result of a command: `Written` or a refusal. */
import * as Schema from "effect/Schema"
import { LogIndex } from "../value/LogIndex.ts"
import { FieldsSchema } from "./Command.ts"
import { Refusal, type Refused } from "./Refusal.ts"

/**
 * The result of a successful command, in the wire format of language 1. The type `Written` is wider: it
 * also has the optional fields of `WrittenV2`.
 *
 * - `version`: the log index at which the command took effect.
 * - `matched`: the number of documents found. `modified`: the number added, changed or deleted.
 * - `id`: the id of the affected document. Absent for commands on several documents.
 *
 * @category models
 */
export const Written = Schema.TaggedStruct("Written", {
  version: LogIndex,
  matched: Schema.Natural,
  modified: Schema.Natural,
  id: Schema.optionalKey(Schema.String)
})

/** A document with its revision: the log index of its last change. @category schemas */
export const Found = Schema.Struct({ document: FieldsSchema, rev: LogIndex })
/** @category models */
export type Found = typeof Found.Type

/**
 * `Written` with the fields that language 2 adds. It is a separate schema, because changing `Written` would
 * change the wire format for earlier releases.
 *
 * - `found`: the affected documents, if the command's `returning` field asked for them.
 * - `next`: the cursor to continue with, if an update by filter stopped at its limit.
 *
 * @category schemas
 */
export const WrittenV2 = Schema.Struct({
  ...Written.fields,
  found: Schema.optionalKey(Schema.Array(Found)),
  next: Schema.optionalKey(Schema.String)
})
/** The type of both `Written` and `WrittenV2`, whose extra fields are optional. @category models */
export type Written = typeof WrittenV2.Type

/** A command's success or refusal, without the fields of `WrittenV2`. @category schemas */
export const Result = Schema.Union([Written, Refusal])

/** The result as plain data, which is how the state stores it. @category models */
export type Result = Written | Refused

/**
 * The outcome of a dry run. This is a wire format.
 *
 * - `found`: the documents that the read returns. Empty without a read.
 * - `written`: each document that the write would add or update. Empty with a read.
 * - `hash`: identifies the outcome, so that the commit can detect a conflict (`conflicts.ts`). For a read
 *   with `count`, it is the count.
 *
 * @category schemas
 */
export const Preview = Schema.TaggedStruct("Preview", {
  found: Schema.Array(Found),
  written: Schema.Array(
    Schema.Struct({
      collection: Schema.String,
      document: FieldsSchema
    })
  ),
  hash: Schema.Natural
})

export type Preview = typeof Preview.Type
