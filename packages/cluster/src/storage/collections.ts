/**
 * The stored format of Effect Cluster: system collections, which clients can neither read nor write.
 * Below them are the functions that all their writers share.
 *
 * Payloads are stored as JSON text, because documents do not allow every field name. Names that users choose
 * are indexed by their hash, so they may have any length.
 */
import { HeldState } from "@distri/features/admin/services/Work"
import * as Collection from "@distri/database/collection/Collection"
import * as IndexBuilds from "@distri/database/collection/IndexBuilds"
import { Database } from "@distri/database/node/Database"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { Documents, Found } from "@distri/database/protocol/Documents"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { MessageTooLarge } from "../errors/ClusterError.ts"

export const prefix = "distri--cluster-"
const optional = Schema.optionalKey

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

/** The fields of both requests and jobs that a document of an earlier release lacks. */
const workFields = {
  /**
   * The `entity` of the workflow's run that has sent it, or null. A replay sends it again, so it has to stay as
   * long as that run can be replayed.
   */
  run: optional(Schema.NullOr(Schema.String)),
  /** How many counted deliveries have ended without an outcome (`leases/pure/Poison.ts`). */
  deliveries: optional(Schema.Number),
  /** How many of these it had alone. */
  strikes: optional(Schema.Number),
  /** The results of its blocks of `transact`, by `receiptKeyOf` their names. */
  receipts: optional(Schema.Record(Schema.String, Schema.String)),
  /** `KEY/REVISION`, if the latest receipt is an error. The next attempt runs that block again. */
  failedBlock: optional(Schema.String)
}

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
    position: optional(Schema.Number),
    /** True until the final reply is stored. */
    isPending: Schema.Boolean,
    finishedAt: optional(Schema.Number),
    /** The id of the latest reply. */
    lastReply: optional(Schema.String),
    /** The sequence number of the latest stored chunk of a streamed reply. */
    sent: optional(Schema.Number),
    /** The latest acknowledgement of a chunk. */
    ack: optional(
      Schema.Struct({ id: Schema.String, replyId: Schema.String, sequence: Schema.Number })
    ),
    /** The id of the latest interrupt. */
    interrupt: optional(Schema.String),
    ...workFields,
    /** Why it cannot go on. */
    held: optional(
      Schema.Struct({
        state: HeldState,
        cause: Schema.String,
        /** Of an old run: the process that could not replay it. */
        by: optional(Schema.String),
        /** Of a cron run that is set aside: it has failed permanently, without a crash. */
        isFailed: optional(Schema.Boolean)
      })
    ),
    /** How often an operator has asked for another delivery. */
    retries: optional(Schema.Number),
    /** Of an old run (`runImport`): the deferreds that it waits for. */
    awaits: optional(Schema.Array(Schema.String)),
    /** Of an activity of an old run: a finalizer of its run has started it. */
    isCompensation: optional(Schema.Boolean),
    /** Of a transactional activity of an old run: the hashes of the writes that it committed when it suspended. */
    committed: optional(Schema.Array(Schema.String)),
    /** Of a cron run: it has once failed permanently, and has then scheduled the next run. */
    hasFailed: optional(Schema.Boolean),
    /** Of a cron run: its handler has been called, so no later time may replace it. */
    hasBegun: optional(Schema.Boolean),
    /** Of a cron run: which times were skipped, and why. */
    skipped: optional(Schema.String)
  }),
  indexes: [
    { name: "primaryKey", keys: ["primaryKey"], unique: true },
    { name: "entity", keys: ["entity"] },
    { name: "state", keys: ["isPending", "entityType", "finishedAt"] }
  ]
}) {}
export type Request = Collection.Type<typeof Requests>

/** One per chunk of a streamed reply, one per final reply, and one per write of a cron run (`cron.ts`). */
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

/** `workflows/store.ts` has the types of runs and steps. No schema checks them on each read. */
const document = Schema.Struct({ _id: Schema.String })
export const Runs = Collection.make(`${prefix}runs`, {
  document: Schema.Struct({
    _id: Schema.String,
    workflow: Schema.String,
    payload: optional(Schema.String),
    state: Schema.String,
    at: Schema.Number,
    startedAt: Schema.Number
  }),
  indexes: [
    { name: "due", keys: ["state", "at"] },
    { name: "list", keys: ["workflow", "state", "startedAt"] }
  ]
})
export const Steps = Collection.make(`${prefix}steps`, { document })

/** One per element of a `PersistedQueue`. */
export class Jobs extends Collection.make(`${prefix}jobs`, {
  document: Schema.Struct({
    _id: Schema.String,
    /** The hash of the queue's name. */
    queue: Schema.String,
    /** `{ id, element }` as JSON. */
    item: Schema.String,
    /** Only a job with a key is ever `queued`: it is not the head of its line (`jobs/keys.ts`). */
    state: Schema.Literals(["queued", "pending", "completed", "failed"]),
    attempts: Schema.Number,
    /** When a pending job can be taken; otherwise when the job ended. */
    at: Schema.Date,
    /** Orders jobs with the same `at`. */
    position: Schema.Number,
    /** Identifies the latest attempt, until its outcome is stored. */
    claim: optional(Schema.String),
    /** The process that has `claim`, if that is still the job's (`jobs/takeover.ts`). */
    worker: optional(Schema.Struct({ claim: Schema.String, process: Schema.String })),
    /** Its slot under a limit on running jobs, if `claim` is still the job's (`jobs/slots.ts`). */
    slot: optional(
      Schema.Struct({ claim: Schema.String, state: Schema.Literals(["lent", "wanted"]) })
    ),
    /** Distinguishes the offers that reuse an id. Without it, the id is the idempotency key. */
    idempotencyKey: optional(Schema.String),
    /** With a caller's id: the digest of its offer's other options (`jobs/usedIds.ts`). Release 0.6.0 stores none. */
    terms: optional(Schema.String),
    ...workFields,
    /** The queue's name. */
    name: optional(Schema.String),
    /** Its run was cancelled while a worker had it, so it gets no further attempt. */
    isWithdrawn: optional(Schema.Boolean),
    /** No caller has chosen its id, or it was debounced and has completed. */
    isAnonymous: optional(Schema.Boolean),
    /** Why the last attempt has failed, or why the job waits. */
    cause: optional(Schema.String),
    /** How many workers in a row could not decode it. */
    waits: optional(Schema.Number),
    /** Its `claim`, once that attempt waits for room however long (FL5). */
    stalledClaim: optional(Schema.String),
    /** The hash of the queue's name and the key, while the job is in the line of that key. */
    key: optional(Schema.String),
    /** Its `key`, after a cancellation has taken it out of the line. */
    formerKey: optional(Schema.String),
    /** Of a job with a key: the log time of its offer. With `position`, it orders the line. */
    offeredAt: optional(Schema.Date),
    /** Its priority and the hash of its group, if its queue has flow control (`jobs/pure/Lanes.ts`). */
    lane: optional(Schema.String),
    /** The name of its group. */
    group: optional(Schema.String),
    /** The id of the schedule that has added it, and its planned time. */
    occurrence: optional(Schema.Struct({ schedule: Schema.String, at: Schema.Date })),
    /** Of a debounced job: the latest time to which offers may postpone it. */
    deadline: optional(Schema.Date),
    /** The fields of the debounced job that follows this one, which was running at its offer (`jobs/debounce.ts`). */
    next: optional(
      Schema.Struct({ item: optional(Schema.String), deadline: optional(Schema.Date) })
    )
  }),
  indexes: [{ name: "due", keys: ["state", "queue", "at", "position"] }]
}) {}
export type Job = Collection.Type<typeof Jobs>

/** One per schedule of a queue. The collection exists only in a cloud that has had one. */
export class Schedules extends Collection.make(`${prefix}schedules`, {
  document: Schema.Struct({
    /** The hash of `name` and `id`. */
    _id: Schema.String,
    /** The queue's name. */
    name: Schema.String,
    id: Schema.String,
    /** The payload of its jobs, as JSON. */
    element: Schema.String,
    timing: Schema.Union([
      Schema.Struct({ cron: Schema.String, zone: Schema.String }),
      Schema.Struct({ everyMs: Schema.Number, offsetMs: Schema.Number })
    ]),
    overlap: Schema.Literals(["skip", "allow"]),
    catchUp: Schema.Literals(["once", "all"]),
    lane: optional(Schema.String),
    group: optional(Schema.String),
    ownerCollection: optional(Schema.String),
    ownerId: optional(Schema.String),
    isPaused: Schema.Boolean,
    /** Set if a runner has paused it. */
    pausedBecause: optional(Schema.String),
    /** The planned time of the next occurrence. */
    at: Schema.Date,
    /** `at` as a local time, by the zone rules of the node that has planned it. */
    localMs: optional(Schema.Number),
    /** The planned time of the latest job. */
    lastAt: optional(Schema.Date),
    /** How many occurrences were skipped since that job, because it was still open. */
    skipped: optional(Schema.Number),
    /** The crashes that have used up the attempts of a job. The next job starts with them. */
    history: optional(Schema.Struct({ deliveries: Schema.Number, strikes: Schema.Number }))
  }),
  indexes: [
    { name: "due", keys: ["isPaused", "at"] },
    { name: "list", keys: ["name", "id"] },
    { name: "group", keys: ["name", "group", "id"] },
    { name: "owner", keys: ["ownerCollection", "ownerId"] }
  ]
}) {}
export type Schedule = Collection.Type<typeof Schedules>

export const exists = ({ host }: Database["Service"], collection: string): boolean =>
  Tree.get(host!.current().collections, collection) !== undefined

/** Every job is in every index, so each of these is built only when the first job needs it. */
export const jobIndexes = {
  line: { name: "line", keys: ["key", "state", "offeredAt", "position"] },
  lanes: { name: "lanes", keys: ["state", "lane", "at", "position"] },
  claims: { name: "claims", keys: ["queue", "claim", "state", "lane"] }
} as const
type JobIndex = (typeof jobIndexes)[keyof typeof jobIndexes]

export const hasIndex = ({ host }: Database["Service"], { name }: JobIndex): boolean =>
  Tree.get(host!.current().collections, Jobs.collection)?.indexes.some(
    (index) => index.name === name
  ) === true

export const createIndex = (database: Database["Service"], index: JobIndex) =>
  hasIndex(database, index)
    ? Effect.void
    : Effect.asVoid(
        IndexBuilds.run(database.documents, {
          _tag: "CreateIndex",
          collection: Jobs.collection,
          index
        })
      )

/** So many hashes fit into 16 KiB. */
export const idsPerFilterMax = 400

/** The options of a read from this node's replica, which has all writes of this node. */
export const fromLocalReplica = { consistency: "local" } as const

/** Opens a collection whose reads fail on an undecodable document, which would otherwise seem missing. */
export const open = <S extends Collection.DocumentSchema>(
  collection: Collection.Collection<string, S>
) =>
  Effect.map(Database, ({ documents }) =>
    Collection.over(documents, collection, { onUndecodable: "fail" })
  )

/** The values of the first of `paths`, which follow those of `filter` in an index. Reads one document for each. */
export const valuesOf = Effect.fnUntraced(function* (
  documents: Documents,
  { collection }: Collection.Any,
  filter: Fields,
  ...paths: readonly [string, ...Array<string>]
) {
  const [path] = paths
  const sort = paths.map((each) => [each, 1] as const)
  const values: Array<string> = []
  while (true) {
    const after = values.length === 0 ? {} : { [path]: { $gt: values.at(-1)! } }
    const query = { collection, filter: { ...filter, ...after }, sort }
    const { found } = yield* documents.read(query, { ...fromLocalReplica, limit: 1 })
    if (found.length === 0) return values
    values.push(found[0]!.document[path] as string)
  }
})

export const isTransient = (error: unknown): boolean =>
  ["Unavailable", "Ambiguous", "Overloaded"].some((tag) => Predicate.isTagged(error, tag))

/** Retries without limit, also after `Ambiguous`, when a write of `effect` may have taken effect. */
export const retryTransient = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(effect, isTransient, () => Effect.delay(retryTransient(effect), "200 millis"))

/** Reads a document from this node's replica. */
export const getLocal = <A>({ getAll }: Database["Service"], collection: string, id: string) =>
  Effect.map(
    Effect.orDie(retryTransient(getAll(collection, [id], fromLocalReplica))),
    ([found]) => (found ?? undefined) as Found<A> | undefined
  )

/** Creates the five collections. Retries until the log has a leader. */
export const createAll = Effect.gen(function* () {
  const { documents } = yield* Database
  // Not by `create`, which would warn of `jobIndexes`. Another node may add those at any time.
  const createJobs = documents
    .execute({ _tag: "CreateCollection", collection: Jobs.collection, indexes: Jobs.indexes })
    .pipe(
      Effect.catchTag("CollectionExists", () => Effect.void),
      retryTransient
    )
  const others = ([Leases, Locks, Requests, Replies] as ReadonlyArray<Collection.Any>).map(
    (collection) => Effect.flatMap(open(collection), ({ create }) => retryTransient(create))
  )
  yield* Effect.all([...others, createJobs], { concurrency: "unbounded", discard: true })
})

/** Tests the error of the operation that failed, whether it ran alone or in a batch. */
export const hasReason =
  (...tags: ReadonlyArray<WriteError["_tag"]>) =>
  (error: WriteError): boolean =>
    tags.includes((error._tag === "BatchRefused" ? error.reason : error)._tag)

export const isDuplicate = hasReason("DuplicateKey")

/** The document is gone, or has changed so that the write no longer applies. */
export const isObsolete = hasReason("DocumentNotFound", "ConditionFailed", "RevisionMismatch")

export const ignoreObsolete = (write: Effect.Effect<unknown, WriteError>) =>
  Effect.catchIf(Effect.asVoid(write), isObsolete, () => Effect.void)

const encoder = new TextEncoder()

/**
 * Serializes `value`, or fails if it exceeds `bytesMax`. `what` names the value in the error. The default
 * limit leaves room for the other fields in a document of 512 KiB.
 */
export const toJson = (
  what: string,
  value: unknown,
  bytesMax = 500 * 1024
): Effect.Effect<string, MessageTooLarge> => {
  const length = JsonMarks.lengthAtLeast(value)
  if (length > bytesMax) return Effect.fail(new MessageTooLarge({ what, bytes: length, bytesMax }))
  const text = JsonMarks.stringify(value)
  // Even when escaped again, a character takes less than four bytes.
  if (text.length * 4 <= bytesMax) return Effect.succeed(text)
  // The database measures a document as JSON, in which the text is escaped once more.
  const bytes = encoder.encode(JSON.stringify(text)).length
  return bytes <= bytesMax
    ? Effect.succeed(text)
    : Effect.fail(new MessageTooLarge({ what, bytes, bytesMax }))
}
