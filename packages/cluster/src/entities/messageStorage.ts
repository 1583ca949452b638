/**
 * Implements Effect Cluster's `MessageStorage` for one runner (the host of entities on a node). The writes
 * are here, and the other operations are in `messageReads.ts` and `delivery.ts`.
 *
 * Each request and each reply is one document. `collections.ts` defines their fields, a stored format. A
 * reply is either a `Chunk` of a stream, or the final result (`WithExit`).
 */
import { Database } from "@distri/database/node/Database"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Clock from "effect/Clock"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { MessageTooLarge, ShardLost } from "../errors/ClusterError.ts"
import {
  fromLocalReplica,
  hasReason,
  ignoreObsolete,
  isDuplicate,
  open,
  Replies,
  type Request,
  Requests,
  toJson
} from "../storage/collections.ts"
import { currentInstance, entityOfInstance } from "../storage/currentWork.ts"
import { cronPrefix, workflowPrefix } from "../storage/effectInternals.ts"
import { hashOf, hashOfEntity, timeOf } from "../storage/envelopes.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import type { CheckQuota } from "../storage/quota.ts"
import { notAhead } from "../storage/retentionClock.ts"
import * as Transaction from "../storage/transaction.ts"
import type { Failures } from "./cron.ts"
import { type Deletion, matchesMax, replyDeletionOf } from "./deletion.ts"
import * as Delivery from "./delivery.ts"
import type { MessageReads } from "./messageReads.ts"
import { troubleFields, updateOf } from "./requestUpdates.ts"
import type * as Screening from "./screening.ts"
import { guardReads } from "./unreadable.ts"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { CurrentReplay } from "../workflows/replay.ts"

const { Duplicate, Success } = MessageStorage.SaveResultEncoded

export interface Options extends Screening.Options {
  readonly reads: MessageReads
  readonly deletion: Deletion
  readonly checkQuota: CheckQuota
  readonly cronFailures?: Failures
  readonly retention: {
    readonly deleteExpired: (beforeMs: number, workflow: string) => Effect.Effect<number, Error>
  }
}

export type Messages = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (options: Options) {
  const { deletion, reads } = options
  const { documents, host } = yield* RawDatabase
  // An operator on another node may have ended it. A caller on this node then has to look into the storage.
  const onHeldEnded = (id: string): Effect.Effect<void> =>
    base.unregisterReplyHandler(Snowflake.Snowflake(id))
  const delivery = yield* Delivery.make(reads, options, onHeldEnded)
  const saveRequest = yield* makeSaveRequest(options)
  const saveControl = yield* makeSaveControl
  const clearReplies = yield* makeClearReplies

  const base: MessageStorage.MessageStorage["Service"] = yield* MessageStorage.makeEncoded({
    ...reads.operations,
    ...delivery.operations,
    saveEnvelope: ({ deliverAt, envelope, primaryKey }) =>
      envelope._tag === "Request"
        ? saveRequest(envelope, primaryKey, deliverAt)
        : Effect.as(saveControl(envelope), Success()),
    saveReply: yield* makeSaveReply(options),
    clearReplies: Effect.fnUntraced(function* (id, { expectedReplyId } = {}) {
      yield* clearReplies(String(id), expectedReplyId?.toString())
      // Only an unconditional clear forces a new delivery: a conditional one may have changed nothing.
      if (expectedReplyId === undefined) yield* delivery.operations.resetRequests([id])
    }),
    clearAddress: (address) =>
      toPersistenceError(Effect.asVoid(deletion.deleteEntity(hashOfEntity(address)))),
    deleteProcessed: (query) =>
      toPersistenceError(deleteProcessed(options, query, host!.current().time)),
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
    ...guardReads(base, reads),
    saveReply: (reply) =>
      Effect.catchDefect(base.saveReply(reply), (defect) =>
        defect instanceof MessageTooLarge
          ? failOversizedReply(reply.reply, defect)
          : Effect.die(defect)
      )
  })
  const { awaitEnd, hasWork, pending } = delivery
  return { storage, hasWork, awaitEnd, pending }
})

/** Unlike `PersistenceError.refail`, leaves defects as they are, so that Effect does not retry them. */
const toPersistenceError = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.mapError(effect, (cause) => new PersistenceError({ cause }))

/** For `MessageRetention`. Of a workflow, it deletes only whole runs that have ended (WF10). */
const deleteProcessed = Effect.fnUntraced(function* (
  { deletion, retention }: Options,
  query: Parameters<MessageStorage.Encoded["deleteProcessed"]>[0],
  logMs: number
) {
  const { completedBefore, entityType, limit } = query
  // A filter accepts only finite numbers. The negation also catches NaN.
  if (!(completedBefore > -Infinity)) return 0
  // The caller has subtracted its retention from this node's clock.
  const ownMs = yield* Clock.currentTimeMillis
  const beforeMs = Math.min(completedBefore - (ownMs - notAhead(ownMs, logMs)), Number.MAX_VALUE)
  if (!entityType.startsWith(workflowPrefix))
    return yield* deletion.deleteMessages(entityType, beforeMs, limit)
  return yield* retention.deleteExpired(beforeMs, entityType.slice(workflowPrefix.length))
})

const makeSaveRequest = Effect.fnUntraced(function* ({ checkQuota, reads }: Options) {
  const { documents } = yield* Database
  const inGroup = yield* GroupCommit.make
  // In the caller's fiber, so that the database can refuse a message from the body of a transaction.
  const alone: GroupCommit.Commit = ({ operations }) =>
    Effect.asVoid(documents.execute(operations[0]!))
  const insert = (document: Request, isOfRun: boolean) =>
    Transaction.writeWith(isOfRun ? inGroup : alone, {
      checks: [],
      operations: [{ _tag: "AddDocument", collection: Requests.collection, document }],
      length: document.envelope.length
    })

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
    const sender = yield* currentInstance
    const document: Request = {
      _id: requestId,
      envelope: yield* Effect.orDie(toJson(`the request ${address.entityType}.${tag}`, envelope)),
      shard: ShardId.toString(address.shardId),
      entityType: address.entityType,
      entity: hashOfEntity(address),
      primaryKey: key === null ? null : hashOf(key),
      deliverAt: deliverAt ?? 0,
      isPending: true,
      run: sender === undefined ? null : entityOfInstance(sender)
    }
    const pass = Option.getOrUndefined(yield* Effect.serviceOption(CurrentReplay))?.pass
    // A pass may get further than the body did. Each replay sends a message without a key anew, and so may it.
    if (pass !== undefined && (key === null ? !pass.goal : !(yield* findOriginal(document, key))))
      return yield* pass.park
    const isFollowUp = sender !== undefined || address.entityType.startsWith(cronPrefix)
    const quotaCheck = yield* Effect.result(checkQuota(isFollowUp))
    // If the quota allows the insert and no transaction defers it, the insert itself detects a duplicate.
    if (quotaCheck._tag === "Success" && (yield* Transaction.bufferedWrites) === undefined) {
      const added = yield* Effect.result(insert(document, sender !== undefined))
      if (added._tag === "Success") return Success()
      if (!isDuplicate(added.failure)) return yield* added.failure
    }
    const original = yield* findOriginal(document, key)
    if (original !== undefined) {
      const lastReceivedReply = yield* reads.lastReplyOf(original)
      return Duplicate({ originalId: Snowflake.Snowflake(original._id), lastReceivedReply })
    }
    yield* Effect.fromResult(quotaCheck)
    yield* insert(document, sender !== undefined)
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
    const replay = Option.getOrUndefined(yield* Effect.serviceOption(CurrentReplay))
    // The run still needs the reply: its next replay awaits the same message (WF106).
    if (envelope._tag === "Interrupt" && replay?.isHalted === true) return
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

const makeSaveReply = Effect.fnUntraced(function* ({ cronFailures, ownership, reads }: Options) {
  const { documents } = yield* Database
  // Not the one of requests, which a full database would take along with a reply.
  const inGroup = yield* GroupCommit.make
  return Effect.fnUntraced(function* (reply: Reply.Encoded) {
    const { id, requestId } = reply
    const [request] = yield* reads.findRequests([requestId])
    // The request was deleted, so no reply is stored, and the handler's writes must not commit (WF4).
    if (request === undefined) return yield* Transaction.discard
    const { entityType, shard } = request.document
    const replyJson = yield* Effect.orDie(toJson(`a result of ${entityType}`, reply))
    // These operations make the batch fail if this runner no longer owns the shard (WF3).
    const fencingChecks = ownership.fence(shard)
    if (fencingChecks === undefined) return yield* new ShardLost({ shard })
    const cause = cronFailures?.get(requestId)
    // A failed cron run gets no reply. It stays pending, so that an operator can retry it with its receipts (WF117).
    if (cause !== undefined) {
      const held = { state: "set-aside", cause, isFailed: true }
      const hold = updateOf(request, { set: { held, hasFailed: true }, if: { isPending: true } })
      yield* inGroup({ checks: fencingChecks, operations: [hold], length: cause.length })
      return void cronFailures!.delete(requestId)
    }
    // The final reply sorts after all chunks.
    const sequence = reply._tag === "Chunk" ? reply.sequence : Number.MAX_SAFE_INTEGER
    const document = { _id: id, request: requestId, sequence, reply: replyJson }
    const add = { _tag: "AddDocument", collection: Replies.collection, document } as const
    if (reply._tag === "Chunk") {
      const advance = updateOf(request, {
        set: { lastReply: id, sent: sequence },
        if: { isPending: true, sent: { $not: { $gte: sequence } } }
      })
      // A chunk bypasses the transaction, because the handler waits for its acknowledgement.
      yield* documents.execute({ _tag: "Batch", operations: [...fencingChecks, advance, add] })
    } else {
      const finish = updateOf(request, {
        set: { lastReply: id, isPending: false, finishedAt: timeOf(id) },
        unset: ["interrupt", ...troubleFields],
        if: { isPending: true }
      })
      yield* Transaction.writeWith(inGroup, {
        checks: fencingChecks,
        operations: [finish, add],
        length: replyJson.length
      })
    }
  }, toPersistenceError)
})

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
    const unset = ["lastReply", "sent", "ack", "finishedAt", "held", "awaits"]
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
      hasReason("TooManyMatches"),
      () => Effect.andThen(deleteEarlierReplies, clear)
    )
    yield* ignoreObsolete(clear)
  }, toPersistenceError)
})
