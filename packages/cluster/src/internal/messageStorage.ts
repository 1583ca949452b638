/**
 * Implements Effect Cluster's `MessageStorage` for one runner (the host of entities on a node). The writes
 * are here, and the other operations are in `messageReads.ts` and `delivery.ts`.
 *
 * Each request and each reply is one document. `collections.ts` defines their fields, a stored format. A
 * reply is either a `Chunk` of a stream, or the final result (`WithExit`).
 */
import { Database } from "@distri/core/database/Database"
import type { WriteError } from "@distri/core/database/DatabaseError"
import type { Found } from "@distri/core/database/Documents"
import type { SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { MessageTooLarge, ShardLost } from "../ClusterError.ts"
import {
  type CheckQuota,
  hashOf,
  ignoreObsolete,
  fromLocalReplica,
  open,
  reasonOf,
  Replies,
  type Request,
  Requests,
  toJson
} from "./collections.ts"
import * as Delivery from "./delivery.ts"
import * as MessageReads from "./messageReads.ts"
import type { Fence } from "./runnerStorage.ts"
import * as Transaction from "./transaction.ts"

const { Duplicate, Success } = MessageStorage.SaveResultEncoded

export const make = Effect.fnUntraced(function* (fence: Fence, checkQuota: CheckQuota) {
  const { documents } = yield* Database
  const reads = yield* MessageReads.make
  const delivery = yield* Delivery.make(reads, fence)
  const saveRequest = yield* makeSaveRequest(reads, checkQuota)
  const saveControl = yield* makeSaveControl
  const clearReplies = yield* makeClearReplies
  const deleteRequests = yield* makeDeleteRequests

  const base = yield* MessageStorage.makeEncoded({
    ...reads.operations,
    ...delivery.operations,
    saveEnvelope: ({ deliverAt, envelope, primaryKey }) =>
      envelope._tag === "Request"
        ? saveRequest(envelope, primaryKey, deliverAt)
        : Effect.as(saveControl(envelope), Success()),
    saveReply: yield* makeSaveReply(fence),
    clearReplies: Effect.fnUntraced(function* (id, options) {
      yield* clearReplies(String(id), options?.expectedReplyId?.toString())
      // Only an unconditional clear forces a new delivery: a conditional one may have changed nothing.
      if (options?.expectedReplyId === undefined) yield* delivery.operations.resetRequests([id])
    }),
    clearAddress: (address) =>
      deleteRequests({ filter: { entity: MessageReads.hashOfEntity(address) } }, Infinity),
    deleteProcessed: ({ completedBefore, entityType, limit }) => {
      // A filter accepts only finite numbers. The negation also catches NaN.
      if (!(completedBefore > -Infinity)) return Effect.succeed(0)
      const finishedAt = { $lt: Math.min(completedBefore, Number.MAX_VALUE) }
      const filter = { isPending: false, entityType, finishedAt }
      return deleteRequests({ filter, sort: [["finishedAt", 1]] }, limit)
    },
    withTransaction: (effect) => Transaction.run(documents, effect)
  })

  // If `toJson` refuses a reply, saves its error instead, or Effect would rerun the handler forever (WF6).
  const failOversizedReply = Effect.fnUntraced(function* (
    reply: Reply.Reply<any>,
    defect: MessageTooLarge
  ) {
    const { id, requestId } = reply
    yield* Transaction.discard
    yield* base.saveReply(Reply.ReplyWithContext.fromDefect({ id, requestId, defect }))
    if (reply._tag === "WithExit") return
    // The reply was a chunk, so the handler is still running and has to be interrupted.
    yield* Effect.forEach(yield* Effect.orDie(reads.getRequests([requestId])), delivery.interrupt)
  })
  const storage = MessageStorage.MessageStorage.of({
    ...base,
    saveReply: (reply) =>
      Effect.catchDefect(base.saveReply(reply), (defect) =>
        defect instanceof MessageTooLarge
          ? failOversizedReply(reply.reply, defect)
          : Effect.die(defect)
      )
  })
  return { storage, hasWork: delivery.hasWork }
})

/** Unlike `PersistenceError.refail`, leaves defects as they are, so that Effect does not retry them. */
const toPersistenceError = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.mapError(effect, (cause) => new PersistenceError({ cause }))

/**
 * Builds an update of a request. Requests are delivered in the order of `position`, which defaults to the
 * document's revision. An update changes the revision, so `min` stores the original one as `position`.
 */
const updateOf = (
  { document, rev }: Found<Request>,
  changes: Pick<typeof UpdateDocument.Type, "set" | "unset" | "if">
): SingleOperation => ({
  _tag: "UpdateDocument",
  collection: Requests.collection,
  id: document._id,
  min: { position: rev },
  ...changes
})

const makeSaveRequest = Effect.fnUntraced(function* (
  reads: MessageReads.MessageReads,
  checkQuota: CheckQuota
) {
  const { documents } = yield* Database
  const insert = (document: Request) =>
    Transaction.write(documents, [
      { _tag: "AddDocument", collection: Requests.collection, document }
    ])

  /**
   * Finds the request that this one duplicates. Without a primary `key`, that is the stored request with the
   * same id. With one, it may also be a write of the transaction; a document holds the key's hash.
   */
  const findOriginal = Effect.fnUntraced(function* (request: Request, key: string | null) {
    if (key === null) return (yield* reads.getRequests([request._id]))[0]
    for (const write of (yield* Transaction.bufferedWrites) ?? [])
      if (write._tag === "AddDocument" && write.document["primaryKey"] === request.primaryKey)
        return write.document as Request
    return Option.getOrUndefined(yield* reads.byPrimaryKey(key))
  })

  return Effect.fnUntraced(function* (
    envelope: Envelope.PartialRequestEncoded,
    key: string | null,
    deliverAt: number | null
  ) {
    const { address, requestId, tag } = envelope
    const document: Request = {
      _id: requestId,
      envelope: yield* Effect.orDie(toJson(`the request ${address.entityType}.${tag}`, envelope)),
      shard: ShardId.toString(address.shardId),
      entityType: address.entityType,
      entity: MessageReads.hashOfEntity(address),
      primaryKey: key === null ? null : hashOf(key),
      deliverAt: deliverAt ?? 0,
      isPending: true
    }
    const quotaCheck = yield* Effect.result(checkQuota)
    // If the quota allows the insert and no transaction defers it, the insert itself detects a duplicate.
    if (quotaCheck._tag === "Success" && (yield* Transaction.bufferedWrites) === undefined) {
      const added = yield* Effect.result(insert(document))
      if (added._tag === "Success") return Success()
      if (reasonOf(added.failure)._tag !== "DuplicateKey") return yield* added.failure
    }
    const original = yield* findOriginal(document, key)
    if (original !== undefined) {
      const lastReceivedReply = yield* reads.lastReplyOf(original)
      return Duplicate({ originalId: Snowflake.Snowflake(original._id), lastReceivedReply })
    }
    yield* Effect.fromResult(quotaCheck)
    yield* insert(document)
    return Success()
  }, toPersistenceError)
})

/** Saves a control message (an interrupt, or the acknowledgement of a chunk) in its request's document. */
const makeSaveControl = Effect.gen(function* () {
  const { documents } = yield* Database
  const [requests, replies] = [yield* open(Requests), yield* open(Replies)]
  return Effect.fnUntraced(function* (
    envelope: Envelope.AckChunkEncoded | Envelope.InterruptEncoded
  ) {
    const request = yield* requests.get(envelope.requestId)
    if (Option.isNone(request)) return
    const update = (changes: Parameters<typeof updateOf>[1]) =>
      ignoreObsolete(documents.execute(updateOf(request.value, changes)))
    if (envelope._tag === "Interrupt") return yield* update({ set: { interrupt: envelope.id } })
    const { id, replyId } = envelope
    const chunk = yield* replies.get(replyId, fromLocalReplica)
    if (Option.isNone(chunk)) return
    const { sequence } = chunk.value.document
    yield* update({
      set: { ack: { id, replyId, sequence } },
      // Applies only if the chunk was sent, and no later chunk has been acknowledged.
      if: { sent: { $gte: sequence }, "ack.sequence": { $not: { $gt: sequence } } }
    })
  }, toPersistenceError)
})

const makeSaveReply = Effect.fnUntraced(function* (fence: Fence) {
  const { documents } = yield* Database
  const requests = yield* open(Requests)
  return Effect.fnUntraced(function* (reply: Reply.Encoded) {
    const { id, requestId } = reply
    const request = yield* requests.get(requestId, fromLocalReplica)
    // The request was deleted, so no reply is stored, and the handler's writes must not commit (WF4).
    if (Option.isNone(request)) return yield* Transaction.discard
    const { entityType, shard } = request.value.document
    const replyJson = yield* Effect.orDie(toJson(`a result of ${entityType}`, reply))
    // These operations make the batch fail if this runner no longer owns the shard (WF3).
    const fencingChecks = fence(shard)
    if (fencingChecks === undefined) return yield* new ShardLost({ shard })
    // The final reply sorts after all chunks.
    const sequence = reply._tag === "Chunk" ? reply.sequence : Number.MAX_SAFE_INTEGER
    const document = { _id: id, request: requestId, sequence, reply: replyJson }
    const add = { _tag: "AddDocument", collection: Replies.collection, document } as const
    if (reply._tag === "Chunk") {
      const advance = updateOf(request.value, {
        set: { lastReply: id, sent: sequence },
        if: { isPending: true, sent: { $not: { $gte: sequence } } }
      })
      // A chunk bypasses the transaction, because the handler waits for its acknowledgement.
      yield* documents.execute({ _tag: "Batch", operations: [...fencingChecks, advance, add] })
    } else {
      const finishedAt = Snowflake.timestamp(Snowflake.Snowflake(id))
      const finish = updateOf(request.value, {
        set: { lastReply: id, isPending: false, finishedAt },
        unset: ["interrupt"],
        if: { isPending: true }
      })
      yield* Transaction.write(documents, [...fencingChecks, finish, add])
    }
  }, toPersistenceError)
})

/** The database's limit on the documents that one operation matches. */
const matchesMax = 10_000
/** A batch has at most 100 operations: one for each request, and one that deletes their replies. */
const requestsPerBatchMax = 99

const replyDeletionOf = (ids: ReadonlyArray<string>) =>
  ({
    _tag: "DeleteDocuments",
    collection: Replies.collection,
    filter: { request: { $in: ids } }
  }) as const

/**
 * Builds a function that deletes the replies of a request and makes it pending again. With `expectedReplyId`,
 * it does so only if that is still the last reply.
 */
const makeClearReplies = Effect.gen(function* () {
  const { documents } = yield* Database
  const requests = yield* open(Requests)
  const commit = (...operations: ReadonlyArray<SingleOperation>) =>
    documents.execute({ _tag: "Batch", operations })

  return Effect.fnUntraced(function* (id: string, expectedReplyId: string | undefined) {
    const request = Option.getOrUndefined(yield* requests.get(id))
    if (request === undefined) return
    const guard = expectedReplyId === undefined ? {} : { if: { lastReply: expectedReplyId } }
    const unset = ["lastReply", "sent", "ack", "finishedAt"]
    // An interrupt that followed the expected reply is meant for the next run.
    if (expectedReplyId === undefined) unset.push("interrupt")
    const reopen = updateOf(request, { ...guard, set: { isPending: true }, unset })
    const deleteEarlierReplies = commit(updateOf(request, guard), {
      ...replyDeletionOf([id]),
      filter: { request: id, _id: { $ne: request.document.lastReply ?? "" } },
      limit: matchesMax
    })
    // If there are too many replies for one write, deletes some of the earlier ones and tries again.
    const clear: Effect.Effect<unknown, WriteError> = Effect.catchIf(
      commit(reopen, replyDeletionOf([id])),
      (error) => reasonOf(error)._tag === "TooManyMatches",
      () => Effect.andThen(deleteEarlierReplies, clear)
    )
    yield* ignoreObsolete(clear)
  }, toPersistenceError)
})

/** Builds a function that deletes up to `limit` matching requests with their replies, and counts them. */
const makeDeleteRequests = Effect.gen(function* () {
  const { documents } = yield* Database
  const requests = yield* open(Requests)

  /** Returns how many were deleted: none, if one of them has changed since it was read. */
  const deletePage = Effect.fnUntraced(
    function* (found: ReadonlyArray<Found<Request>>) {
      const requestDeletions = yield* Effect.forEach(found, ({ document, rev }) =>
        requests.operations.delete(document._id, { ifRev: rev })
      )
      const replyDeletion = {
        ...replyDeletionOf(found.map(({ document }) => document._id)),
        limit: matchesMax
      }
      let written = yield* documents.execute({
        _tag: "Batch",
        operations: [...requestDeletions, replyDeletion]
      })
      while (written.matched >= matchesMax) written = yield* documents.execute(replyDeletion)
      return found.length
    },
    Effect.catchIf(
      (error) => ["RevisionMismatch", "DocumentNotFound"].includes(reasonOf(error)._tag),
      () => Effect.succeed(0)
    )
  )

  return Effect.fnUntraced(function* (query: Parameters<typeof requests.read>[0], limit: number) {
    let deleted = 0
    while (deleted < limit) {
      const { found } = yield* requests.read(query, {
        limit: Math.min(requestsPerBatchMax, limit - deleted)
      })
      if (found.length === 0) break
      deleted += yield* deletePage(found)
    }
    return deleted
  }, toPersistenceError)
})
