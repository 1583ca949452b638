/** Defines the result of a command: `Written` or a refusal. */
import * as Schema from "effect/Schema"
import { LogIndex } from "../value/LogIndex.ts"
import { Refusal, type Refused } from "./Refusal.ts"

/**
 * - `version`: the log index at which the command took effect.
 * - `matched`: the number of documents found. `modified`: the number added, changed or deleted.
 * - `id`: the id of the affected document. Absent for commands on several documents.
 *
 * @category models
 * @since 0.1.0
 */
export const Written = Schema.TaggedStruct("Written", {
  version: LogIndex,
  matched: Schema.Natural,
  modified: Schema.Natural,
  id: Schema.optionalKey(Schema.String)
})
/** @category models */
export type Written = typeof Written.Type

/** A refused command is a result too. @category schemas */
export const Result = Schema.Union([Written, Refusal])

/** The result as plain data, which is how the state stores it. @category models */
export type Result = Written | Refused
