/**
 * Work that is done at fixed times, by one node of the cloud.
 *
 * ```ts
 * const report = CronJob.make("report", "0 6 * * *", { zone: "Europe/Berlin" }, function* (at) {
 *   yield* Mails.offer({ text: `The report of ${DateTime.formatIsoDate(at)}` })
 * })
 * const Node = report.pipe(Layer.provideMerge(ClusterDistri.layer()), Layer.provideMerge(Cloud))
 * ```
 *
 * It stores what Effect's `ClusterCron` of the same name stores.
 */
import * as Options from "@distri/rpc/base/Options"
import { logFailure } from "@distri/rpc/request/databaseFull"
import * as Cause from "effect/Cause"
import * as ClusterCron from "effect/cluster/ClusterCron"
import type { Sharding } from "effect/cluster/Sharding"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import {
  type AnyBody,
  attemptCount,
  attemptOf,
  type Handler,
  type NeedsOf,
  reserve
} from "./transact/attempts.ts"
import { noLimit } from "./entities/cron.ts"
import { nextTime } from "./entities/cronTimes.ts"
import { CurrentMessage } from "./entities/entities.ts"
import { withoutPause } from "./jobs/timing.ts"
import { textOfCause } from "./storage/envelopes.ts"
import { retryOf, unwrapped } from "./transact/retries.ts"

/** @category configuration */
export interface CronJobOptions {
  /** The time zone in which the expression is meant, such as `"UTC"` or `"Europe/Berlin"`. */
  readonly zone: string
  /**
   * How often a run is tried. Default 10. It waits 1 s after a failure, then twice as long, up to 5 minutes. It is
   * given up earlier if the wait would reach the next time.
   */
  readonly maxAttempts?: number | undefined
}

/**
 * Runs `handler` at each time of `expression`: minute, hour, day, month and weekday, after an optional second.
 * Provide `ClusterDistri.layer` to this layer. The handler gets the time at which its run was due. It may do I/O, and
 * runs at least once for that time. Of the times that an outage has missed, the latest runs. A run that fails
 * permanently stays until an operator retries or deletes it. `name` is stored with the runs.
 *
 * @category constructors
 */
export const make = <Body extends AnyBody>(
  name: string,
  expression: string,
  options: CronJobOptions,
  handler: Handler<[at: DateTime.Zoned], Body>
): Layer.Layer<never, never, Sharding | NeedsOf<Body>> => {
  if (typeof name !== "string" || name === "" || typeof handler !== "function")
    throw new TypeError(
      `write CronJob.make("report", "0 6 * * *", { zone: "UTC" }, function* (at) { ... })`
    )
  checkOptions(options)
  const zone = parseZone(name, options?.zone)
  const cron = withoutPause(parseExpression(name, expression, zone))
  const who = `the cron job ${name}`
  const attempt = ClusterCron.CurrentScheduledTime.use((at) =>
    attemptOf(who, () => handler(DateTime.setZone(at, zone)))
  )
  const execute = withRetries(who, cron, options.maxAttempts ?? 10, attempt)
  // `Layer.fresh`, so that each node of one program runs it.
  return Layer.fresh(
    Layer.provide(
      ClusterCron.make({ name, cron, execute, skipIfOlderThan: noLimit }),
      Layer.effectDiscard(reserve("cron jobs", name))
    )
  )
}

const checkOptions = Options.checker<CronJobOptions>(
  "CronJob.make",
  {
    zone: Options.text,
    maxAttempts: attemptCount
  },
  {
    synonyms: {
      tz: "zone",
      timeZone: "zone",
      attempts: "maxAttempts",
      retries: "maxAttempts",
      skipIfOlderThan:
        "the latest missed run always happens; to skip it, let the handler check its argument, the time at which the run was due"
    }
  }
)

const parseZone = (name: string, zone: string | undefined) =>
  Option.getOrThrowWith(
    zone ? DateTime.zoneFromString(zone) : Option.none(),
    () =>
      new TypeError(
        `the cron job ${name} has ${zone ? `the unknown time zone "${zone}"` : "no time zone"}; write { zone: "UTC" }, or a name such as "Europe/Berlin"`
      )
  )

const parseExpression = (name: string, expression: string, zone: DateTime.TimeZone) => {
  const invalid = (issue: string) =>
    new TypeError(
      `the cron job ${name} cannot run at "${expression}": ${issue}; write minute, hour, day, month and weekday, such as "0 6 * * *" for 6:00 each day`
    )
  const cron = Result.getOrThrowWith(Cron.parse(String(expression), zone), ({ message }) =>
    invalid(message)
  )
  if (Result.isFailure(Result.try(() => Cron.next(cron, 0)))) throw invalid("no year has that day")
  return cron
}

const waitMaxMs = 5 * 60_000

/** The next run is scheduled only when this one has ended, so no wait may reach its time (WF37). */
const withRetries = Effect.fnUntraced(function* <R>(
  who: string,
  cron: Cron.Cron,
  maxAttempts: number,
  attempt: Effect.Effect<void, unknown, R>
) {
  const now = yield* DateTime.now
  const next = nextTime(cron, now.epochMilliseconds)
  const message = yield* CurrentMessage
  yield* Effect.logWarning(
    `a run of ${who} has not ended by the next time of its schedule, and no other begins until it has; give slow calls a timeout`
  ).pipe(Effect.delay(next - now.epochMilliseconds), Effect.forkScoped)
  for (let attempts = 1; ; attempts += 1) {
    const exit = yield* Effect.exit(attempt)
    if (Exit.isSuccess(exit) || Cause.hasInterrupts(exit.cause)) return yield* exit
    const waitMs = retryOf(exit.cause) ?? Math.min(1000 * 2 ** (attempts - 1), waitMaxMs)
    if (
      waitMs === "never" ||
      attempts >= maxAttempts ||
      (yield* DateTime.now).epochMilliseconds + waitMs >= next
    ) {
      if (message !== undefined) message.failure = textOfCause(unwrapped(exit.cause), undefined)
      return yield* logFailure(
        `${who} failed`,
        `a run of ${who} failed permanently after attempt ${attempts}, until an operator retries it`,
        exit.cause
      )
    }
    yield* logFailure(
      who,
      `attempt ${attempts} of ${who} has failed`,
      exit.cause,
      Effect.logWarning
    )
    yield* Effect.sleep(waitMs)
    if (message === undefined) continue
    message.used.clear()
    message.isRetry = true
  }
}, Effect.scoped)
