/**
 * The stored format of Effect Cluster: five system collections, which clients can neither read nor write.
 * Below them are the functions that all their writers share.
 *
 * Payloads are stored as JSON text, because documents do not allow every field name. Names that users choose
 * are indexed by their hash, so they may have any length.
 */
import * as Collection from "@distri/core/database/Collection"
import { Database } from "@distri/core/database/Database"
import type { WriteError } from "@distri/core/database/DatabaseError"
import * as Sha256 from "@distri/core/sha256"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { ClusterStorageFull, MessageTooLarge } from "../ClusterError.ts"

const prefix = "distri--cluster-"

/** One per registration of a runner. An id is never reused, so a lease that has ended stays ended. */
export class Leases extends Collection.make(`${prefix}leases`, {
  document: Schema.Struct({
    _id: Schema.String,
    address: Schema.String,
    /** Effect Cluster's `Runner`, serialized. */
    runner: Schema.String,
    /** Distinguishes the Snowflake ids of this runner from those of the others. */
    machineId: Schema.Number,
    isHealthy: Schema.Boolean,
    /** False while a stopping runner hands its shards over. */
    isListed: Schema.Boolean,
    until: Schema.Date
  }),
  indexes: [{ name: "machineId", keys: ["machineId"], unique: true }],
  expires: "until"
}) {}

/**
 * One per shard, with the id of its owner's lease. The revision changes only with the owner, and is the
 * fencing token.
 */
export class Locks extends Collection.make(`${prefix}locks`, {
  document: Schema.Struct({ _id: Schema.String, lease: Schema.String })
}) {}

/** One per stored request to an entity. */
export class Requests extends Collection.make(`${prefix}requests`, {
  document: Schema.Struct({
    _id: Schema.String,
    /** Effect Cluster's `Envelope` of the request, as JSON. It is not encrypted. */
    envelope: Schema.String,
    shard: Schema.String,
    entityType: Schema.String,
    /** The hash of the entity's type and id. */
    entity: Schema.String,
    /** The hash of the key that deduplicates the request. */
    primaryKey: Schema.NullOr(Schema.String),
    /** In ms since 1970, like `finishedAt`. 0: deliver at once. */
    deliverAt: Schema.Number,
    /**
     * The log index at which the request was added. Until the first update sets this field, the document's
     * revision is that index.
     */
    position: Schema.optionalKey(Schema.Number),
    /** True until the final reply is stored. */
    isPending: Schema.Boolean,
    finishedAt: Schema.optionalKey(Schema.Number),
    /** The id of the latest reply. */
    lastReply: Schema.optionalKey(Schema.String),
    /** The sequence number of the latest stored chunk of a streamed reply. */
    sent: Schema.optionalKey(Schema.Number),
    /** The latest acknowledgement of a chunk. */
    ack: Schema.optionalKey(
      Schema.Struct({ id: Schema.String, replyId: Schema.String, sequence: Schema.Number })
    ),
    /** The id of the latest interrupt. */
    interrupt: Schema.optionalKey(Schema.String)
  }),
  indexes: [
    { name: "primaryKey", keys: ["primaryKey"], unique: true },
    { name: "entity", keys: ["entity"] },
    { name: "state", keys: ["isPending", "entityType", "finishedAt"] }
  ]
}) {}
export type Request = Collection.Type<typeof Requests>

/** One per chunk of a streamed reply, and one per final reply. */
export class Replies extends Collection.make(`${prefix}replies`, {
  document: Schema.Struct({
    _id: Schema.String,
    /** The id of the request. */
    request: Schema.String,
    /** The final reply has the highest number. */
    sequence: Schema.Number,
    /** Effect Cluster's `Reply`, as JSON. */
    reply: Schema.String
  }),
  indexes: [{ name: "request", keys: ["request", "sequence"] }]
}) {}

/** One per element of a `PersistedQueue`. */
export class Jobs extends Collection.make(`${prefix}jobs`, {
  document: Schema.Struct({
    _id: Schema.String,
    /** The hash of the queue's name. */
    queue: Schema.String,
    /** `{ id, element }` as JSON. */
    item: Schema.String,
    state: Schema.Literals(["pending", "completed", "failed"]),
    attempts: Schema.Number,
    /** When a pending job can be taken; otherwise when the job ended. */
    at: Schema.Date,
    /** Orders jobs with the same `at`. */
    position: Schema.Number,
    /** Identifies the latest attempt, until its outcome is stored. */
    claim: Schema.optionalKey(Schema.String)
  }),
  indexes: [{ name: "due", keys: ["state", "queue", "at", "position"] }]
}) {}
export type Job = Collection.Type<typeof Jobs>

/** The options of a read from this node's replica, which has all writes of this node. */
export const fromLocalReplica = { consistency: "local" } as const

/** Opens a collection whose reads fail on an undecodable document, which would otherwise seem missing. */
export const open = <S extends Collection.DocumentSchema>(
  collection: Collection.Collection<string, S>
) =>
  Effect.map(Database, ({ documents }) =>
    Collection.over(documents, collection, { onUndecodable: "fail" })
  )

export const isTransient = (error: unknown): boolean =>
  ["Unavailable", "Ambiguous", "Overloaded"].some((tag) => Predicate.isTagged(error, tag))

/** Retries without limit, also after `Ambiguous`, when a write of `effect` may have taken effect. */
export const retryTransient = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.retry(effect, {
    while: isTransient,
    schedule: Schedule.spaced("200 millis")
  })

/** Creates the five collections. Retries until the log has a leader. */
export const createAll = Effect.forEach(
  [Leases, Locks, Requests, Replies, Jobs] as ReadonlyArray<Collection.Any>,
  (collection) => Effect.flatMap(open(collection), ({ create }) => retryTransient(create)),
  { concurrency: "unbounded", discard: true }
)

/** The error of the operation that failed, whether it ran alone or in a batch. */
export const reasonOf = (error: WriteError) =>
  error._tag === "BatchRefused" ? error.reason : error

/** Ignores a write whose document is gone, or has changed so that the write no longer applies. */
export const ignoreObsolete = (write: Effect.Effect<unknown, WriteError>) =>
  Effect.catchIf(
    Effect.asVoid(write),
    (error) => ["DocumentNotFound", "ConditionFailed"].includes(reasonOf(error)._tag),
    () => Effect.void
  )

export type CheckQuota = Effect.Effect<void, ClusterStorageFull>

/**
 * Returns a check that rejects new work once the collections hold `bytesMax` in total. They have no size
 * limit in the database, because accepted work must be able to finish.
 */
export const makeCheckQuota = Effect.fnUntraced(function* (bytesMax: number) {
  const { collections } = yield* Database
  let isFull = false
  return Effect.gen(function* () {
    const own = (yield* collections).filter(({ name }) => name.startsWith(prefix))
    const bytes = own.reduce((sum, each) => sum + each.bytes, 0)
    const wasFull = isFull
    isFull = bytes >= bytesMax
    if (!isFull) return
    const error = new ClusterStorageFull({ bytes, bytesMax })
    // Logged here, because a workflow retries after this error without logging it.
    if (!wasFull) yield* Effect.logError(error.message)
    return yield* error
  })
})

const encoder = new TextEncoder()

export const hashOf = (...names: ReadonlyArray<string>): string => {
  const hash = Sha256.make()
  hash.update(encoder.encode(JSON.stringify(names)))
  return Hex.encode(hash.digest().subarray(0, 16))
}

/**
 * Serializes `value`, or fails if it exceeds `bytesMax`. `what` names the value in the error. The default
 * limit leaves room for the other fields in a document of 512 KiB.
 */
export const toJson = (
  what: string,
  value: unknown,
  bytesMax = 500 * 1024
): Effect.Effect<string, MessageTooLarge> => {
  const text = JSON.stringify(value)
  // Even when escaped again, a character takes less than four bytes.
  if (text.length * 4 <= bytesMax) return Effect.succeed(text)
  // The database measures a document as JSON, in which the text is escaped once more.
  const bytes = encoder.encode(JSON.stringify(text)).length
  return bytes <= bytesMax
    ? Effect.succeed(text)
    : Effect.fail(new MessageTooLarge({ what, bytes, bytesMax }))
}
