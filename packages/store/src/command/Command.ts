/**
 * Defines the commands in the log: a write operation together with its sender.
 *
 * Ids and timestamps are generated before a command enters the log, because applying it must be
 * deterministic. The schemas are stored and wire formats: a new operation or field needs a new language
 * version (`Language.ts`).
 */
import * as Schema from "effect/Schema"
import { isObject } from "../value/Compare.ts"
import { LogIndex, LogTime } from "../value/LogIndex.ts"
import type { Fields, Value } from "../value/Value.ts"

/**
 * Accepts any object. `value/Canonical.ts` validates the contents later, and reports the path of an invalid
 * value.
 *
 * @category schemas
 */
export const FieldsSchema = Schema.declare(isObject, { expected: "an object" })

/** Bounds the recursion of `survivesJson`. It exceeds the depth limits in `Limits.ts`. */
const recursionMax = 128

const survivesJson = (value: unknown, depth = 0): boolean => {
  if (value === undefined || (typeof value === "number" && !Number.isFinite(value))) return false
  if (typeof value !== "object" || value === null) return true
  const members = Array.isArray(value) ? Array.from(value) : Object.values(value)
  return depth < recursionMax && members.every((member) => survivesJson(member, depth + 1))
}

/**
 * An unparsed filter; see `filter/Filter.ts`. Rejects `undefined` and non-finite numbers, because JSON
 * would drop the former and turn the latter into null, so the filter would match other documents.
 *
 * @category schemas
 */
export const FilterSchema = Schema.declare(
  (value: unknown): value is Fields => isObject(value) && survivesJson(value),
  { expected: "a filter without undefined and with finite numbers" }
)

/** Pairs of a path and a direction: `1` (ascending) or `-1`. @category schemas */
export const SortSchema = Schema.Array(Schema.Tuple([Schema.String, Schema.Literals([1, -1])]))

/** An index definition. `keys` are the dotted paths of the indexed fields. @category schemas */
export const IndexSchema = Schema.Struct({
  name: Schema.String,
  keys: Schema.Array(Schema.String),
  unique: Schema.optionalKey(Schema.Boolean)
})

/** @category models */
export const CreateCollection = Schema.TaggedStruct("CreateCollection", {
  collection: Schema.String,
  indexes: Schema.optionalKey(Schema.Array(IndexSchema)),
  /** The path of the field that holds a document's expiry date. */
  expires: Schema.optionalKey(Schema.String),
  documentsMax: Schema.optionalKey(Schema.Natural),
  bytesMax: Schema.optionalKey(Schema.Natural)
})

const { _tag, ...definitionFields } = CreateCollection.fields

/** With it, the command only begins a change that has to visit the documents (`apply/builds.ts`). */
const background = Schema.optionalKey(Schema.Literal(true))

/** Replaces the definition of a collection, and removes omitted indexes and options. @category models */
export const AlterCollection = Schema.TaggedStruct("AlterCollection", {
  ...definitionFields,
  background
})

/** @category models */
export const DeleteCollection = Schema.TaggedStruct("DeleteCollection", {
  collection: Schema.String
})

/** @category models */
export const CreateIndex = Schema.TaggedStruct("CreateIndex", {
  collection: Schema.String,
  index: IndexSchema,
  background
})

/** @category models */
export const DeleteIndex = Schema.TaggedStruct("DeleteIndex", {
  collection: Schema.String,
  index: Schema.String
})

/**
 * Adds a document. `newId` becomes its `_id` if it has none. A retry with another `newId` still counts as the
 * same command.
 *
 * @category models
 */
export const AddDocument = Schema.TaggedStruct("AddDocument", {
  collection: Schema.String,
  document: FieldsSchema,
  newId: Schema.optionalKey(Schema.String)
})

/** Bounded, because the state keeps the error of a refused command. */
const ErrorText = Schema.String.check(Schema.isMaxLength(256))

/**
 * A filter that an updated document must match. Otherwise the write is refused with `path` and `issue`.
 *
 * @category models
 */
export const Constraint = Schema.Struct({
  filter: FilterSchema,
  path: ErrorText,
  issue: ErrorText
})
/** @category models */
export type Constraint = typeof Constraint.Type

const operandsByPath = Schema.optionalKey(FieldsSchema)

/** The update operators. Except for `unset`, each maps dotted paths to operands. @category models */
export const Operators = Schema.Struct({
  set: operandsByPath,
  unset: Schema.optionalKey(Schema.Array(Schema.String)),
  inc: operandsByPath,
  mul: operandsByPath,
  min: operandsByPath,
  max: operandsByPath,
  rename: operandsByPath,
  currentDate: operandsByPath,
  setOnInsert: operandsByPath,
  push: operandsByPath,
  addToSet: operandsByPath,
  pull: operandsByPath,
  pop: operandsByPath
})
/** @category models */
export type Operators = typeof Operators.Type

/** @category models */
export const operatorNames = Object.keys(Operators.fields) as ReadonlyArray<keyof Operators>

/** The hash from a dry run (`apply/preview.ts`). The command is refused if its outcome now differs. */
const previewHash = Schema.optionalKey(Schema.Natural)

const updateFields = {
  /** The whole new document, instead of operators. */
  replace: Schema.optionalKey(FieldsSchema),
  ...Operators.fields,
  /** Adds a document if none is found. */
  upsert: Schema.optionalKey(Schema.Boolean),
  /** Puts the documents into the result, as they were before or after the update. */
  returning: Schema.optionalKey(Schema.Literals(["before", "after"])),
  constraints: Schema.optionalKey(Schema.Array(Constraint)),
  previewed: previewHash
}

const deleteFields = { returning: Schema.optionalKey(Schema.Literal("before")) }

const byIdFields = {
  collection: Schema.String,
  id: Schema.String,
  /** The revision that the document must have: the log index of its last change. */
  ifRev: Schema.optionalKey(LogIndex),
  /** A filter that the document must match. */
  if: Schema.optionalKey(FilterSchema)
}

const queryFields = {
  collection: Schema.String,
  filter: FilterSchema,
  /** Default: by `_id`. */
  sort: Schema.optionalKey(SortSchema),
  limit: Schema.optionalKey(Schema.Natural),
  /** The path of a date. A document matches only if that date is at or before the log's time. */
  due: Schema.optionalKey(Schema.String)
}

/** Selects only the documents after this position, which an earlier update gave as `next` (`Result.ts`). */
const cursor = Schema.optionalKey(Schema.String)

/** @category models */
export const UpdateDocument = Schema.TaggedStruct("UpdateDocument", {
  ...byIdFields,
  ...updateFields
})

/** Updates all matching documents, or the first `limit`. @category models */
export const UpdateDocuments = Schema.TaggedStruct("UpdateDocuments", {
  ...queryFields,
  ...updateFields,
  cursor,
  /** The `_id` for an upsert whose filter names none. */
  newId: Schema.optionalKey(Schema.String)
})

/** @category models */
export const DeleteDocument = Schema.TaggedStruct("DeleteDocument", {
  ...byIdFields,
  ...deleteFields
})

/** Deletes all matching documents, or the first `limit`. @category models */
export const DeleteDocuments = Schema.TaggedStruct("DeleteDocuments", {
  ...queryFields,
  ...deleteFields
})

/** @category models */
export type Update = typeof UpdateDocument.Type | typeof UpdateDocuments.Type

const singleOperations = [
  CreateCollection,
  DeleteCollection,
  CreateIndex,
  DeleteIndex,
  AddDocument,
  UpdateDocument,
  DeleteDocument,
  DeleteDocuments,
  UpdateDocuments,
  AlterCollection
] as const

/** An operation that a batch may contain. @category schemas */
export const SingleOperation = Schema.Union(singleOperations)
/** @category models */
export type SingleOperation = typeof SingleOperation.Type

/** A read of a transaction: the matching documents or, with `count`, their number. @category models */
export const Read = Schema.Struct({
  ...queryFields,
  cursor,
  count: Schema.optionalKey(Schema.Boolean)
})
/** @category models */
export type Read = typeof Read.Type

/** Up to 100 operations, all or nothing; each sees the earlier ones. @category models */
export const Batch = Schema.TaggedStruct("Batch", {
  operations: Schema.Array(SingleOperation),
  /**
   * The reads of a transaction. Each runs again after the first `position` operations. If its result no
   * longer has the given `hash`, the batch is refused.
   */
  reads: Schema.optionalKey(
    Schema.Array(Schema.Struct({ ...Read.fields, position: Schema.Natural, hash: Schema.Natural }))
  ),
  previewed: previewHash
})

/**
 * One call of a mutation. `key` and `seq` name the call, and `fingerprint` is a hash of its service and payload.
 * If `batch` is applied, `outcome` is stored for the retries of the call.
 *
 * @category models
 */
export const Mutation = Schema.Struct({
  key: Schema.String,
  seq: Schema.Natural,
  fingerprint: Schema.Natural,
  batch: Batch,
  outcome: Schema.String,
  /** Gives `batch` the limits of `Limits.large`, and lets it have any number of deletes by filter. */
  large: Schema.optionalKey(Schema.Literal(true))
})
/** @category models */
export type Mutation = typeof Mutation.Type

/** Commits mutations in order (`apply/mutations.ts`). Proposed by the node that ran them. @category models */
export const CommitMutations = Schema.TaggedStruct("CommitMutations", {
  mutations: Schema.Array(Mutation)
})

/**
 * Opens a session. `session` is a newly generated id, and `owner` identifies the caller that may use it.
 *
 * @category models
 */
export const OpenSession = Schema.TaggedStruct("OpenSession", {
  session: Schema.String,
  owner: Schema.String
})

/**
 * Deletes sessions last used at or before `sessionsBefore`, and idempotency keys stored at or before
 * `keysBefore`. Proposed by the leader.
 *
 * @category models
 */
export const ExpireSessions = Schema.TaggedStruct("ExpireSessions", {
  sessionsBefore: LogTime,
  keysBefore: LogTime
})

/**
 * Deletes the results with these names in `State.keys`, unless an entry after `indexMax` stored them.
 *
 * @category models
 */
export const ExpireKeys = Schema.TaggedStruct("ExpireKeys", {
  names: Schema.Array(Schema.String),
  indexMax: LogIndex
})

/** Removes up to 1,000 expired documents. Proposed by the leader. @category models */
export const ExpireDocuments = Schema.TaggedStruct("ExpireDocuments", {})

/** One step of a build, of about `limit` index entries. Proposed by the leader. @category models */
export const ContinueBuild = Schema.TaggedStruct("ContinueBuild", {
  collection: Schema.String,
  limit: Schema.Natural
})

/** Fails the build whose id is `build`, with the reason `issue`. Proposed by the leader. @category models */
export const AbortBuild = Schema.TaggedStruct("AbortBuild", {
  collection: Schema.String,
  build: LogIndex,
  issue: ErrorText
})

/** Allows commands up to this language version. Proposed by the leader. @category models */
export const SetLanguage = Schema.TaggedStruct("SetLanguage", { language: Schema.Natural })

/** The operations that applications may send. @category schemas */
export const UserOperation = Schema.Union([...singleOperations, Batch])
/** @category models */
export type UserOperation = typeof UserOperation.Type

const userTags: ReadonlySet<string> = /* @__PURE__ */ new Set(
  /* @__PURE__ */ UserOperation.members.map(({ fields }) => fields._tag.schema.literal)
)

/** Whether applications may send the operation. @category guards */
export const isUserOperation = (operation: { readonly _tag: string }): operation is UserOperation =>
  userTags.has(operation._tag)

/** @category schemas */
export const Operation = Schema.Union([
  ...singleOperations,
  Batch,
  OpenSession,
  ExpireSessions,
  ExpireKeys,
  ExpireDocuments,
  SetLanguage,
  ContinueBuild,
  AbortBuild,
  CommitMutations
])
/** @category models */
export type Operation = typeof Operation.Type

/**
 * Identifies the sender of a command, and determines how the command is deduplicated.
 *
 * - `Session`: command number `seq` of an open session. Results up to `ack` may be deleted.
 * - `Key`: a command outside any session, from the caller `owner`, with the idempotency key `key`.
 *   `fingerprint` is a hash of the operation without generated ids, and detects reuse of the key for a
 *   different command.
 * - `System`: a command of a node that is safe to apply twice.
 *
 * @category models
 */
export const Sender = Schema.Union([
  Schema.TaggedStruct("Session", {
    session: Schema.String,
    seq: Schema.Natural,
    ack: Schema.Natural
  }),
  Schema.TaggedStruct("Key", {
    owner: Schema.String,
    key: Schema.String,
    fingerprint: Schema.Natural
  }),
  Schema.TaggedStruct("System", {})
])
/** @category models */
export type Sender = typeof Sender.Type

/** @category models */
export const Command = Schema.Struct({
  /** The language version that the operation needs. */
  language: Schema.Natural,
  sender: Sender,
  operation: Operation
})
/** @category models */
export type Command = typeof Command.Type

/** The first language version, which every database accepts. `Language.ts` has the later ones. */
export const language = 1

/** @category models */
export type { Fields, Value }
