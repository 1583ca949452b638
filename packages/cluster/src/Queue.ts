/**
 * Jobs: work that is done later, on any node, and again if it fails.
 *
 * ```ts
 * class Mails extends Queue.make("mails", Schema.Struct({ to: Schema.String })) {}
 *
 * const signUp = SignUp.toLayer(function* ({ email }) {
 *   yield* db(Users).add({ email })
 *   yield* Mails.offer({ to: email })
 * })
 * const mailer = Mails.consume(function* ({ to }) {
 *   yield* sendMail(to)
 * }, { concurrency: 4 })
 * const Node = mailer.pipe(Layer.provideMerge(ClusterDistri.layer()), Layer.provideMerge(Cloud))
 * ```
 *
 * A queue stores what Effect's `PersistedQueue` of the same name and schema stores.
 */
import type { DbRead } from "@distri/functions/DbRead"
import type { DbWrite } from "@distri/functions/DbWrite"
import { witnessed, witnessedWrite } from "@distri/functions/node/Inspection"
import * as Options from "@distri/rpc/base/Options"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import type { PersistedQueueFactory } from "effect/persistence/PersistedQueue"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import {
  type AnyBody,
  attemptCount,
  count,
  type Handler,
  type NeedsOf,
  type OnlyDb
} from "./transact/attempts.ts"
import type {
  ConsumeOptions,
  FailedJobInfo,
  JobInfo,
  OfferOptions,
  QueueOptions,
  ScheduleInfo,
  ScheduleOptions,
  ScheduleQuery
} from "./jobs/options.ts"
import * as Schedules from "./jobs/schedules.ts"
import type { InvalidSchedule } from "./errors/ClusterError.ts"
import { waitsOf } from "./jobs/debounce.ts"
import * as Pauses from "./jobs/pauses.ts"
import * as Policy from "./jobs/policy.ts"
import { offerAnywhere } from "./jobs/offers.ts"
import * as Withdrawals from "./jobs/withdrawals.ts"
import { startWorkers, type Options as WorkerOptions } from "./jobs/workers.ts"
import { priorities } from "./jobs/pure/Lanes.ts"
import { delayMax } from "./transact/retries.ts"

// Not `export type`, which would break `import Rate = Queue.Rate`.
export * from "./jobs/options.ts"

/** The further option of `consume`. @category configuration */
export interface FailureOptions<Value, Body> {
  /**
   * A transaction that commits once, together with the permanent failure of a job, also if crashes have used up the
   * attempts. It uses `db` directly, and may offer jobs. It does not run for a withdrawn or cancelled job. If an
   * operator retries the job and it fails again, this commits again.
   */
  readonly onFailed?:
    | (Handler<[value: Value, info: FailedJobInfo], Body> & NoInfer<OnlyDb<NeedsOf<Body>>>)
    | undefined
}

/** The class that `make` returns. It is never instantiated. @category models */
export interface Queue<Name extends string, S extends Schema.Top> {
  new (_: never): {}
  readonly queue: Name
  readonly schema: S
  /**
   * Adds a job, and returns its id. In a mutation or a consumer, the job is added exactly if that commits.
   * Elsewhere on a node it is stored when this returns. A workflow offers it in a step, or with an `id`.
   * A value that does not fit the schema is a defect. So are a full store, and a used `id` (see `ifExists`).
   */
  readonly offer: (value: S["Type"], options?: OfferOptions) => Effect.Effect<string>
  /**
   * Deletes the job with this id, exactly if the mutation commits, and returns whether it had yet to complete. An
   * attempt that has begun commits no further block, and is the last; see also the option `interruptible` of
   * `consume`. The id is free again.
   */
  readonly withdraw: (id: string) => Effect.Effect<boolean, never, DbWrite>
  /**
   * Stops all nodes from starting the queue's jobs, exactly if the mutation commits. Running jobs finish, and offers are
   * still accepted. Returns false if the queue was paused already.
   */
  readonly pause: () => Effect.Effect<boolean, never, DbWrite>
  /** Ends the pause of the queue, but not that of a group. Returns false if the queue was not paused. */
  readonly resume: () => Effect.Effect<boolean, never, DbWrite>
  readonly isPaused: () => Effect.Effect<boolean, never, DbRead>
  /** Like `pause`, for one group. */
  readonly pauseGroup: (group: string) => Effect.Effect<boolean, never, DbWrite>
  readonly resumeGroup: (group: string) => Effect.Effect<boolean, never, DbWrite>
  /** Whether this group itself is paused, whatever holds for the whole queue. */
  readonly isGroupPaused: (group: string) => Effect.Effect<boolean, never, DbRead>
  /**
   * Creates or updates the schedule `id`, exactly if the mutation commits. Each occurrence adds a job with `value`.
   * Returns false if the schedule is already the same. A paused schedule stays paused.
   */
  readonly schedule: (
    id: string,
    value: S["Type"],
    options: ScheduleOptions
  ) => Effect.Effect<boolean, InvalidSchedule, DbWrite>
  /** Deletes the schedule, and its latest job unless that runs or has ended. Returns false if there is no such schedule. */
  readonly unschedule: (id: string) => Effect.Effect<boolean, never, DbWrite>
  /** A paused schedule adds no jobs. Returns false if the schedule is missing, or was paused already. */
  readonly pauseSchedule: (id: string) => Effect.Effect<boolean, never, DbWrite>
  /** Continues with the next future occurrence. Returns false if the schedule is missing, or was not paused. */
  readonly resumeSchedule: (id: string) => Effect.Effect<boolean, never, DbWrite>
  readonly getSchedule: (
    id: string
  ) => Effect.Effect<Option.Option<ScheduleInfo<S["Type"]>>, never, DbRead>
  /** In the order of their ids. Row-level security does not apply, so pass the caller's `group`. */
  readonly listSchedules: (
    query?: ScheduleQuery
  ) => Effect.Effect<ReadonlyArray<ScheduleInfo<S["Type"]>>, never, DbRead>
  /**
   * Runs the jobs on this node. Provide `ClusterDistri.layer` to this layer. The handler may do I/O, and runs at
   * least once for each job. If it fails, the job is tried again later.
   */
  readonly consume: <Body extends AnyBody, Failed extends AnyBody = Effect.Effect<void>>(
    handler: Handler<[value: S["Type"], info: JobInfo], Body>,
    options?: ConsumeOptions & FailureOptions<S["Type"], Failed>
  ) => Layer.Layer<
    never,
    never,
    PersistedQueueFactory | NeedsOf<Body> | Exclude<NeedsOf<Failed>, DbRead | DbWrite>
  >
}

/**
 * Defines a queue. Its name is stored with its jobs.
 *
 * @category constructors
 */
export const make = <const Name extends string, S extends Schema.Codec<unknown, unknown>>(
  name: Name,
  schema: S,
  options: QueueOptions<S["Type"]> = {}
): Queue<Name, S> => {
  if (typeof name !== "string" || name === "" || name.startsWith("#") || !Schema.isSchema(schema))
    throw new TypeError(
      `Queue.make takes a name that does not begin with "#", and the schema of a job: Queue.make("mails", Schema.Struct({ to: Schema.String }))`
    )
  checkMake(options)
  const policy = Policy.make(name, options)
  const definition = { ...options, name, schema, policy, hasConsume: true }
  const add = witnessed("db", `${name}.offer`, (value: unknown, options: OfferOptions = {}) => {
    checkOffer(options)
    checkCombination(name, options)
    return Effect.catchDefect(offerAnywhere(definition, value, options), (defect) =>
      Effect.die(
        Schema.isSchemaError(defect)
          ? new TypeError(`this is no job of the queue ${name}: ${defect.message}`)
          : defect
      )
    )
  })
  const offer = witnessedWrite(`${name}.offer`, add)
  const withdraw = asControl(`${name}.withdraw`, (id: unknown) => {
    if (typeof id !== "string")
      throw new TypeError(
        `withdraw of the queue ${name} takes the id that offer has got or returned`
      )
    return Withdrawals.withdraw(name, id)
  })
  const consume = (
    handler: (value: unknown, info: JobInfo) => unknown,
    options: WorkerOptions = {}
  ) => {
    if (typeof handler !== "function")
      throw new TypeError(
        `consume of the queue ${name} takes its handler first, and no name: consume(function* (value) { ... })`
      )
    checkConsume(options)
    // `Layer.fresh`, so that each node of one program runs it.
    return Layer.fresh(Layer.effectDiscard(startWorkers(definition, handler, options)))
  }
  // A function, so that a class can extend it and inherit these as static members.
  const members = { queue: name, schema, offer, withdraw, consume, ...pausesOf(name, policy) }
  return Object.assign(function () {}, members, schedulesOf(definition)) as never
}

/** Shows the call to a check, which asks whose work it controls (SIM78). */
const asControl = <F extends (...args: never) => unknown>(name: string, call: F): F =>
  witnessedWrite(name, witnessed("db", name, call))

const pausesOf = (name: string, policy: Policy.Policy) => {
  const ofQueue = (method: string, args: ReadonlyArray<unknown>) => {
    if (args.length === 0) return undefined
    const forGroup = method === "isPaused" ? "isGroupPaused" : `${method}Group`
    throw new TypeError(
      `${method} of the queue ${name} takes no argument; for one group, call ${forGroup}(group)`
    )
  }
  const ofGroup = (method: string, [group]: ReadonlyArray<unknown>) => {
    if (policy.groupOf === undefined)
      throw new TypeError(`${method} of the queue ${name} needs the option group of Queue.make`)
    return Policy.checkGroup(name, `the argument of ${method}`, group)
  }
  const setter = (method: string, groupIn: typeof ofGroup | typeof ofQueue, isPaused: boolean) =>
    asControl(`${name}.${method}`, (...args: ReadonlyArray<unknown>) =>
      Pauses.setPaused(name, groupIn(method, args), isPaused)
    )
  return {
    pause: setter("pause", ofQueue, true),
    resume: setter("resume", ofQueue, false),
    isPaused: (...args: Array<unknown>) => Pauses.isPaused(name, ofQueue("isPaused", args)),
    pauseGroup: setter("pauseGroup", ofGroup, true),
    resumeGroup: setter("resumeGroup", ofGroup, false),
    isGroupPaused: witnessed("db", `${name}.isGroupPaused`, (group: unknown) =>
      Pauses.isPaused(name, ofGroup("isGroupPaused", [group]))
    )
  }
}

const scheduleIdMaxLength = 256

const schedulesOf = (definition: Schedules.Definition) => {
  const { name, policy } = definition
  const checkId = (method: string, id: unknown) => {
    if (typeof id === "string" && id !== "" && id.length <= scheduleIdMaxLength) return id
    throw new TypeError(
      `${method} of the queue ${name} takes the schedule's id first, a string of 1 to ${scheduleIdMaxLength} characters`
    )
  }
  const steer = (method: string, action: Schedules.Action) =>
    asControl(`${name}.${method}`, (id: unknown) =>
      Schedules.steer(name, checkId(method, id), action)
    )
  return {
    schedule: asControl(
      `${name}.schedule`,
      (id: unknown, value: unknown, options: ScheduleOptions) => {
        checkId("schedule", id)
        checkSchedule(options)
        const { catchUp, cron, every, overlap, zone } = options ?? {}
        if (
          (cron === undefined) === (every === undefined) ||
          (every !== undefined && zone !== undefined)
        )
          throw new TypeError(
            `a schedule of the queue ${name} needs either { cron: "0 6 * * *", zone: "UTC" } or { every: "5 minutes" }`
          )
        if (catchUp === "all" && overlap !== "allow")
          throw new TypeError(
            `catchUp: "all" of a schedule of the queue ${name} needs overlap: "allow"; to run its jobs one at a time, limit running`
          )
        return Schedules.upsert(definition, id as string, value, options)
      }
    ),
    unschedule: steer("unschedule", "delete"),
    pauseSchedule: steer("pauseSchedule", "pause"),
    resumeSchedule: steer("resumeSchedule", "resume"),
    getSchedule: witnessed("db", `${name}.getSchedule`, (id: unknown) =>
      Schedules.get(definition, checkId("getSchedule", id))
    ),
    listSchedules: witnessed("db", `${name}.listSchedules`, (query: ScheduleQuery = {}) => {
      checkScheduleQuery(query)
      if (!("group" in query)) return Schedules.list(definition, query)
      if (policy.groupOf === undefined)
        throw new TypeError(
          `listSchedules of the queue ${name} by group needs the option group of Queue.make`
        )
      // An undefined tenant must not list the schedules of all.
      const group = Policy.checkGroup(name, "the group of listSchedules", query.group)
      return Schedules.list(definition, { ...query, group })
    })
  }
}

const forCloud = (option: string) =>
  `for all nodes together, pass limits: { ${option} } to Queue.make`
const rateAdvice = forCloud(`rate: { jobs: 5, per: "1 second" }`)

const checkMake = Options.checker<QueueOptions>(
  "Queue.make",
  {
    group: (value) => typeof value === "function" || "a function, such as (job) => job.teamId",
    limits: Policy.limitsRule,
    groupLimits: Policy.limitsRule,
    maxAttempts: attemptCount,
    retrySchedule: (value) =>
      Schedule.isSchedule(value) || `a Schedule, such as Schedule.exponential("10 seconds")`
  },
  {
    synonyms: {
      attempts: "maxAttempts",
      retries: "maxAttempts",
      retryLimit: "maxAttempts",
      backoff: "retrySchedule",
      retryDelay: "retrySchedule",
      concurrency: `for each node, pass it to consume; ${forCloud("running: 20")}`,
      running: forCloud("running: 20"),
      rate: rateAdvice,
      rateLimit: rateAdvice,
      limiter: rateAdvice,
      priority: "pass it to offer"
    }
  }
)

const delay: Options.Rule = (value) => {
  const verdict = Options.duration(value)
  if (verdict !== true) return verdict
  return (
    Duration.isLessThanOrEqualTo(Duration.fromInputUnsafe(value as Duration.Input), delayMax) ||
    "at most 100 years"
  )
}

/** A later time is a mistake, such as milliseconds that were taken for seconds. */
const atMaxMs = DateTime.makeUnsafe("3000-01-01Z").epochMilliseconds

const at: Options.Rule = (value) => {
  const ms = DateTime.isDateTime(value)
    ? value.epochMilliseconds
    : Predicate.isDate(value)
      ? value.getTime()
      : NaN
  return ms < atMaxMs || "a valid Date or a DateTime, before the year 3000"
}

const checkDebounce = Options.checker<NonNullable<OfferOptions["debounce"]>>(
  "debounce of an offer",
  { wait: delay, maxWait: delay },
  { synonyms: { delay: "wait", period: "wait", timeout: "maxWait" } }
)

const debounce: Options.Rule = (value) => {
  const example = `{ wait: "5 seconds", maxWait: "1 minute" }`
  if (!Predicate.isObject(value) || Duration.isDuration(value))
    return `an object, such as ${example}`
  checkDebounce(value as never)
  if (Predicate.isNullish(value["wait"])) return `an object with wait, such as ${example}`
  const { maxWaitMs, waitMs } = waitsOf(value as never)
  return waitMs <= maxWaitMs || `an object whose maxWait is at least its wait, such as ${example}`
}

const exclusive = [
  ["at", "delay"],
  ["debounce", "delay"],
  ["debounce", "at"],
  ["debounce", "key"],
  ["debounce", "ifExists"]
] as const

const checkCombination = (name: string, options: OfferOptions) => {
  for (const option of ["ifExists", "debounce"] as const)
    if (options[option] !== undefined && options.id === undefined)
      throw new TypeError(`${option} of an offer to the queue ${name} needs the option id`)
  for (const [one, other] of exclusive)
    if (options[one] !== undefined && options[other] !== undefined)
      throw new TypeError(`an offer to the queue ${name} takes ${one} or ${other}, but not both`)
}

const groupAdvice = `for fair turns, pass group: (job) => job.teamId to Queue.make; for strict order, use "key"`

const priority: Options.Rule = (value) =>
  priorities.includes(value as never) || "1 (first), 2, 3, 4 or 5 (last)"

const checkSchedule = Options.checker<ScheduleOptions>(
  "schedule",
  {
    // `InvalidSchedule` reports these three, because they may come from a user.
    cron: true,
    zone: true,
    every: true,
    overlap: Options.oneOf("skip", "allow"),
    catchUp: Options.oneOf("once", "all"),
    owner: (value) =>
      value === null ||
      (Predicate.isObject(value) &&
        Predicate.hasProperty(value["collection"], "collection") &&
        typeof value["id"] === "string") ||
      "a document, such as { collection: Monitors, id: monitorId }",
    priority
  },
  {
    synonyms: { pattern: "cron", interval: "every", tz: "zone", timeZone: "zone", timezone: "zone" }
  }
)

const checkScheduleQuery = Options.checker<ScheduleQuery>(
  "listSchedules",
  { group: true, after: Options.text, limit: count },
  { synonyms: { cursor: "after" } }
)

const checkOffer = Options.checker<OfferOptions>(
  "offer",
  {
    delay,
    at,
    debounce,
    id: Options.text,
    ifExists: Options.oneOf("keep", "replace"),
    key: Options.text,
    priority
  },
  {
    synonyms: {
      jobId: "id",
      startAfter: "delay",
      runAt: "at",
      repeat: "call schedule instead of offer",
      group: groupAdvice,
      groupId: groupAdvice
    }
  }
)

const checkConsume = Options.checker<WorkerOptions>(
  "consume",
  {
    concurrency: count,
    interruptible: Options.boolean,
    quickTakeover: (value) =>
      value === "always" || typeof value === "boolean" || `true, false or "always"`,
    onFailed: Options.callback
  },
  {
    synonyms: {
      maxAttempts: "pass it to Queue.make",
      limits: "pass it to Queue.make",
      running: forCloud("running: 20"),
      rate: rateAdvice,
      limiter: rateAdvice,
      onFailure: "onFailed",
      onError: "onFailed"
    }
  }
)
