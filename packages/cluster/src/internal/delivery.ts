/**
 * Delivers stored requests to the runner, which is Effect Cluster's host of entities on this node.
 *
 * The `Inbox` is an in-memory copy of the pending requests in this node's replica of the database. It also
 * records which of them were already delivered (claimed).
 */
import { Database } from "@distri/core/database/Database"
import type { WatchPoll } from "@distri/core/database/WatchPoll"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import type * as MessageStorage from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { fromLocalReplica, open, type Request, Requests, retryTransient } from "./collections.ts"
import { hashOfEntity, envelopeOf, type MessageReads } from "./messageReads.ts"
import { type Delivery, Inbox } from "./pure/Inbox.ts"
import type { Fence } from "./runnerStorage.ts"

const pendingQuery = { collection: Requests.collection, filter: { isPending: true } }

export const make = Effect.fnUntraced(function* (reads: MessageReads, fence: Fence) {
  const { documents } = yield* Database
  const inbox = new Inbox()
  const refreshInbox = yield* makeRefreshInbox(inbox)
  /** Opens when the runner should read again. */
  const hasWork = Latch.makeUnsafe()
  const nextDueTimer = yield* FiberHandle.make()
  /** The interrupts for requests that are no longer pending, and so cannot be claimed from the inbox. */
  const interrupts: Array<Delivery> = []
  const ownsShard = (shard: string) => fence(shard) !== undefined

  // Wakes the runner when a request becomes pending (`entered`) or changes.
  yield* documents.watch(pendingQuery).pipe(
    Stream.runForEach((event) =>
      (event.kind === "entered" || event.kind === "changed") &&
      ownsShard((event.after as Request).shard)
        ? hasWork.open
        : Effect.void
    ),
    Effect.retry(Schedule.spaced("1 second")),
    Effect.forkScoped
  )

  const operations = {
    unprocessedMessages: Effect.fnUntraced(function* (shards, nowMs, options) {
      yield* refreshInbox
      const entities = options?.addresses && new Set(options.addresses.map(hashOfEntity))
      const claimed = inbox.claim(shards, nowMs, options?.limit ?? Infinity, entities)
      const waitMs = inbox.nextDueMs(shards, nowMs) - nowMs
      if (waitMs < Infinity)
        yield* FiberHandle.run(nextDueTimer, Effect.delay(hasWork.open, waitMs))
      return yield* Effect.forEach([...claimed, ...interrupts.splice(0)], ({ kind, request }) =>
        kind === "Request"
          ? reads.withLastReply(request)
          : Effect.succeed({
              envelope: controlEnvelopeOf(kind, request),
              lastSentReply: Option.none()
            })
      )
    }, PersistenceError.refail),
    resetRequests: (ids) =>
      Effect.suspend(() => {
        for (const id of ids) inbox.release(String(id))
        return hasWork.open
      }),
    resetAddresses: (entityAddresses) =>
      Effect.sync(() => {
        const shards = entityAddresses.map(({ shardId }) => shardId.toString())
        inbox.releaseShards(shards, new Set(entityAddresses.map(hashOfEntity)))
      }),
    resetShards: (shards) => Effect.sync(() => inbox.releaseShards(shards))
  } satisfies Partial<MessageStorage.Encoded>

  /** Stops the handler of a request that is no longer pending. */
  const interrupt = (request: Request) =>
    Effect.suspend(() => {
      interrupts.push({ kind: "Interrupt", request })
      return hasWork.open
    })
  return { operations, hasWork, interrupt }
})

/** Builds the control message that acknowledges a chunk of the reply, or interrupts the request. */
const controlEnvelopeOf = (_tag: "AckChunk" | "Interrupt", request: Request): Envelope.Encoded => {
  const { address, requestId } = envelopeOf(request)
  // If only this runner interrupts the request, `request.interrupt` is absent, and the request's id is used.
  return _tag === "AckChunk"
    ? { _tag, address, requestId, id: request.ack!.id, replyId: request.ack!.replyId }
    : { _tag, address, requestId, id: request.interrupt ?? requestId }
}

/**
 * Returns an effect that brings `inbox` up to date. It polls, because a watch may lag, and the runner must
 * see everything that this node has applied.
 */
const makeRefreshInbox = Effect.fnUntraced(function* (inbox: Inbox) {
  const { poll, version } = yield* Database
  const requests = yield* open(Requests)
  /** Where the last call stopped reading changes. If undefined, the inbox has to be loaded. */
  let savedPosition: WatchPoll["after"]

  /** Refills the inbox, and returns the position from which to read changes. */
  const load = Effect.gen(function* () {
    // The version is read before the documents, so that the polls see every change made during the load.
    const start = { version: yield* version }
    inbox.clear()
    // The order of the index "state", so that the read needs no sort in memory.
    const sort = [
      ["entityType", 1],
      ["finishedAt", 1]
    ] as const
    const pageSize = 1000
    yield* Stream.runForEach(
      requests.stream(
        { filter: pendingQuery.filter, sort },
        { ...fromLocalReplica, limit: pageSize }
      ),
      ({ document, rev }) => Effect.sync(() => inbox.put(document, rev))
    )
    return start
  })

  return Effect.gen(function* () {
    let position = savedPosition ?? (yield* load)
    // After a failure, such as `ResumeExpired`, the retry or the next call loads everything again.
    savedPosition = undefined
    while (true) {
      const { events, token } = yield* poll({ ...pendingQuery, after: position })
      for (const event of events)
        if (event.kind === "left") inbox.remove(event.id)
        else inbox.put(event.after as Request, event.version)
      position = token
      if (events.length === 0) break
    }
    savedPosition = position
  }).pipe(
    Effect.retry({ while: ({ _tag }) => _tag === "ResumeExpired" }),
    retryTransient,
    Semaphore.makeUnsafe(1).withPermits(1)
  )
})
