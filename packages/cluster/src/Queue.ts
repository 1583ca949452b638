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
import type { DbRead } from "@distri/core/functions/DbRead"
import type { DbWrite } from "@distri/core/functions/DbWrite"
import { witnessed, witnessedWrite } from "@distri/core/unstable/functions/node/Inspection"
import * as Options from "@distri/core/Options"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { PersistedQueueFactory } from "effect/persistence/PersistedQueue"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import {
  type AnyBody,
  attemptCount,
  count,
  type Handler,
  type NeedsOf,
  type OnlyDb
} from "./internal/attempts.ts"
import { offerAnywhere } from "./internal/jobs/offers.ts"
import * as Withdrawals from "./internal/jobs/withdrawals.ts"
import { startWorkers, type Options as WorkerOptions } from "./internal/jobs/workers.ts"
import { delayMax } from "./internal/retries.ts"

/** @category configuration */
export interface QueueOptions {
  /** After so many failed attempts a job is given up, until an operator retries it. Default 10, or one more than `retrySchedule` has waits. */
  readonly maxAttempts?: number | undefined
  /** The waits between attempts. By default 1 s, and then twice the last, up to 5 minutes. If it ends, the job is given up. */
  readonly retrySchedule?: Schedule.Schedule<unknown, number> | undefined
}

/** @category configuration */
export interface OfferOptions {
  /** The job starts no earlier than this time after its commit. */
  readonly delay?: Duration.Input | undefined
  /** Names the job, for `withdraw`. A queue has one job with each id, also for a while after that has ended. */
  readonly id?: string | undefined
  /**
   * What to do if the queue has a job with this `id`: `keep` that, or `replace` it, which needs a mutation. By default
   * it is kept, and a warning says so, unless it is still open and has the same value.
   */
  readonly ifExists?: "keep" | "replace" | undefined
  /**
   * The jobs of a queue that have the same key run one after the other, in the order of their offers, on all nodes
   * together. One that is delayed, waits for a retry or is given up makes the later ones wait.
   */
  readonly key?: string | undefined
}

/** @category configuration */
export interface ConsumeOptions {
  /** How many jobs of the queue each node runs at a time. Default 1. */
  readonly concurrency?: number | undefined
  /**
   * Interrupts the handler when its job is withdrawn, replaced or cancelled, or when the node loses its lease. By
   * default, the handler of a job without a `key` runs on until its next transaction.
   */
  readonly interruptible?: boolean | undefined
  /**
   * Whether the jobs of a process that has exited move at once, instead of after the lease. Default `true`. Turn it
   * off if a job may crash its process, so that one node can restart before the job reaches the next.
   */
  readonly quickTakeover?: boolean | undefined
}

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

/** @category models */
export interface JobInfo {
  /** What `offer` has got or returned. A later job may have the same. */
  readonly id: string
  /** The same in each attempt, and different for each offer. Give it to other systems, so that they recognise a retry. */
  readonly idempotencyKey: string
  /** 1 in the first attempt. */
  readonly attempts: number
}

/** @category models */
export interface FailedJobInfo extends JobInfo {
  /** The error or defect of the last attempt, without the wrapper of `Effect.tryPromise`. After a crash, an `Error` that says so. */
  readonly error: unknown
}

/** The class that `make` returns. It is never instantiated. @category models */
export interface Queue<Name extends string, S extends Schema.Top> {
  new (_: never): {}
  readonly queue: Name
  readonly schema: S
  /**
   * Adds a job, and returns its id. In a mutation or a consumer, the job is added exactly if that commits.
   * Elsewhere on a node it is stored when this returns. A workflow offers it in a step, or with an `id`.
   * A value that does not fit the schema is a defect, and so is a full store.
   */
  readonly offer: (value: S["Type"], options?: OfferOptions) => Effect.Effect<string>
  /**
   * Deletes the job with this id, exactly if the mutation commits, and returns whether it had yet to complete. An
   * attempt that has begun commits no further block, and is the last; see also the option `interruptible` of
   * `consume`. The id is free again.
   */
  readonly withdraw: (id: string) => Effect.Effect<boolean, never, DbWrite>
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
  options: QueueOptions = {}
): Queue<Name, S> => {
  if (typeof name !== "string" || name === "" || name.startsWith("#") || !Schema.isSchema(schema))
    throw new TypeError(
      `Queue.make takes a name that does not begin with "#", and the schema of a job: Queue.make("mails", Schema.Struct({ to: Schema.String }))`
    )
  checkMake(options)
  const definition = { ...options, name, schema, hasConsume: true }
  const add = witnessed("db", `${name}.offer`, (value: unknown, options: OfferOptions = {}) => {
    checkOffer(options)
    if (options.ifExists !== undefined && options.id === undefined)
      throw new TypeError(`ifExists of an offer to the queue ${name} needs the option id`)
    return Effect.catchDefect(offerAnywhere(definition, value, options), (defect) =>
      Effect.die(
        Schema.isSchemaError(defect)
          ? new TypeError(`this is no job of the queue ${name}: ${defect.message}`)
          : defect
      )
    )
  })
  const offer = witnessedWrite(`${name}.offer`, add)
  const withdraw = witnessedWrite(`${name}.withdraw`, (id: unknown) => {
    if (typeof id !== "string")
      throw new TypeError(
        `withdraw of the queue ${name} takes the id that offer has got or returned`
      )
    return Withdrawals.withdraw(name, id, "withdraw")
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
  return Object.assign(function () {}, { queue: name, schema, offer, withdraw, consume }) as never
}

const checkMake = Options.checker<QueueOptions>(
  "Queue.make",
  {
    maxAttempts: attemptCount,
    retrySchedule: (value) =>
      Schedule.isSchedule(value) || `a Schedule, such as Schedule.exponential("10 seconds")`
  },
  {
    strict: true,
    synonyms: {
      attempts: "maxAttempts",
      retries: "maxAttempts",
      retryLimit: "maxAttempts",
      backoff: "retrySchedule",
      retryDelay: "retrySchedule",
      concurrency: "pass it to consume"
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

const checkOffer = Options.checker<OfferOptions>(
  "offer",
  { delay, id: Options.text, ifExists: Options.oneOf("keep", "replace"), key: Options.text },
  { strict: true, synonyms: { jobId: "id", startAfter: "delay", group: "key", groupId: "key" } }
)

const checkConsume = Options.checker<WorkerOptions>(
  "consume",
  {
    concurrency: count,
    interruptible: Options.boolean,
    quickTakeover: Options.boolean,
    onFailed: Options.callback
  },
  {
    strict: true,
    synonyms: { maxAttempts: "pass it to Queue.make", onFailure: "onFailed", onError: "onFailed" }
  }
)
