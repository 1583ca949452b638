/** Changes and reads the schedules of a queue, in a mutation or a query (WF110). `occurrences.ts` adds their jobs. */
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import { strictPayload } from "@distri/rpc/service/strictJson"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { verdictOf } from "../leases/pure/Poison.ts"
import { type Job, Jobs, type Schedule, Schedules, toJson } from "../storage/collections.ts"
import { dateOf, hashOf } from "../storage/envelopes.ts"
import { writeAll } from "../storage/inMutation.ts"
import { refuse } from "../transact/work.ts"
import { laneFor, type Offer, warnIfUnconsumed } from "./offers.ts"
import type { ScheduleInfo, ScheduleOptions, ScheduleQuery } from "./options.ts"
import type { Policy } from "./policy.ts"
import { runnerOfMutation } from "./runners.ts"
import { dueIn, historyOf, itemOf } from "./stored.ts"
import { dueAt, timesOf, timingOf } from "./timing.ts"

const { collection } = Schedules

export interface Definition {
  readonly name: string
  readonly schema: Schema.Codec<unknown, unknown>
  readonly policy: Policy
}

export type Action = "pause" | "resume" | "delete"

const stateFields = [
  "isPaused",
  "pausedBecause",
  "at",
  "localMs",
  "lastAt",
  "skipped",
  "history"
] as const

type Declared = Omit<Schedule, (typeof stateFields)[number]>

export const occurrenceIdOf = ({ id }: Declared, at: Date): string => `${id}@${at.toISOString()}`

/** The job for the planned time `at`. */
export const offerOf = (schedule: Declared, at: Date): Offer => {
  const { group, id, lane, name } = schedule
  return {
    name,
    id: occurrenceIdOf(schedule, at),
    element: elementOf(schedule),
    isCustomId: true,
    laneFields: lane === undefined ? undefined : { lane, ...(group !== undefined && { group }) },
    occurrence: { schedule: id, at }
  }
}

/** The `_id` of its latest job. */
export const lastJobOf = (schedule: Schedule): string | undefined =>
  schedule.lastAt && hashOf(schedule.name, occurrenceIdOf(schedule, schedule.lastAt))

/** Deletes the latest job of each schedule, unless it runs or has ended. */
export const withdrawalOf = (schedules: ReadonlyArray<Schedule>): SingleOperation => {
  const $in = schedules.flatMap((schedule) => lastJobOf(schedule) ?? [])
  // In `$and`, so that the search goes by id.
  const filter = { _id: { $in }, $and: [{ state: "pending" }, { claim: null }] }
  return { _tag: "DeleteDocuments", collection: Jobs.collection, filter }
}

/** Gives the payload of `declared` to the latest job, if that waits for a worker that can read it, and has stored no result. */
const correctionOf = (stored: Schedule, declared: Declared): SingleOperation => {
  const { element, id, laneFields } = offerOf(declared, stored.lastAt!)
  const $and = [
    { state: "pending" },
    { claim: null },
    { waits: { $exists: true } },
    { receipts: null }
  ]
  return {
    _tag: "UpdateDocuments",
    collection: Jobs.collection,
    filter: { _id: lastJobOf(stored)!, $and },
    set: { item: JsonMarks.stringify({ id, element }), ...laneFields },
    ...dueIn(0)
  }
}

/**
 * The writes for the schedule of a job that has failed by crashes. They are never refused. Each further occurrence of a
 * poison job would crash nodes again. A job with few attempts ends before that is proven, so the next one continues.
 */
export const afterCrashes = (job: Job): ReadonlyArray<SingleOperation> => {
  if (job.occurrence === undefined) return []
  const history = historyOf(job)
  const set =
    verdictOf(history) === "set aside"
      ? {
          isPaused: true,
          pausedBecause: `its job ${JSON.stringify(itemOf(job).id)} has crashed nodes`
        }
      : { history: { deliveries: history.crashes, strikes: history.strikes } }
  const filter = { _id: hashOf(job.name!, job.occurrence.schedule) }
  return [{ _tag: "UpdateDocuments", collection, filter, set }]
}

/** Never the time of an earlier job, even if this node's clock is behind. */
const nextAt = (timing: Schedule["timing"], nowMs: number, lastAt?: Date) =>
  dueAt(timing, timesOf(timing).after(Math.max(nowMs, lastAt?.getTime() ?? 0)))

/** The writes of an action. There are none if it changes nothing. */
export const writesOf = (
  action: Action,
  stored: Schedule,
  nowMs: number
): ReadonlyArray<SingleOperation> => {
  const place = { collection, id: stored._id }
  if (action === "delete") return [{ _tag: "DeleteDocument", ...place }, withdrawalOf([stored])]
  if (stored.isPaused === (action === "pause")) return []
  const set = stored.isPaused
    ? { isPaused: false, ...nextAt(stored.timing, nowMs, stored.lastAt) }
    : { isPaused: true }
  return [{ _tag: "UpdateDocument", ...place, set, unset: ["pausedBecause"] }]
}

const writerFor = (name: string) =>
  Effect.flatMap(Effect.serviceOption(DbWrite), (write) =>
    Option.isSome(write)
      ? Effect.succeed(write.value)
      : refuse(
          `only a mutation can change a schedule of the queue ${name}; do that there, in an event consumer, or in a block of transact`
        )
  )

const readerFor = (name: string) =>
  Effect.flatMap(Effect.serviceOption(DbRead), (reader) =>
    Option.isSome(reader)
      ? Effect.succeed(reader.value)
      : refuse(
          `only a query or a mutation can read the schedules of the queue ${name}; in background work, use read(...)`
        )
  )

const find = (name: string, id: string) =>
  Effect.flatMap(readerFor(name), (reader) =>
    Effect.map(
      reader.get(Schedules, hashOf(name, id)),
      (found) => found?.document as Schedule | undefined
    )
  )

export const upsert = Effect.fnUntraced(function* (
  { name, policy, schema }: Definition,
  id: string,
  value: unknown,
  options: ScheduleOptions
) {
  const write = yield* writerFor(name)
  const runner = yield* runnerOfMutation
  runner.queueSchemas.set(name, schema)
  warnIfUnconsumed(runner, name)
  const [_id, { owner, priority }] = [hashOf(name, id), options]
  const timing = yield* timingOf(options, _id)
  if (owner && !(yield* (yield* readerFor(name)).get(owner.collection, owner.id)))
    return yield* refuse(
      `the owner of a schedule of the queue ${name} is not in ${owner.collection.collection}, or the caller may not read it; add the document first`
    )
  const element = yield* Schema.encodeEffect(strictPayload(schema))(value).pipe(
    Effect.mapError(
      ({ message }) => new TypeError(`this is no job of the queue ${name}: ${message}`)
    ),
    Effect.flatMap((json) => toJson(`an element of the queue ${name}`, [json])),
    Effect.orDie
  )
  const [stored, nowMs] = [yield* find(name, id), yield* Clock.currentTimeMillis]
  const declared = {
    _id,
    name,
    id,
    element,
    timing,
    overlap: options.overlap ?? "skip",
    catchUp: options.catchUp ?? "once",
    ...laneFor(name, policy, value, priority),
    // An edit that leaves the owner out must not let the schedule outlive it.
    ...(stored && owner === undefined && Struct.pick(stored, ["ownerCollection", "ownerId"])),
    ...(owner && { ownerCollection: owner.collection.collection, ownerId: owner.id })
  }
  if (stored && Equal.equals(Struct.omit(stored, stateFields), declared)) return false
  const hasSameTiming = stored && Equal.equals(stored.timing, timing)
  // An occurrence that is due already is not lost to a new timing.
  const keepsTime = stored && (hasSameTiming || stored.at.getTime() <= nowMs)
  const state = stored && Struct.pick(stored, stateFields)
  const replace = {
    ...(state ? Struct.omit(state, hasSameTiming ? [] : ["localMs"]) : { isPaused: false }),
    ...declared,
    ...(keepsTime ? { at: stored.at } : nextAt(timing, nowMs, stored?.lastAt))
  }
  // A schedule is refused if its job would be. In a full store, an existing one can still be changed.
  yield* runner.operationsOfOffer(offerOf(declared, replace.at)).pipe(
    Effect.catchIf(
      ({ _tag }) => _tag === "ClusterStorageFull" && stored !== undefined,
      () => Effect.void
    ),
    Effect.orDie
  )
  const writes: Array<SingleOperation> = [
    { _tag: "UpdateDocument", collection, id: _id, replace, upsert: true }
  ]
  if (stored?.lastAt && stored.element !== element) writes.push(correctionOf(stored, declared))
  yield* Effect.orDie(writeAll(write, writes))
  return true
})

export const steer = Effect.fnUntraced(function* (name: string, id: string, action: Action) {
  const [write, stored] = [yield* writerFor(name), yield* find(name, id)]
  const writes = stored ? writesOf(action, stored, yield* Clock.currentTimeMillis) : []
  yield* Effect.orDie(writeAll(write, writes))
  return writes.length > 0
})

/** The stored JSON is a list of one, because a payload may be undefined. */
export const elementOf = ({ element }: Declared): unknown =>
  (JsonMarks.parse(element) as [unknown])[0]

export const describe = ({
  at,
  group,
  id,
  isPaused,
  lastAt,
  pausedBecause,
  skipped = 0,
  timing
}: Schedule) => ({
  id,
  ...("cron" in timing ? timing : { everyMs: timing.everyMs }),
  ...(group !== undefined && { group }),
  isPaused,
  ...(pausedBecause !== undefined && { pausedBecause }),
  ...(!isPaused && { nextAt: dateOf(at.getTime()) }),
  ...(lastAt && { lastAt: dateOf(lastAt.getTime()) }),
  skipped
})

const infoOf = ({ schema }: Definition, stored: Schedule): Effect.Effect<ScheduleInfo<unknown>> =>
  Schema.decodeUnknownEffect(strictPayload(schema))(elementOf(stored)).pipe(
    Effect.catch(() => Effect.undefined),
    Effect.map((value) => ({ ...describe(stored), value }))
  )

export const get = (definition: Definition, id: string) =>
  Effect.flatMap(find(definition.name, id), (stored) =>
    stored ? Effect.asSome(infoOf(definition, stored)) : Effect.succeedNone
  )

export const queryOf = (name: string, { after, group }: ScheduleQuery) => ({
  collection,
  filter: {
    name,
    ...(group !== undefined && { group }),
    ...(after !== undefined && { id: { $gt: after } })
  },
  sort: [["id", 1]] as const
})

export const list = Effect.fnUntraced(function* (definition: Definition, query: ScheduleQuery) {
  const read = { ...queryOf(definition.name, query), limit: query.limit ?? 100 }
  const found = yield* (yield* readerFor(definition.name)).find(Schedules, read)
  return yield* Effect.forEach(found, ({ document }) => infoOf(definition, document as Schedule))
})
