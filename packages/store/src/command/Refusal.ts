/**
 * Defines the errors of commands and reads. A refused command changes only the database version and the
 * result that is stored for retries of the command.
 *
 * The replicated state stores a refusal as plain data (`Refused`), because an error object carries a stack,
 * which differs from node to node. Tags and fields are therefore a stored format, as well as a wire format.
 */
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { LogIndex } from "../value/LogIndex.ts"

/** @category errors */
export class CollectionExists extends Schema.TaggedError<CollectionExists>()("CollectionExists", {
  collection: Schema.String
}) {
  override get message() {
    return `the collection "${this.collection}" already exists`
  }
}

/** @category errors */
export class CollectionNotFound extends Schema.TaggedError<CollectionNotFound>()(
  "CollectionNotFound",
  { collection: Schema.String }
) {
  override get message() {
    return `there is no collection "${this.collection}"; create it first`
  }
}

/** An index with this name and a different definition exists. @category errors */
export class IndexExists extends Schema.TaggedError<IndexExists>()("IndexExists", {
  collection: Schema.String,
  index: Schema.String
}) {
  override get message() {
    return `"${this.collection}" has an index "${this.index}" with another definition; delete it first, or use another name`
  }
}

/** @category errors */
export class IndexNotFound extends Schema.TaggedError<IndexNotFound>()("IndexNotFound", {
  collection: Schema.String,
  index: Schema.String
}) {
  override get message() {
    return `"${this.collection}" has no index "${this.index}"`
  }
}

/**
 * Another document already has this id or unique value. `index` is `_id`, or the name of a unique index; `id`
 * is the document that has it.
 *
 * @category errors
 */
export class DuplicateKey extends Schema.TaggedError<DuplicateKey>()("DuplicateKey", {
  collection: Schema.String,
  index: Schema.String,
  id: Schema.String
}) {
  override get message() {
    const { collection, id, index } = this
    return index === "_id"
      ? `"${collection}" already has a document "${id}"`
      : `the document "${id}" of "${collection}" has this key in the unique index "${index}" already`
  }
}

/** @category errors */
export class DocumentNotFound extends Schema.TaggedError<DocumentNotFound>()("DocumentNotFound", {
  collection: Schema.String,
  id: Schema.String
}) {
  override get message() {
    return `"${this.collection}" has no document "${this.id}"`
  }
}

/** The document has changed since it was read. Read it again. @category errors */
export class RevisionMismatch extends Schema.TaggedError<RevisionMismatch>()("RevisionMismatch", {
  collection: Schema.String,
  id: Schema.String,
  expected: LogIndex,
  actual: LogIndex
}) {
  override get message() {
    const { actual, collection, expected, id } = this
    return `"${id}" of "${collection}" is at revision ${actual}, not at ${expected}; read it again`
  }
}

/**
 * `path` locates the error, as in `address.lines[2]`. It is empty for the document as a whole.
 *
 * @category errors
 */
export class InvalidDocument extends Schema.TaggedError<InvalidDocument>()("InvalidDocument", {
  path: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `the document cannot be stored: ${formatIssue(this)}`
  }
}

/** @category errors */
export class DocumentTooLarge extends Schema.TaggedError<DocumentTooLarge>()("DocumentTooLarge", {
  bytes: Schema.Natural,
  maxBytes: Schema.Natural
}) {
  override get message() {
    return `the document has ${this.bytes} bytes; the limit is ${this.maxBytes}`
  }
}

/** The field at `path`, or a combination of fields, is invalid. @category errors */
export class InvalidCommand extends Schema.TaggedError<InvalidCommand>()("InvalidCommand", {
  path: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return formatIssue(this)
  }
}

/** The document does not match the `if` of the write. Nothing was changed. @category errors */
export class ConditionFailed extends Schema.TaggedError<ConditionFailed>()("ConditionFailed", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

/** A `ConditionFailed` is stored and sent as an `InvalidCommand` with this `path`. */
export const conditionPath = "if"

/**
 * Encodes `ConditionFailed` as an `InvalidCommand`. A new member of the encoded union would change the wire
 * format of every service that declares these errors, including the services of applications.
 */
const InvalidCommandOrConditionFailed = InvalidCommand.pipe(
  Schema.decodeTo(Schema.toType(Schema.Union([InvalidCommand, ConditionFailed])), {
    decode: SchemaGetter.transform((error) =>
      error.path === conditionPath ? new ConditionFailed({ issue: error.issue }) : error
    ),
    encode: SchemaGetter.transform((error) =>
      error._tag === "ConditionFailed"
        ? new InvalidCommand({ path: conditionPath, issue: error.issue })
        : error
    )
  })
)

/** `path` locates the error in the filter, as in `$or[1].age.$gt`. @category errors */
export class FilterError extends Schema.TaggedError<FilterError>()("FilterError", {
  path: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `invalid filter: ${formatIssue(this)}`
  }
}

/** The write would exceed the collection's `documentsMax` or `bytesMax`. @category errors */
export class CollectionFull extends Schema.TaggedError<CollectionFull>()("CollectionFull", {
  collection: Schema.String,
  what: Schema.Literals(["documents", "bytes"]),
  max: Schema.Natural
}) {
  override get message() {
    return `"${this.collection}" is full: its limit is ${this.max} ${this.what}`
  }
}

/**
 * A limit of the database would be exceeded. `what` names the counted thing, as in "operations in a batch".
 *
 * @category errors
 */
export class LimitReached extends Schema.TaggedError<LimitReached>()("LimitReached", {
  what: Schema.String,
  max: Schema.Natural
}) {
  override get message() {
    return `there can be at most ${this.max} ${this.what}`
  }
}

/** Nothing was changed. Use a narrower filter or a limit. @category errors */
export class TooManyMatches extends Schema.TaggedError<TooManyMatches>()("TooManyMatches", {
  max: Schema.Natural
}) {
  override get message() {
    return `more than ${this.max} documents match; use a narrower filter or a limit`
  }
}

/** The session was never opened, or was idle for too long. Nothing ran. @category errors */
export class SessionExpired extends Schema.TaggedError<SessionExpired>()("SessionExpired", {
  session: Schema.String
}) {
  override get message() {
    return `the session "${this.session}" is unknown or has expired; open a new one`
  }
}

/**
 * The command is a late duplicate: its session has acknowledged the result of `seq`, which was then deleted.
 *
 * @category errors
 */
export class Stale extends Schema.TaggedError<Stale>()("Stale", {
  session: Schema.String,
  seq: Schema.Natural
}) {
  override get message() {
    return `command ${this.seq} of session "${this.session}" was answered and acknowledged before`
  }
}

/**
 * The command did not run, and no result is stored. Acknowledge earlier results, then retry.
 *
 * @category errors
 */
export class TooManyUnacknowledged extends Schema.TaggedError<TooManyUnacknowledged>()(
  "TooManyUnacknowledged",
  { session: Schema.String, max: Schema.Natural }
) {
  override get message() {
    return `session "${this.session}" has ${this.max} results that it did not acknowledge`
  }
}

/** The caller has used this key for a different command. @category errors */
export class IdempotencyKeyReused extends Schema.TaggedError<IdempotencyKeyReused>()(
  "IdempotencyKeyReused",
  { key: Schema.String }
) {
  override get message() {
    return `"${this.key}" was used for another command, so this one wrote nothing. A retry must be identical, also in times, random values and defaults: compute them once for all attempts, or write in a mutation, whose retry gets the first result. Any other command needs a new key`
  }
}

/**
 * A bug made `apply` throw, in the same way on every node. Nothing was changed.
 *
 * @category errors
 */
export class ApplyFailed extends Schema.TaggedError<ApplyFailed>()("ApplyFailed", {
  issue: Schema.String
}) {
  override get message() {
    return `the command could not be applied: ${this.issue}`
  }
}

const operationRefusals = [
  CollectionExists,
  CollectionNotFound,
  IndexExists,
  IndexNotFound,
  DuplicateKey,
  DocumentNotFound,
  RevisionMismatch,
  InvalidDocument,
  DocumentTooLarge,
  InvalidCommandOrConditionFailed,
  FilterError,
  CollectionFull,
  LimitReached,
  TooManyMatches
] as const

/** Why one operation is refused. @category schemas */
export const OperationRefusal = Schema.Union(operationRefusals)

/**
 * The operation at the zero-based `position` was refused, so the whole batch had no effect.
 *
 * @category errors
 */
export class BatchRefused extends Schema.TaggedError<BatchRefused>()("BatchRefused", {
  position: Schema.Natural,
  reason: OperationRefusal
}) {
  override get message() {
    return `operation ${this.position} of the batch: ${this.reason.message}`
  }
}

/** Why a command is refused. @category schemas */
export const Refusal = Schema.Union([
  ...operationRefusals,
  BatchRefused,
  SessionExpired,
  Stale,
  TooManyUnacknowledged,
  IdempotencyKeyReused,
  ApplyFailed
])

/** A `Refusal` as plain data. @category models */
export type Refused = typeof Refusal.Encoded
/** An `OperationRefusal` as plain data. @category models */
export type OperationRefused = typeof OperationRefusal.Encoded

/**
 * Too many documents match to sort them in memory. Add an index on the sort paths.
 *
 * @category errors
 */
export class SortTooLarge extends Schema.TaggedError<SortTooLarge>()("SortTooLarge", {
  max: Schema.Natural
}) {
  override get message() {
    return `more than ${this.max} documents would have to be sorted; add an index on the sort`
  }
}

/**
 * The cursor belongs to another query or to a deleted collection, or was altered. Read from the start.
 *
 * @category errors
 */
export class CursorInvalid extends Schema.TaggedError<CursorInvalid>()("CursorInvalid", {}) {
  override get message() {
    return "the cursor does not belong to this query; read from the start"
  }
}

/**
 * A part of the query, such as its projection, sort or grouping, is invalid or exceeds a limit.
 *
 * @category errors
 */
export class InvalidQuery extends Schema.TaggedError<InvalidQuery>()("InvalidQuery", {
  path: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return formatIssue(this)
  }
}

/** Why a read is refused. @category schemas */
export const ReadRefusal = Schema.Union([
  CollectionNotFound,
  FilterError,
  InvalidQuery,
  SortTooLarge,
  CursorInvalid
])
/** A `ReadRefusal` as plain data. @category models */
export type ReadRefused = typeof ReadRefusal.Encoded

const formatIssue = ({ issue, path }: { readonly issue: string; readonly path: string }) =>
  path === "" ? issue : `${path}: ${issue}`
