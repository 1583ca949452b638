/**
 * Guards the runs of Effect's `ClusterCron`: a run at a time that the schedule no longer has is skipped, and so is one
 * that comes too late (`cronOrder.ts`). Every skip is reported, and a repeated run does not repeat its writes (WF15).
 * After an outage, the latest missed time runs instead of the stored one (WF118), and a run that fails stays (WF117).
 *
 * A run's writes take effect at once, so that it can read them and handle their errors. Each goes with a
 * _receipt_: a document among the run's replies, whose id is a hash of the write.
 */
import * as Clock from "effect/Clock"
import * as ClusterCron from "effect/cluster/ClusterCron"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import { combine, Supervisor } from "effect/Supervisor"
import type { CronSchedule } from "effect/cluster/ClusterCron"
import * as Schema from "effect/Schema"
import { Database } from "@distri/database/node/Database"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import * as Collection from "@distri/database/collection/Collection"
import { ShardLost } from "../errors/ClusterError.ts"
import {
  fromLocalReplica,
  getLocal,
  open,
  prefix,
  Replies,
  type Request,
  Requests,
  retryTransient
} from "../storage/collections.ts"
import { cronPrefix } from "../storage/effectInternals.ts"
import { dateOf, hashOf, hashOfWrites, textOfCause, timeOf } from "../storage/envelopes.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import { makeIsPassedOver } from "./cronOrder.ts"
import { nextTime } from "./cronTimes.ts"
import { CurrentMessage, type Guard, type Handlers, type Message } from "./entities.ts"
import { updateOf } from "./requestUpdates.ts"

type Write = (operations: ReadonlyArray<SingleOperation>) => Effect.Effect<void, WriteError>

/** How `ClusterDistri.write` writes while a cron run lasts. */
export const CurrentRun = Context.Reference<{ write?: Write | undefined }>(
  "@distri/cluster/CronRun",
  { defaultValue: () => ({}) }
)

/** A `skipIfOlderThan` that skips nothing. Effect subtracts it from a date, so it is finite. */
export const noLimit = Duration.days(1_000_000)

/** A batch has 100 operations, of which a receipt and the fence take three. */
export const guardedOperationsMax = 97

interface Run {
  readonly entity: Parameters<Guard>[1]
  readonly schedule: ClusterCron.CronSchedule["Service"]
  /** The id of its request. */
  readonly id: string
  readonly at: Date
  /** Calls one of Effect's handlers. */
  readonly call: (tag: "run" | "start") => Effect.Effect<void>
}

/** The causes of the runs that have just failed permanently, by request. `messageStorage.ts` stores them (WF117). */
export type Failures = Map<string, string>

export const make = Effect.fnUntraced(function* (ownership: Ownership, failures: Failures) {
  const database = yield* Database
  const { documents } = database
  const requests = yield* open(Requests)
  const perform = yield* makePerform(ownership, failures)
  const fixZone = yield* makeCronZone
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

  const run = Effect.fnUntraced(function* (each: Run) {
    const { at, call, entity, id, schedule } = each
    const { calculateNextRunFromPrevious: runsAll, cron } = schedule
    const { type } = entity
    const name = type.slice(cronPrefix.length)
    // `start` schedules the next run, unless another run of this schedule has.
    const skip = (what: string) => Effect.andThen(report(name, id, what), call("start"))
    const stored = yield* getLocal<Request>(database, Requests.collection, id)
    if (stored?.document.retries !== undefined) return yield* perform(each, stored)
    if (!isScheduled(cron, at))
      return yield* skip(`${at.toISOString()}, because its schedule has changed`)
    const missed = runsAll ? Effect.succeed([]) : missedAfter(type, cron, at)
    if (!runsAll && (yield* isPassedOver(type, id, (time) => isScheduled(cron, time))))
      return yield* skip(`${describeTimes([at, ...(yield* missed)])}, ${becauseLate}`)
    const nowMs = yield* Clock.currentTimeMillis
    if (
      runsLatest(each) &&
      mayBeReplaced(stored?.document) &&
      nextTime(cron, at.getTime()) <= nowMs
    ) {
      yield* send(entity, latestTime(cron, at, nowMs))
      const times = describeTimes([at, ...(yield* missed)])
      return yield* skip(`${times}, because only the latest of several missed runs happens`)
    }
    yield* perform(each, stored)
    const times = yield* missed
    if (isTooOld(each, nowMs))
      yield* report(name, id, `${describeTimes([at, ...times])}, because of skipIfOlderThan`)
    else if (times.length > 0) yield* report(name, id, `${describeTimes(times)}, ${becauseLate}`)
  })

  const prepared = new Map<string, Pick<Run, "entity" | "schedule">>()
  const prepare = (entity: Run["entity"]) => {
    const { protocol, type } = entity
    const schedule = Context.getOrUndefined(protocol.annotations, ClusterCron.CronSchedule)
    if (schedule === undefined) return Effect.void
    prepared.set(type, { entity, schedule })
    const name = type.slice(cronPrefix.length)
    return Effect.andThen(liftDefaultLimit(name, schedule), fixZone(name, schedule))
  }
  return {
    prepare,
    /** Follows a singleton. That of a cron job has the name of its entity, and schedules the first run. */
    afterSingleton: (name: string) =>
      Effect.suspend(() => (prepared.has(name) ? sendLostTime(prepared.get(name)!) : Effect.void)),
    guard: guardOf((each) => Effect.andThen(run(each), sendLostTime(each))),
    skipCount: () => skipCount
  }
})

/** A `ClusterCron` with a limit of its own runs the stored time, as Effect documents. */
const runsLatest = ({ schedule }: Run) => Duration.equals(schedule.skipIfOlderThan, noLimit)

const isTooOld = ({ at, schedule }: Run, nowMs: number) =>
  nowMs - at.getTime() > Duration.toMillis(schedule.skipIfOlderThan)

/**
 * By default, Effect skips a run that is a day late (WF126). A program may also have chosen that limit, so it is lifted
 * only where the latest missed time is always within it.
 */
const liftDefaultLimit = (name: string, schedule: Run["schedule"]) =>
  Effect.sync(() => {
    const { calculateNextRunFromPrevious: runsAll, cron, skipIfOlderThan } = schedule
    if (!Duration.equals(skipIfOlderThan, Duration.days(1))) return
    if (runsAll || cron.days.size + cron.months.size + cron.weekdays.size > 0)
      throw new Error(
        `the ClusterCron ${name} would skip a run that is a day late; to run it however late, add skipIfOlderThan: "10000 days". To skip it, give another limit than the default of one day, such as "25 hours"`
      )
    Object.assign(schedule, { skipIfOlderThan: noLimit })
  })

/** Effect runs `execute` in the first child of its handler, and only logs its failure. */
const notingFailure = (message: Message, run: Effect.Effect<void>) =>
  Effect.withFiber((handler) => {
    let child: unknown
    const own: Supervisor = {
      onStart: (fiber, parent) => void (parent === handler && (child ??= fiber)),
      onEnd: (fiber, exit) => {
        if (fiber === child && Exit.isFailure(exit) && !Exit.hasInterrupts(exit))
          message.failure = textOfCause(exit.cause, undefined)
      },
      onBlock: () => {},
      onUnblock: () => {}
    }
    const outer = handler.getRef(Supervisor)
    return Effect.provideService(run, Supervisor, outer ? combine(outer, own) : own)
  })

/** A retry must not schedule the time after its own again. That run may have been deleted, and all since would repeat. */
const withoutNextRun = ({ entity: { type } }: Run, run: Effect.Effect<void>) =>
  Effect.updateService(run, Sharding, (sharding): Sharding["Service"] => ({
    ...sharding,
    makeClient: (entity) =>
      entity.type === type
        ? Effect.succeed(() => ({ run: () => Effect.void }) as never)
        : sharding.makeClient(entity)
  }))

/** Gives each run of a cron job to `run`, in place of Effect's handler. */
const guardOf =
  (run: (each: Run) => Effect.Effect<unknown, never, Sharding>): Guard =>
  (handlers, entity) =>
    Effect.sync((): Handlers => {
      const schedule = Context.getOrUndefined(entity.protocol.annotations, ClusterCron.CronSchedule)
      if (schedule === undefined) return handlers
      return {
        ...handlers,
        run: (request) =>
          run({
            entity,
            schedule,
            id: String(request.requestId),
            at: dateOf((request.payload as { dateTime: DateTime.Utc }).dateTime.epochMilliseconds),
            call: (tag) => handlers[tag]!(request) as Effect.Effect<void>
          })
      }
    })

/** Returns the function that calls the handler of a run. */
const makePerform = Effect.fnUntraced(function* (ownership: Ownership, failures: Failures) {
  const { documents } = yield* Database
  const writerOf = yield* makeWriter(ownership)
  return Effect.fnUntraced(function* (each: Run, stored: Found<Request> | undefined) {
    const { call, id, schedule } = each
    const message = (yield* CurrentMessage)!
    message.isRetry = stored?.document.retries !== undefined
    if (runsLatest(each) && stored !== undefined && !stored.document.hasBegun) {
      const marking = documents.execute(updateOf(stored, { set: { hasBegun: true } }))
      // Without the mark, a crash could let a later time replace this run.
      yield* Effect.ignore(marking)
    }
    const current: { write?: Write | undefined } = { write: writerOf(message) }
    const isSkipped = isTooOld(each, yield* Clock.currentTimeMillis)
    if (isSkipped && message.isRetry)
      message.failure = "it cannot be retried, because it is older than skipIfOlderThan"
    const running = isSkipped ? call("run") : notingFailure(message, call("run"))
    const hasNext = schedule.calculateNextRunFromPrevious && stored?.document.hasFailed === true
    yield* (hasNext ? withoutNextRun(each, running) : running).pipe(
      Effect.provideService(CurrentRun, current),
      Effect.ensuring(Effect.sync(() => (current.write = undefined)))
    )
    if (message.failure === undefined) failures.delete(id)
    else failures.set(id, message.failure)
  })
})

/** A run that was stored when it was already due is itself a replacement. Replacing it too could go on for ever. */
const mayBeReplaced = (run: Request | undefined) =>
  run !== undefined && !run.hasBegun && !run.receipts && timeOf(run._id) < run.deliverAt

/** The last time up to `nowMs`. A time that a change of the clocks has moved is found only from an earlier one. */
const latestTime = (cron: Cron.Cron, after: Date, nowMs: number): Date => {
  const from = dateOf(Math.max(after.getTime(), Cron.prev(cron, nowMs).getTime() - 1000))
  return timesAfter(cron, from, nowMs).at(-1)!
}

/** Schedules a run as Effect does, so that a time which is already stored is not added twice. */
const send = (entity: Run["entity"], time: Date) =>
  Effect.flatMap(entity.client, (clientOf) => {
    const { run } = clientOf(time.toISOString()) as unknown as { readonly run: SendRun }
    return run({ dateTime: DateTime.fromDateUnsafe(time) }, { discard: true })
  }).pipe(Effect.sandbox, Effect.retry(Schedule.spaced("1 second")), Effect.orDie)

/** Effect has scheduled the time that `Cron.next` gives. This adds an earlier one that it has missed (WF39). */
const sendLostTime = ({
  entity,
  schedule: { calculateNextRunFromPrevious, cron }
}: Pick<Run, "entity" | "schedule">) =>
  Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    const nextMs = nextTime(cron, nowMs)
    const isLost = !calculateNextRunFromPrevious && nextMs < Cron.next(cron, nowMs).getTime()
    return isLost ? send(entity, dateOf(nextMs)) : Effect.void
  })

type SendRun = (
  payload: object,
  options: { readonly discard: true }
) => Effect.Effect<void, unknown>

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
  for (let ms = after.getTime(); times.length < limit && (ms = nextTime(cron, ms)) <= untilMs;)
    times.push(dateOf(ms))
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

class Settings extends Collection.make(`${prefix}settings`, {
  document: Schema.Struct({ _id: Schema.String, value: Schema.String })
}) {}

/** A machine whose zone has no name that Node.js knows has its present offset. */
export const MachineZone = Context.Reference<DateTime.TimeZone>("@distri/cluster/MachineZone", {
  defaultValue: () =>
    Option.getOrElse(
      DateTime.zoneMakeNamed(`${Intl.DateTimeFormat().resolvedOptions().timeZone}`),
      () =>
        DateTime.zoneMakeOffset(DateTime.toDate(DateTime.nowUnsafe()).getTimezoneOffset() * -60_000)
    )
})

/** The schedules that were written without a zone. Several nodes of one process share them. */
const zoneless = new WeakSet<object>()

/**
 * Makes a `ClusterCron` without a time zone mean the same on every node (WF38). Effect takes the zone of each machine.
 * Instead, the cloud stores that of the first node with such a cron job, and all nodes follow it.
 *
 * Returns a function that gives the cloud's zone to a schedule without one.
 */
const makeCronZone = Effect.gen(function* () {
  const settings = Collection.over((yield* Database).documents, Settings)

  const zoneOfCloud = Effect.fnUntraced(
    function* (own: string) {
      const stored = yield* Effect.catchTag(
        settings.get("zone", { consistency: "local" }),
        "CollectionNotFound",
        () => Effect.as(settings.create, Option.none())
      )
      if (Option.isSome(stored)) return stored.value.document.value
      yield* settings.update("zone", { setOnInsert: { value: own } }, { upsert: true })
      return Option.getOrThrow(yield* settings.get("zone")).document.value
    },
    retryTransient,
    Effect.orDie
  )

  return Effect.fnUntraced(function* (name: string, schedule: CronSchedule["Service"]) {
    if (Option.isSome(schedule.cron.tz) && !zoneless.has(schedule)) return
    zoneless.add(schedule)
    const own = DateTime.zoneToString(yield* MachineZone)
    const zone = yield* zoneOfCloud(own)
    const tz = Option.getOrThrow(DateTime.zoneFromString(zone))
    // Effect reads the schedule from this object whenever it plans a run.
    Object.assign(schedule, { cron: Cron.make({ ...schedule.cron, tz }) })
    if (zone !== own)
      yield* Effect.logWarning(
        `the cron job ${name} names no time zone, so it runs in ${zone}, as on the first node that had such a job, although this machine is in ${own}; name the zone: CronJob.make("${name}", expression, { zone: "${zone}" }, handler)`
      )
  })
})
