/**
 * The stored form of the cluster: five system collections, which clients can neither read nor write.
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
    runner: Schema.String,
    machineId: Schema.Number,
    isHealthy: Schema.Boolean,
    /** False while a stopping runner hands its shards over. */
    isListed: Schema.Boolean,
    until: Schema.Date
  }),
  indexes: [{ name: "machineId", keys: ["machineId"], unique: true }],
  expires: "until"
}) {}

/** One per shard. Its revision changes only with its owner, and is the fencing token. */
export class Locks extends Collection.make(`${prefix}locks`, {
  document: Schema.Struct({ _id: Schema.String, lease: Schema.String })
}) {}

export class Requests extends Collection.make(`${prefix}requests`, {
  document: Schema.Struct({
    _id: Schema.String,
    envelope: Schema.String,
    shard: Schema.String,
    entityType: Schema.String,
    entity: Schema.String,
    primaryKey: Schema.NullOr(Schema.String),
    deliverAt: Schema.Number,
    /** The log index at which the request was added. Absent as long as that is its revision. */
    position: Schema.optionalKey(Schema.Number),
    isPending: Schema.Boolean,
    finishedAt: Schema.optionalKey(Schema.Number),
    lastReply: Schema.optionalKey(Schema.String),
    /** The sequence number of the last chunk. */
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

export class Replies extends Collection.make(`${prefix}replies`, {
  document: Schema.Struct({
    _id: Schema.String,
    request: Schema.String,
    /** The final reply has the highest number. */
    sequence: Schema.Number,
    reply: Schema.String
  }),
  indexes: [{ name: "request", keys: ["request", "sequence"] }]
}) {}

export class Jobs extends Collection.make(`${prefix}jobs`, {
  document: Schema.Struct({
    _id: Schema.String,
    queue: Schema.String,
    /** The element with its id. */
    item: Schema.String,
    state: Schema.Literals(["pending", "completed", "failed"]),
    attempts: Schema.Number,
    /** When a pending job can be taken; otherwise when the job ended. */
    at: Schema.Date,
    /** Orders jobs with the same `at`. */
    position: Schema.Number,
    /** Identifies the latest attempt. */
    claim: Schema.optionalKey(Schema.String)
  }),
  indexes: [{ name: "due", keys: ["state", "queue", "at", "position"] }]
}) {}
export type Job = Collection.Type<typeof Jobs>

/** Reads this node's replica, which has all writes of this node. */
export const local = { consistency: "local" } as const

/** A document that does not decode must not be taken for a missing one. */
export const open = <S extends Collection.DocumentSchema>(
  collection: Collection.Collection<string, S>
) =>
  Effect.map(Database, ({ documents }) =>
    Collection.over(documents, collection, { onUndecodable: "fail" })
  )

export const isTransient = (error: unknown): boolean =>
  ["Unavailable", "Ambiguous", "Overloaded"].some((tag) => Predicate.isTagged(error, tag))

export const retryTransient = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.retry(effect, {
    while: isTransient,
    schedule: Schedule.spaced("200 millis")
  })

/** Waits until the log has a leader. */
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

export type CheckRoom = Effect.Effect<void, ClusterStorageFull>

/** The collections have no limit of their own, because work that was accepted must be able to finish. */
export const makeCheckRoom = Effect.fnUntraced(function* (bytesMax: number) {
  const { collections } = yield* Database
  let wasFull = false
  return Effect.gen(function* () {
    const own = (yield* collections).filter(({ name }) => name.startsWith(prefix))
    const bytes = own.reduce((sum, each) => sum + each.bytes, 0)
    const isReported = wasFull
    wasFull = bytes >= bytesMax
    if (!wasFull) return
    const error = new ClusterStorageFull({ bytes, bytesMax })
    // Workflows retry without logging the cause.
    if (!isReported) yield* Effect.logError(error.message)
    return yield* error
  })
})

const encoder = new TextEncoder()

export const hashOf = (...names: ReadonlyArray<string>): string => {
  const hash = Sha256.make()
  hash.update(encoder.encode(JSON.stringify(names)))
  return Hex.encode(hash.digest().subarray(0, 16))
}

/** The default limit leaves room for the other fields in a document of 512 KiB. */
export const toJson = (
  what: string,
  value: unknown,
  bytesMax = 500 * 1024
): Effect.Effect<string, MessageTooLarge> => {
  const text = JSON.stringify(value)
  if (text.length * 4 <= bytesMax) return Effect.succeed(text)
  // The database measures a document as JSON, in which the text is escaped once more.
  const bytes = encoder.encode(JSON.stringify(text)).length
  return bytes <= bytesMax
    ? Effect.succeed(text)
    : Effect.fail(new MessageTooLarge({ what, bytes, bytesMax }))
}
