/**
 * Implements the read operations of Effect Cluster's `MessageStorage`, on the collections of
 * `collections.ts`. "Envelope" and "chunk" (one part of a streamed reply) are Effect Cluster's terms.
 *
 * Even a local read fails while an engine that keeps the documents is down. Those reads wait whose failure would
 * lose a claimed message, or end a run as a defect.
 */
import { Database } from "@distri/database/node/Database"
import type { ReadError } from "@distri/database/protocol/DatabaseError"
import type { Found } from "@distri/database/protocol/Documents"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import type * as MessageStorage from "effect/cluster/MessageStorage"
import type * as Reply from "effect/cluster/Reply"
import { Snowflake } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  open,
  Replies,
  type Request,
  Requests,
  retryTransient
} from "../storage/collections.ts"
import { envelopeOf, hashOf, hashOfEntity } from "../storage/envelopes.ts"
import { hasUnacknowledgedChunk } from "./pure/Inbox.ts"

const replyOf = ({ document }: { readonly document: { readonly reply: string } }): Reply.Encoded =>
  JsonMarks.parse(document.reply) as Reply.Encoded

const idsPerReadMax = 1000

const makeReadsById = Effect.map(Database, (database) => {
  /** Reads the documents that exist. Skips schema decoding, because callers poll this often for a reply. */
  const getAll = Effect.fnUntraced(function* (
    collection: string,
    ids: ReadonlyArray<string | Snowflake>
  ) {
    const all: Array<Found | null> = []
    while (all.length < ids.length) {
      // The database may return only the first documents, so continue after those that were read.
      const pageIds = ids.slice(all.length, all.length + idsPerReadMax).map(String)
      all.push(...(yield* database.getAll(collection, pageIds, fromLocalReplica)))
    }
    return all.filter((found) => found !== null)
  })
  const findRequests = (ids: ReadonlyArray<string | Snowflake>) =>
    getAll(Requests.collection, ids) as Effect.Effect<Array<Found<Request>>, ReadError>
  const getRequests = (ids: ReadonlyArray<string | Snowflake>) =>
    Effect.map(retryTransient(findRequests(ids)), (all) => all.map(({ document }) => document))
  /** The last replies of those requests that have one, by the id of the request. */
  const lastRepliesOf = (all: ReadonlyArray<Request>) =>
    Effect.map(
      getAll(
        Replies.collection,
        all.flatMap(({ lastReply }) => lastReply ?? [])
      ),
      (found) =>
        new Map(found.map((each) => [each.document["request"] as string, replyOf(each as never)]))
    )
  return { findRequests, getRequests, lastRepliesOf }
})

export type MessageReads = Effect.Success<typeof make>

export const make = Effect.gen(function* () {
  const database = yield* Database
  const [requests, replies] = [yield* open(Requests), yield* open(Replies)]

  const { findRequests, getRequests, lastRepliesOf } = yield* makeReadsById
  const byPrimaryKey = (key: string) =>
    Effect.map(requests.read({ filter: { primaryKey: hashOf(key) } }), ({ found }) =>
      Option.fromNullishOr(found[0]?.document)
    )
  const lastReplyOf = ({ lastReply }: Request) =>
    lastReply === undefined
      ? Effect.succeedNone
      : Effect.map(retryTransient(replies.get(lastReply, fromLocalReplica)), Option.map(replyOf))
  const withLastReply = (request: Request) =>
    Effect.map(lastReplyOf(request), (lastSentReply) => ({
      envelope: envelopeOf(request) as Envelope.Encoded,
      lastSentReply
    }))
  /** The replies whose sequence number is above `sequence`. */
  const repliesAfter = (request: Request, sequence = -1) => {
    const hasChunks = request.sent !== undefined
    // A request without chunks has at most one reply.
    if (!hasChunks) return Effect.map(lastReplyOf(request), Option.toArray)
    const filter = { request: request._id, sequence: { $gt: sequence } }
    return replies
      .stream({ filter, sort: [["sequence", 1]] }, fromLocalReplica)
      .pipe(Stream.map(replyOf), Stream.runCollect)
  }

  const operations = {
    requestIdForPrimaryKey: (key) =>
      byPrimaryKey(key).pipe(
        Effect.map(Option.map(({ _id }) => Snowflake(_id))),
        PersistenceError.refail
      ),
    requestsForAddress: ({ address, tag }) =>
      requests.stream({ filter: { entity: hashOfEntity(address) } }).pipe(
        Stream.map(({ document }) => envelopeOf(document)),
        Stream.filter((envelope) => envelope.tag === tag),
        Stream.runCollect,
        PersistenceError.refail
      ),
    // Needs no barrier: Effect Cluster polls this until there is a reply, so a stale read is harmless.
    repliesFor: Effect.fnUntraced(function* (ids) {
      const answered = (yield* getRequests(ids)).filter(({ lastReply }) => lastReply !== undefined)
      return (yield* Effect.forEach(answered, (each) =>
        repliesAfter(each, each.ack?.sequence)
      )).flat()
    }, PersistenceError.refail),
    repliesForUnfiltered: Effect.fnUntraced(function* (ids) {
      yield* database.barrier
      return (yield* Effect.forEach(yield* getRequests(ids), (each) => repliesAfter(each))).flat()
    }, PersistenceError.refail),
    unprocessedMessagesById: Effect.fnUntraced(function* (ids, nowMs) {
      yield* database.barrier
      const due = (yield* getRequests(ids)).filter(
        (each) => each.isPending && each.deliverAt <= nowMs && !hasUnacknowledgedChunk(each)
      )
      return yield* Effect.forEach(due, withLastReply)
    }, PersistenceError.refail)
  } satisfies Partial<MessageStorage.Encoded>
  return {
    operations,
    findRequests,
    getRequests,
    byPrimaryKey,
    lastReplyOf,
    lastRepliesOf,
    withLastReply
  }
})
