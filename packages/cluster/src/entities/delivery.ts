/**
 * Delivers stored requests to the runner, which is Effect Cluster's host of entities on this node.
 *
 * The `Inbox` is an in-memory copy of the pending requests in this node's replica of the database. It also
 * records which of them were already delivered (claimed).
 */
import * as Clock from "effect/Clock"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import type * as MessageStorage from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Semaphore from "effect/Semaphore"
import { Database } from "@distri/database/node/Database"
import type { WatchPoll } from "@distri/database/protocol/WatchPoll"
import type { Fields } from "@distri/store/value/Value"
import {
  fromLocalReplica,
  open,
  type Request,
  Requests,
  retryTransient
} from "../storage/collections.ts"
import { envelopeOf, hashOfEntity } from "../storage/envelopes.ts"
import { type Delivery, Inbox } from "./pure/Inbox.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { MessageReads } from "./messageReads.ts"
import * as Screening from "./screening.ts"

export const make = Effect.fnUntraced(function* (
  reads: MessageReads,
  options: Screening.Options,
  onHeldEnded: (id: string) => Effect.Effect<void>
) {
  const { ownership, trials } = options
  const { awaitEnd, hasWork, inbox, refresh } = yield* followPending(ownership, onHeldEnded)
  const [nextDueTimer, trialEnd] = [yield* FiberHandle.make(), yield* FiberHandle.make()]
  /** The interrupts for requests that are no longer pending, and so cannot be claimed from the inbox. */
  const interrupts: Array<Pick<Delivery, "kind" | "request">> = []
  const release = (id: string) => {
    inbox.release(id)
    hasWork.openUnsafe()
  }
  const screen = yield* Screening.make(options, { inbox, release, awaitEnd })

  const operations = {
    unprocessedMessages: Effect.fnUntraced(function* (shards, nowMs, { addresses, limit } = {}) {
      yield* refresh
      // A runner that has been frozen may have lost its shards, and not know it yet.
      if (!ownership.isLeaseLive()) return []
      const only = trials.onlyEntities()
      if (only !== undefined)
        yield* FiberHandle.run(trialEnd, Effect.andThen(trials.awaitOpen, hasWork.open))
      const entities = only ?? (addresses && new Set(addresses.map(hashOfEntity)))
      const claimed = inbox.claim(shards, nowMs, limit ?? Infinity, entities)
      const passed = yield* Effect.onError(screen(claimed), () =>
        Effect.sync(() => claimed.forEach(({ request }) => inbox.release(request._id)))
      )
      // Effect takes a short read for the last one.
      if (claimed.length === limit && passed.length < limit) hasWork.openUnsafe()
      const waitMs = inbox.nextDueMs(shards, nowMs) - nowMs
      if (waitMs < Infinity)
        yield* FiberHandle.run(nextDueTimer, Effect.delay(hasWork.open, waitMs))
      return yield* Effect.forEach([...passed, ...interrupts.splice(0)], ({ kind, request }) =>
        kind === "Request"
          ? reads.withLastReply(request)
          : Effect.succeed({
              envelope: controlEnvelopeOf(kind, request),
              lastSentReply: Option.none()
            })
      )
    }, PersistenceError.refail),
    resetRequests: (ids) => Effect.sync(() => ids.map(String).forEach(release)),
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
  const pending = Effect.map(refresh, () => inbox.all)
  return { operations, hasWork, interrupt, awaitEnd, pending }
})

/** Builds the control message that acknowledges a chunk of the reply, or interrupts the request. */
const controlEnvelopeOf = (_tag: "AckChunk" | "Interrupt", request: Request): Envelope.Encoded => {
  const { address, requestId } = envelopeOf(request)
  // If only this runner interrupts the request, `request.interrupt` is absent, and the request's id is used.
  return _tag === "AckChunk"
    ? { _tag, address, requestId, id: request.ack!.id, replyId: request.ack!.replyId }
    : { _tag, address, requestId, id: request.interrupt ?? requestId }
}

const filter = { isPending: true }

/** Well within the second for which the leader then delays nothing. */
const hurryEveryMs = 250

/** Under load, a follower learns of a commit up to 20 ms late, unless it asks the leader to hurry (LM26). */
const makeHurry = Effect.gen(function* () {
  const { host } = yield* Database
  let hurriedAtMs = -Infinity
  return Effect.map(Clock.currentTimeMillis, (nowMs) => {
    if (Math.abs(nowMs - hurriedAtMs) < hurryEveryMs) return
    hurriedAtMs = nowMs
    host?.hurry()
  })
})

/** Fills an inbox, and wakes the runner and the callers whose requests change. */
const followPending = Effect.fnUntraced(function* (
  { fence }: Ownership,
  onHeldEnded: (id: string) => Effect.Effect<void>
) {
  const { documents } = yield* Database
  const hurry = yield* makeHurry
  const inbox = new Inbox()
  const waiters = new Waiters()
  /** Opens when the runner should read again. */
  const hasWork = Latch.makeUnsafe()
  /** The requests that have left the inbox since the last refresh. After a reload, any may have. */
  let ended: Array<string> = []

  const update = yield* makeRefresh({
    filter,
    sort: [
      ["entityType", 1],
      ["finishedAt", 1]
    ],
    clear: () => {
      inbox.clear()
      ended = waiters.ids
    },
    apply: Effect.fnUntraced(function* (changes) {
      for (const { hasLeft, request, rev } of changes) {
        if (hasLeft) {
          inbox.remove(request._id)
          ended.push(request._id)
        } else inbox.put(request, rev)
        const wasHeld = hasLeft && request.held !== undefined
        if (wasHeld) yield* onHeldEnded(request._id)
        if ((!hasLeft || wasHeld) && fence(request.shard) !== undefined) hasWork.openUnsafe()
      }
    })
  })
  const isOver = (id: string) => inbox.get(id) === undefined
  const refresh = Effect.map(update, () => ended.splice(0).forEach((id) => waiters.wake(id)))

  yield* documents.watch({ collection: Requests.collection, filter }).pipe(
    Stream.runForEachArray(() => Effect.andThen(hurry, refresh)),
    Effect.tapError(() => Effect.ignore(refresh)),
    Effect.retry(Schedule.spaced("250 millis")),
    Effect.forkScoped
  )
  /** Waits until the request is no longer pending. It also returns if the inbox had to be loaded anew. */
  const awaitEnd = (id: string): Effect.Effect<void> =>
    Effect.andThen(
      Effect.retry(refresh, Schedule.spaced("250 millis")).pipe(Effect.orDie),
      waiters.wait(id, () => isOver(id))
    )
  return { inbox, hasWork, refresh, awaitEnd }
})

// Keeps something in memory up to date with the requests in this node's replica, and lets fibers wait for it.

export interface Change {
  readonly request: Request
  readonly rev: number
  /** It was deleted, or no longer matches. `request` is then what it was before. */
  readonly hasLeft: boolean
}

export interface Follower<E> {
  readonly filter: Fields
  /** The order of an index that serves `filter`, so that the first read needs no sort in memory. */
  readonly sort: ReadonlyArray<readonly [string, 1]>
  /** Comes before all matching requests are applied anew. */
  readonly clear: () => void
  readonly apply: (changes: ReadonlyArray<Change>) => Effect.Effect<void, E>
}

/** Returns an effect after which `follower` has all that this node has applied. A watch may lag behind that. */
const makeRefresh = Effect.fnUntraced(function* <E extends { readonly _tag: string }>({
  apply,
  clear,
  ...query
}: Follower<E>) {
  const { poll, version } = yield* Database
  const requests = yield* open(Requests)
  const { collection } = Requests
  /** Where the last call stopped reading changes. If undefined, everything has to be loaded. */
  let saved: { readonly position: WatchPoll["after"]; readonly version: number } | undefined

  const load = Effect.gen(function* () {
    // The version is read before the documents, so that the polls see every change made during the load.
    const start = { version: yield* version }
    clear()
    yield* Stream.runForEachArray(
      requests.stream(query as never, { ...fromLocalReplica, limit: 1000 }),
      (page) => apply(page.map(({ document, rev }) => ({ request: document, rev, hasLeft: false })))
    )
    return start
  })

  return Effect.gen(function* () {
    const target = yield* version
    if (saved?.version === target) return
    let position = saved?.position ?? (yield* load)
    // After a failure, such as `ResumeExpired`, the retry or the next call loads everything again.
    saved = undefined
    while (true) {
      const { events, token } = yield* poll({ collection, filter: query.filter, after: position })
      position = token
      if (events.length === 0) break
      yield* apply(
        events.map(({ after, before, kind, version: rev }) => ({
          request: (kind === "left" ? before : after) as Request,
          rev,
          hasLeft: kind === "left"
        }))
      )
      if (events.at(-1)!.version > target) break
    }
    saved = { position, version: target }
  }).pipe(
    Effect.retry({ while: ({ _tag }) => _tag === "ResumeExpired" }),
    retryTransient,
    Semaphore.makeUnsafe(1).withPermits(1)
  )
})

/** Fibers that wait for something with an id. */
export class Waiters {
  readonly #waiting = new Map<string, Set<() => void>>()

  /** Waits for the next `wake`, unless `isDone`. */
  wait(id: string, isDone: () => boolean): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (isDone()) return resume(Effect.void)
      const waiter = () => resume(Effect.void)
      const waiters = this.#waiting.get(id) ?? new Set()
      this.#waiting.set(id, waiters.add(waiter))
      return Effect.sync(() => {
        if (waiters.delete(waiter) && waiters.size === 0 && this.#waiting.get(id) === waiters)
          this.#waiting.delete(id)
      })
    })
  }

  get ids(): Array<string> {
    return Array.from(this.#waiting.keys())
  }

  /** The fibers run before this returns. */
  wake(id: string): void {
    const waiters = this.#waiting.get(id)
    this.#waiting.delete(id)
    for (const waiter of waiters ?? []) waiter()
  }
}
