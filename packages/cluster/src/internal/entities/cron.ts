/**
 * Guards the runs of Effect's `ClusterCron`: a run at a time that the schedule no longer has is skipped, and so is one
 * that comes too late (`cronOrder.ts`). Every skip is reported, and a repeated run does not repeat its writes (WF15).
 *
 * A run's writes take effect at once, so that it can read them and handle their errors. Each goes with a
 * _receipt_: a document among the run's replies, whose id is a hash of the write.
 */
import { Database } from "@distri/core/database/node/Database"
import type { WriteError } from "@distri/core/database/protocol/DatabaseError"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import type * as Entity from "effect/cluster/Entity"
import * as Context from "effect/Context"
import * as Cron from "effect/Cron"
import type * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { ShardLost } from "../../ClusterError.ts"
import {
  fromLocalReplica,
  open,
  Replies,
  Requests,
  retryTransient
} from "../storage/collections.ts"
import { cronPrefix } from "../storage/effectInternals.ts"
import { dateOf, hashOf, hashOfWrites } from "../storage/envelopes.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import { makeIsPassedOver } from "./cronOrder.ts"
import * as CronZone from "./cronZone.ts"
import { CurrentMessage, type Guard, type Handlers, type Message } from "./entities.ts"
import { updateOf } from "./requestUpdates.ts"
import { RawDatabase } from "@distri/core/database/node/RawDatabase"

type Write = (operations: ReadonlyArray<SingleOperation>) => Effect.Effect<void, WriteError>

/** How `ClusterDistri.write` writes while a cron run lasts. */
export const CurrentRun = Context.Reference<{ write?: Write | undefined }>(
  "@distri/cluster/CronRun",
  { defaultValue: () => ({}) }
)

/** A batch has 100 operations, of which a receipt and the fence take three. */
export const guardedOperationsMax = 97

export const make = Effect.fnUntraced(function* (ownership: Ownership) {
  const { documents } = yield* Database
  const requests = yield* open(Requests)
  const writerOf = yield* makeWriter(ownership)
  const fixZone = yield* CronZone.make
  const isPassedOver = yield* makeIsPassedOver
  const missedAfter = yield* makeMissedAfter
  let skipCount = 0

  const report = Effect.fnUntraced(
    function* (name: string, id: string, skipped: string) {
      skipCount++
      yield* Effect.logWarning(`the cron job ${name} skipped ${skipped}`)
      const found = yield* requests.get(id, fromLocalReplica)
      if (Option.isSome(found))
        yield* documents.execute(updateOf(found.value, { set: { skipped } }))
    },
    (write) => Effect.ignore(write)
  )

  const withChecks = (...[handlers, { protocol, type }]: Parameters<Guard>): Handlers => {
    const schedule = Context.getOrUndefined(protocol.annotations, ClusterCron.CronSchedule)
    if (schedule === undefined) return handlers
    const name = type.slice(cronPrefix.length)
    const call = (tag: string, request: Entity.Request<never>) =>
      handlers[tag]!(request) as Effect.Effect<void>
    const run = Effect.fnUntraced(function* (request: Entity.Request<never>) {
      const id = String(request.requestId)
      const at = dateOf((request.payload as { dateTime: DateTime.Utc }).dateTime.epochMilliseconds)
      if (!isScheduled(schedule.cron, at)) {
        yield* report(name, id, `${at.toISOString()}, because its schedule has changed`)
        // Schedules the next run, unless another run of this schedule has.
        return yield* call("start", request)
      }
      const isOnSchedule = (time: Date) => isScheduled(schedule.cron, time)
      if (!schedule.calculateNextRunFromPrevious && (yield* isPassedOver(type, id, isOnSchedule))) {
        const times = [at, ...(yield* missedAfter(type, schedule.cron, at))]
        yield* report(name, id, `${describeTimes(times)}, ${becauseLate}`)
        return yield* call("start", request)
      }
      const isTooOld =
        (yield* Clock.currentTimeMillis) - at.getTime() >
        Duration.toMillis(schedule.skipIfOlderThan)
      const current: { write?: Write | undefined } = { write: writerOf((yield* CurrentMessage)!) }
      yield* call("run", request).pipe(
        Effect.provideService(CurrentRun, current),
        Effect.ensuring(Effect.sync(() => (current.write = undefined)))
      )
      const missed = schedule.calculateNextRunFromPrevious
        ? []
        : yield* missedAfter(type, schedule.cron, at)
      if (isTooOld)
        yield* report(name, id, `${describeTimes([at, ...missed])}, because of skipIfOlderThan`)
      else if (missed.length > 0)
        yield* report(name, id, `${describeTimes(missed)}, ${becauseLate}`)
    })
    return { ...handlers, run }
  }
  const guard: Guard = (handlers, entity) => Effect.succeed(withChecks(handlers, entity))
  const prepare = ({ protocol, type }: Parameters<Guard>[1]) => {
    const schedule = Context.getOrUndefined(protocol.annotations, ClusterCron.CronSchedule)
    return schedule === undefined ? Effect.void : fixZone(type.slice(cronPrefix.length), schedule)
  }
  return { prepare, guard, skipCount: () => skipCount }
})

const becauseLate = "because the run before began or ended too late"

/** The times that have passed since `at`, up to the one that its run has scheduled. */
const makeMissedAfter = Effect.map(open(Requests), (requests) =>
  Effect.fnUntraced(function* (entityType: string, cron: Cron.Cron, at: Date) {
    const passed = timesAfter(cron, at, yield* Clock.currentTimeMillis)
    for (const [index, time] of passed.entries()) {
      const stored = requests.count(
        { entity: hashOf(entityType, time.toISOString()) },
        fromLocalReplica
      )
      if ((yield* Effect.orElseSucceed(stored, () => 0)) > 0) return passed.slice(0, index)
    }
    return passed
  })
)

/** A time that a change of the clocks has left out is moved, and so does not match. */
export const isScheduled = (cron: Cron.Cron, at: Date): boolean =>
  Cron.match(cron, at) ||
  timesAfter(cron, dateOf(at.getTime() - 3 * 3_600_000), at.getTime(), Infinity).some(
    (time) => time.getTime() === at.getTime()
  )

const timesListedMax = 100

const timesAfter = (cron: Cron.Cron, after: Date, untilMs: number, limit = timesListedMax) => {
  const times: Array<Date> = []
  for (const time of Cron.sequence(cron, after)) {
    if (time.getTime() > untilMs || times.length >= limit) break
    times.push(time)
  }
  return times
}

const describeTimes = (times: ReadonlyArray<Date>): string => {
  const first = times[0]!.toISOString()
  if (times.length === 1) return first
  return `${times.length >= timesListedMax ? "at least " : ""}${times.length} runs from ${first}`
}

const makeWriter = Effect.fnUntraced(function* ({ fence }: Ownership) {
  const { documents } = yield* RawDatabase
  const replies = yield* open(Replies)
  // A run may make the same write several times, so each takes a receipt that this attempt has not.
  return ({ id: request, shard, used: taken }: Message): Write =>
    Effect.fnUntraced(function* (operations) {
      const hash = hashOfWrites(operations)
      let _id = hashOf(request, hash)
      while (taken.has(_id)) _id = hashOf(_id)
      taken.add(_id)
      const document = { _id, request, sequence: -1, reply: "" }
      const receipt = { _tag: "AddDocument", collection: Replies.collection, document } as const
      const lost = Effect.die(new ShardLost({ shard }))
      const checks = fence(shard) ?? (yield* lost)
      if (Option.isSome(yield* Effect.orDie(retryTransient(replies.get(_id, fromLocalReplica)))))
        return
      yield* documents
        .execute({ _tag: "Batch", operations: [...operations, ...checks, receipt] })
        .pipe(
          Effect.tapError(() => Effect.sync(() => taken.delete(_id))),
          Effect.catchTag("BatchRefused", (error) => {
            if (error.position < operations.length) return Effect.fail(error)
            return error.reason._tag === "DuplicateKey" ? Effect.void : lost
          })
        )
    })
})
