/** The options of queues, and what a handler learns of its job. `Queue.ts` exports them. */
import type * as Collection from "@distri/database/collection/Collection"
import type * as DateTime from "effect/DateTime"
import type * as Duration from "effect/Duration"
import type * as Schedule from "effect/Schedule"

/** In no period of the length `per` do more than `jobs` attempts start. @category configuration */
export interface Rate {
  readonly jobs: number
  /** From 100 ms to 366 days. */
  readonly per: Duration.Input
}

/** Limits for all nodes together. A job that waits for one uses no worker and no attempt. @category configuration */
export interface Limits {
  /** The most jobs that run at a time. A handler is then interrupted if its job is withdrawn, or loses its lease. */
  readonly running?: number | undefined
  /** One rate, or up to 8 that all apply. Retries count too. */
  readonly rate?: Rate | ReadonlyArray<Rate> | undefined
}

/** @category configuration */
export interface QueueOptions<Value = any> {
  /** Names the group of a job, such as its tenant, in up to 256 characters. Groups take turns. */
  readonly group?: ((job: Value) => string) | undefined
  /** The limits of the whole queue. */
  readonly limits?: Limits | undefined
  /** The limits of each group. */
  readonly groupLimits?: Limits | undefined
  /** After so many failed attempts a job fails permanently, until an operator retries it. Default 10, or one more than `retrySchedule` has waits. */
  readonly maxAttempts?: number | undefined
  /** The waits between attempts. By default 1 s, and then twice the last, up to 5 minutes. If it ends, the job fails permanently. */
  readonly retrySchedule?: Schedule.Schedule<unknown, number> | undefined
}

/** @category configuration */
export interface OfferOptions {
  /** The job starts no earlier than this time after its commit. */
  readonly delay?: Duration.Input | undefined
  /** The job starts no earlier than this time. A time in the past means now. */
  readonly at?: Date | DateTime.DateTime | undefined
  /**
   * Merges the offers with this `id` into one job, which has the latest value. It is due `wait` after the last offer,
   * and at most `maxWait` after the first (default: 10 times `wait`). An offer during a run causes one more run
   * afterwards. It needs a mutation.
   */
  readonly debounce?:
    | { readonly wait: Duration.Input; readonly maxWait?: Duration.Input | undefined }
    | undefined
  /** Names the job, for `withdraw`. A queue has one job with each id, also for a while after that has ended. */
  readonly id?: string | undefined
  /**
   * What to do if the queue has a job with this `id`: `keep` that, or `replace` it, which needs a mutation. Without
   * this option, the offer is a defect if that job has another value, time, key or priority, has failed or, in a
   * transaction, has started. `keep` runs a failed job anew, and is a defect if that has another value or a `key`.
   */
  readonly ifExists?: "keep" | "replace" | undefined
  /**
   * The jobs of a queue that have the same key run one after the other, in the order of their offers, on all nodes
   * together. One that is delayed, waits for a retry or has failed permanently makes the later ones wait.
   */
  readonly key?: string | undefined
  /** From 1, which starts first, to 5. Default 3. Groups take turns within each priority. */
  readonly priority?: 1 | 2 | 3 | 4 | 5 | undefined
}

/** @category configuration */
export interface ConsumeOptions {
  /** How many jobs of the queue each node runs at a time. Default: the queue's `limits.running` up to 1,000, or else 1. */
  readonly concurrency?: number | undefined
  /**
   * Interrupts the handler when its job is withdrawn, replaced or cancelled, or when the node loses its lease. By
   * default, the handler runs on until its next transaction, unless the job has a `key`, is debounced, or its queue limits `running`.
   */
  readonly interruptible?: boolean | undefined
  /**
   * Whether the jobs of a process that has exited move at once, instead of after the lease. Default `true`, for
   * jobs that have run for 0.6 s, so that a job which crashes its node at once does not take a second node with it.
   * `"always"` includes younger jobs, and suits short jobs that cannot crash a process. With `false`, none moves early.
   */
  readonly quickTakeover?: boolean | "always" | undefined
}

/** @category models */
export interface JobInfo {
  /** What `offer` has got or returned. A later job may have the same. */
  readonly id: string
  /** The same in each attempt, and different for each offer. Give it to other systems, so that they recognise a retry. */
  readonly idempotencyKey: string
  /** 1 in the first attempt. */
  readonly attempts: number
  /** Of a job that a schedule has added: the schedule's id, and the planned time. The job may start later. */
  readonly occurrence?: { readonly schedule: string; readonly at: Date }
}

/** @category models */
export interface FailedJobInfo extends JobInfo {
  /** The error or defect of the last attempt, without the wrapper of `Effect.tryPromise`. After a crash, an `Error` that says so. */
  readonly error: unknown
}

/** Give either `cron` and `zone`, or `every`. @category configuration */
export type ScheduleOptions = (
  | {
      /**
       * Minute, hour, day, month and weekday, such as `"0 6 * * MON-FRI"`, with lists, ranges and steps.
       * A sixth field in front gives the second. `@hourly`, `@daily`, `@weekly`, `@monthly` and `@yearly` work too.
       */
      readonly cron: string
      /** Such as `"UTC"` or `"Europe/Berlin"`. */
      readonly zone: string
      readonly every?: undefined
    }
  | {
      /** From 1 second to 366 days. A hash of the id sets the phase, so the first job comes within one interval. */
      readonly every: Duration.Input
      readonly cron?: undefined
      readonly zone?: undefined
    }
) & {
  /** What an occurrence does while the previous job has not ended. Default `"skip"`. */
  readonly overlap?: "skip" | "allow" | undefined
  /** After an outage, runs only the latest missed occurrence (default), or all. `"all"` needs `overlap: "allow"`. */
  readonly catchUp?: "once" | "all" | undefined
  /** A document that exists. The schedule is deleted after this document is. An update keeps the owner, unless this is null. */
  readonly owner?: { readonly collection: Collection.Any; readonly id: string } | null | undefined
  readonly priority?: OfferOptions["priority"]
}

/** @category models */
export interface ScheduleInfo<Value> {
  readonly id: string
  /** Undefined if it does not match the schema of this release. */
  readonly value: Value | undefined
  readonly cron?: string
  readonly zone?: string
  readonly everyMs?: number
  readonly group?: string
  readonly isPaused: boolean
  /** Set if Distri has paused it, for example because its job crashes nodes. */
  readonly pausedBecause?: string
  /** Absent while it is paused. */
  readonly nextAt?: Date
  /** The planned time of its latest job. */
  readonly lastAt?: Date
  /** How many occurrences were skipped since then, because that job had not ended. */
  readonly skipped: number
}

/** @category configuration */
export interface ScheduleQuery {
  /** Only the schedules of this group. */
  readonly group?: string
  /** The last id of the previous page. */
  readonly after?: string | undefined
  /** Default 100. */
  readonly limit?: number | undefined
}
