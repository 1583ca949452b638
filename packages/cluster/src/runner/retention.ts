/**
 * Makes room, on one node. It deletes finished work after `keepFinished`, and old cron runs in any case (WF10). When
 * space is short, it shrinks finished work (WF50). Both spare failed work (WF117), and sleep while nothing changes
 * and nothing expires.
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import * as Stream from "effect/Stream"
import { makeChanged } from "../storage/changed.ts"
import {
  fromLocalReplica,
  isTransient,
  Leases,
  open,
  prefix,
  type Request,
  Requests,
  valuesOf
} from "../storage/collections.ts"
import { cronPrefix, workflowPrefix } from "../storage/effectInternals.ts"
import type { JobRetention } from "../jobs/retention.ts"
import type { Deletion } from "../entities/deletion.ts"
import { makeMeasure } from "../storage/quota.ts"
import { notAhead } from "../storage/retentionClock.ts"
import * as Sweep from "../storage/sweep.ts"
import type { Retention } from "../workflows/retention.ts"

interface Options {
  readonly keepMs: number
  readonly bytesMax: number
  readonly deletion: Deletion
  readonly jobRetention: JobRetention
  readonly retention: Retention
}

/** So many ended runs of a cron job stay, for an operator to see. */
const cronRunsKept = 20
/** An ended cron run blocks its time, which a node whose clock is behind may schedule again. */
const cronKeepMs = 60_000
const cronRunsPerPass = 10_000
/** How full the store is when work shrinks. */
const shrinkAt = 0.6
const shrinkEveryMs = 250

/** Returns the task. */
export const make = Effect.fnUntraced(function* (options: Options) {
  const { keepMs } = options
  const expire = yield* makeLoop(yield* makeExpire(options), {
    everyMs: Num.clamp(keepMs / 10, { minimum: 100, maximum: 10_000 }),
    follows: (collection) => collection.startsWith(prefix) && collection !== Leases.collection
  })
  // Any data may take the room.
  const shrink = yield* makeLoop(yield* makeShrink(options), {
    everyMs: shrinkEveryMs,
    follows: (collection) => collection !== Leases.collection
  })
  return Effect.all([expire, shrink], { concurrency: 2, discard: true })
})

/** Repeats `pass` after changes, and at the time that it returns. */
const makeLoop = Effect.fnUntraced(function* <E extends Error>(
  pass: (hasNews: boolean) => Effect.Effect<number, E>,
  { everyMs, follows }: { readonly everyMs: number; readonly follows: (name: string) => boolean }
) {
  const changed = yield* makeChanged(follows)
  const tryAgain = (error: E) =>
    Effect.gen(function* () {
      yield* changed.open
      if (isTransient(error)) return 0
      yield* Effect.logWarning(
        `finished work was not removed, and is tried again: ${error.message}`
      )
      return yield* Effect.as(Effect.sleep("10 seconds"), 0)
    })
  const turn = Effect.gen(function* () {
    const hasNews = yield* changed.close
    const dueMs = yield* pass(hasNews).pipe(Effect.catch(tryAgain))
    const waitMs = dueMs - (yield* Clock.currentTimeMillis)
    if (waitMs === Infinity) yield* changed.await
    else if (waitMs > 0) yield* Effect.timeoutOption(changed.await, waitMs)
    yield* Effect.sleep(everyMs)
  })
  return Effect.andThen(changed.open, Effect.forever(turn))
})

const makeShrink = Effect.fnUntraced(function* (options: Options) {
  const { bytesMax, jobRetention, retention } = options
  const measure = yield* makeMeasure(bytesMax)
  const sweep = yield* Sweep.make
  const { toShrink } = retention
  const isEnough = Effect.map(measure, ({ fill }) => fill < shrinkAt)
  // A page is about a hundredth of a small store.
  const pageSize = Math.ceil(Math.min(400, bytesMax / 100_000))

  return Effect.fnUntraced(function* (hasNews: boolean) {
    if (yield* isEnough) return Infinity
    const pass = { beforeMs: Infinity, hasNews, pageSize, isEnough }
    for (const range of yield* jobRetention.toDrop) yield* sweep(range, pass)
    yield* sweep(toShrink("completed"), pass)
    yield* sweep(toShrink("cancelled"), pass)
    return Infinity
  })
})

const makeExpire = Effect.fnUntraced(function* (options: Options) {
  const { deletion, jobRetention, keepMs, retention } = options
  const { barrier, documents, host } = yield* Database
  const sweep = yield* Sweep.make
  const deleteCronRuns = yield* makeDeleteCronRuns(deletion)
  const sweepAll = <A, E>(ranges: ReadonlyArray<Sweep.Range<A, E>>, pass: Sweep.Pass) =>
    Effect.map(
      Effect.forEach(ranges, (range) => sweep(range, pass)),
      (times) => Math.min(...times)
    )

  const messagesTo = (entityType: string) => ({
    collection: Requests.collection,
    filter: { isPending: false, entityType },
    order: ["finishedAt"] as const,
    visit: (page: ReadonlyArray<Found<Request>>) => deletion.deleteUnneeded(page)
  })

  return Effect.fnUntraced(function* (hasNews: boolean) {
    // A node that is behind could take a run for deleted whose child it sees.
    yield* barrier
    const nowMs = notAhead(yield* Clock.currentTimeMillis, host!.current().time)
    const ended = { isPending: false }
    const types = yield* valuesOf(documents, Requests, ended, "entityType", "finishedAt")
    for (const type of types) if (type.startsWith(cronPrefix)) yield* deleteCronRuns(type, nowMs)
    const isUnmarking = (yield* sweep(retention.toUnmark, { beforeMs: Infinity, hasNews })) === 0
    if (keepMs === Infinity) return isUnmarking ? 0 : Infinity
    const pass = { beforeMs: nowMs - keepMs, hasNews }
    const ofEntities = types.filter(
      (type) => !type.startsWith(cronPrefix) && !type.startsWith(workflowPrefix)
    )
    const nextEndMs = Math.min(
      yield* sweepAll(retention.toDelete(pass.beforeMs), pass),
      yield* sweepAll(ofEntities.map(messagesTo), pass),
      yield* sweepAll(yield* jobRetention.toDelete("completed"), pass)
    )
    return nextEndMs === 0 || isUnmarking ? 0 : nextEndMs + keepMs
  })
})

const makeDeleteCronRuns = (deletion: Deletion) =>
  Effect.map(
    open(Requests),
    (requests) => (entityType: string, nowMs: number) =>
      requests
        .stream(
          { filter: { isPending: false, entityType }, sort: [["finishedAt", -1]] },
          { ...fromLocalReplica, limit: 1000 }
        )
        .pipe(
          Stream.drop(cronRunsKept),
          Stream.filter(({ document }) => document.finishedAt! < nowMs - cronKeepMs),
          Stream.take(cronRunsPerPass),
          Stream.runCollect,
          Effect.flatMap(deletion.deleteRequests)
        )
  )
