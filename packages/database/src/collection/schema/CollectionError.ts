/** The errors that typed collections add to those of `DatabaseError.ts`. */
import * as Data from "effect/Data"
import * as Schema from "effect/Schema"
import { LogIndex } from "@distri/store/value/LogIndex"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { ResumeToken } from "../../protocol/Documents.ts"

/**
 * A stored document does not fit its collection's schema, because it was written untyped or with another
 * schema. `documents.get`, `documents.read` and `documents.watch` still return it.
 *
 * `version`: the document's revision (`rev`), the log index of its last change. `resume`: set only by a
 * watch; a token to resume after the change.
 *
 * @category errors
 */
export class DocumentDecodeError extends Schema.TaggedError<DocumentDecodeError>()(
  "DocumentDecodeError",
  {
    collection: Schema.String,
    id: Schema.String,
    version: LogIndex,
    issue: Schema.String,
    resume: Schema.optionalKey(ResumeToken)
  }
) {
  override get message() {
    const { collection, id, issue, version } = this
    return `"${id}" of "${collection}", as of version ${version}, does not fit the schema: ${issue}`
  }
}

/**
 * `addAll` failed part-way. Exactly the first `added` documents are stored. If `reason` is `Ambiguous`
 * (outcome unknown), the next batch of up to 100 documents may be stored too. After `bulkLoad` with
 * `replace`, so may any later document that has an id.
 *
 * `position`: the zero-based index of the rejected document, if a document caused the failure.
 *
 * @category errors
 */
export class AddAllFailed<E = never> extends Data.TaggedError("AddAllFailed")<{
  readonly added: number
  readonly position?: number
  readonly reason: unknown
}> {
  // Narrowed here, because an `extends` expression cannot refer to `E`.
  declare readonly reason: WriteError | E

  override get message() {
    const which = this.position === undefined ? "" : ` at document ${this.position}`
    const why = this.reason instanceof Error ? this.reason.message : String(this.reason)
    return `${this.added} documents were added before this failed${which}: ${why}`
  }
}
