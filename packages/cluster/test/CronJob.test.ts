import { assert, it } from "@effect/vitest"
import { Clock, Context, Cron, DateTime, Effect, Layer } from "effect"
import { ClusterCron, Sharding } from "effect/cluster"
import { db } from "@distri/core"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { CronJob, RetryAfterError, transact, UnrecoverableError } from "../src/index.ts"
import { isScheduled, MachineZone } from "../src/entities/cron.ts"
import { eventually } from "./cloud.ts"
import { failureOf, makeCloud, Notes, summary, write, written } from "./runners.ts"

const utc = { zone: "UTC" }
const nothing = () => Effect.void
const untilSecond = (second: number) =>
  Effect.flatMap(Clock.currentTimeMillis, (ms) => Effect.sleep(1000 * second - (ms % 60_000)))

it.each([
  ["0 6 * *", utc, /cannot run at "0 6 \* \*".*write minute, hour, day, month and weekday/],
  ["0 24 * * *", utc, /between 0 and 23/],
  ["0 6 30 2 *", utc, /no year has that day/],
  ["0 6 * * *", { zone: "Europe/Berln" }, /unknown time zone "Europe\/Berln"; write/],
  ["0 6 * * *", {}, /has no time zone; write \{ zone: "UTC" \}/],
  ["0 6 * * *", { tz: "UTC" }, /"zone"/],
  ["0 6 * * *", { ...utc, maxAttempts: 0 }, /at least 1/],
  ["0 6 * * *", { ...utc, skipIfOlderThan: "1 day" }, /latest missed run always happens/]
])("[WF36] a cron job is refused at %s with %j", (expression, options, message) =>
  assert.throws(() => CronJob.make("report", expression, options as typeof utc, nothing), message)
)

simulated("[WF36] a node with two cron jobs of one name does not start", () =>
  Effect.gen(function* () {
    const { deploy } = yield* makeCloud()
    const both = Layer.merge(
      CronJob.make("report", "0 6 * * *", utc, nothing),
      CronJob.make("report", "0 7 * * *", utc, nothing)
    )
    assert.match(yield* failureOf(deploy(both)), /two cron jobs that are named "report"/)
  })
)

simulated("[WF37] a cron run that fails is repeated until the next time, and writes once", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const attempts: Array<string> = []
    const options = { zone: "Asia/Tokyo" }
    const job = CronJob.make("report", "2,7 0 9 * * *", options, function* (at) {
      const text = DateTime.formatIsoOffset(at).slice(11)
      yield* transact(function* () {
        yield* db(Notes).add({ text })
      })
      yield* write(`${text} again`)
      if (attempts.push(text) <= 3) return yield* Effect.fail("no printer")
    })
    yield* deploy(job)
    yield* eventually(Effect.void, () => attempts.length === 4)
    const [first, second] = ["09:00:02.000+09:00", "09:00:07.000+09:00"]
    assert.deepEqual(attempts, [first, first, first, second])
    assert.deepEqual(yield* run(written), [first, `${first} again`, second, `${second} again`])
    assert.include(logs.at(-1), "a run of the cron job report failed permanently after attempt 3")
  })
)

simulated("[WF87] the error of a cron run delays its next attempt, or gives it up", () =>
  Effect.gen(function* () {
    const { deploy, logs } = yield* makeCloud()
    const times: Array<number> = []
    const job = CronJob.make("report", "2 0 0 * * *", utc, function* () {
      if (times.push(yield* Clock.currentTimeMillis) > 1)
        return yield* new UnrecoverableError("no printer")
      return yield* new RetryAfterError({ message: "busy", delay: "3 seconds" })
    })
    yield* deploy(job)
    yield* eventually(Effect.void, () => logs.join().includes("failed permanently after attempt 2"))
    assert.isAtLeast(times[1]! - times[0]!, 2900)
  })
)

simulated("[WF37] a cron run that lasts beyond the next time is reported", () =>
  Effect.gen(function* () {
    const { deploy, logs } = yield* makeCloud()
    yield* deploy(CronJob.make("report", "*/2 * * * * *", utc, () => Effect.sleep(3000)))
    yield* eventually(Effect.void, () => logs.length > 0)
    assert.include(logs[0], "has not ended by the next time")
  })
)

long(simulated)("[WF37] a node stops while a cron run waits for its next attempt", () =>
  Effect.gen(function* () {
    const sharding = { shardsPerGroup: 3, entityTerminationTimeout: 500 }
    const { deploy } = yield* makeCloud({ options: { sharding } })
    let attempts = 0
    const job = CronJob.make("report", "1 0 0 * * *", utc, () =>
      ++attempts <= 4 ? Effect.fail("no printer") : Effect.void
    )
    yield* Effect.andThen(
      deploy(job),
      eventually(Effect.void, () => attempts === 4)
    )
    const before = yield* Clock.currentTimeMillis
    yield* deploy(Layer.empty)
    assert.isBelow((yield* Clock.currentTimeMillis) - before, 2000)
    yield* Effect.sleep("10 seconds")
    assert.equal(attempts, 4)
    yield* Effect.andThen(
      deploy(job),
      eventually(Effect.void, () => attempts === 5)
    )
  })
)

long(
  simulated.each([
    ["a stop", 1, [32, 42]],
    ["a crash", 1, [32, 42]],
    ["a crash during a run", 3, [2, 2, 42]]
  ] as const)
)("[WF118] the latest missed run happens after %s", ([outage, upSeconds, expected]) =>
  Effect.gen(function* () {
    const { crash, deploy } = yield* makeCloud({
      options: { sharding: { shardsPerGroup: 3, entityTerminationTimeout: 100 } }
    })
    const seconds: Array<number> = []
    const jobOf = (rest: Effect.Effect<void>) =>
      CronJob.make("report", "2,12,22,32,42 0 0 * * *", utc, (at) =>
        Effect.andThen(
          Effect.sync(() => seconds.push(DateTime.getPart(at, "second"))),
          rest
        )
      )
    yield* Effect.andThen(deploy(jobOf(Effect.never)), untilSecond(upSeconds))
    yield* outage === "a stop" ? deploy(Layer.empty) : crash
    yield* Effect.andThen(untilSecond(33), deploy(jobOf(Effect.void)))
    yield* untilSecond(45)
    assert.deepEqual(seconds, [...expected])
  })
)

simulated("[WF38] a schedule without a zone keeps that of the first machine", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    let runs = 0
    const execute = Effect.sync(() => void runs++)
    const deployIn = (zone: string) =>
      deploy(
        ClusterCron.make({ name: "report", cron: Cron.parseUnsafe("* * 9 * * *"), execute }).pipe(
          Layer.provide(Layer.succeed(MachineZone, DateTime.zoneMakeNamedUnsafe(zone)))
        )
      )
    yield* Effect.andThen(deployIn("Asia/Tokyo"), deployIn("Europe/Berlin"))
    runs = 0
    yield* Effect.sleep("3 seconds")
    assert.isAtLeast(runs, 2)
    assert.equal((yield* run(summary)).crons[0]!.schedule, "* * 9 * * * Asia/Tokyo")
    assert.lengthOf(logs, 1)
    assert.match(logs[0]!, /runs in Asia\/Tokyo.*this machine is in Europe\/Berlin; name the zone/)
  })
)

/** The schedule that the job registers. */
const cronOf = Effect.fnUntraced(function* (expression: string, zone: string) {
  let cron: Cron.Cron | undefined
  const sharding = Layer.mock(Sharding.Sharding)({
    registerSingleton: nothing,
    registerEntity: ({ protocol }) =>
      Effect.sync(() => {
        cron = Context.getUnsafe(protocol.annotations, ClusterCron.CronSchedule).cron
      })
  } as Partial<Sharding.Sharding["Service"]> as never)
  yield* Layer.build(Layer.provide(CronJob.make("report", expression, { zone }, nothing), sharding))
  return cron!
})

it.effect.each([
  ["30 2 * * *", "Europe/Berlin", "03-28T12:00", "03-29T01:30 03-30T00:30"],
  ["30 2 * * *", "Europe/Berlin", "10-24T12:00", "10-25T00:30 10-26T01:30"],
  ["15 * * * *", "Europe/Berlin", "03-29T00:00", "03-29T00:15 03-29T01:15 03-29T02:15"],
  ["15 * * * *", "Europe/Berlin", "10-25T00:00", "10-25T00:15 10-25T01:15 10-25T02:15"],
  ["15 0-23 * * 0", "Europe/Berlin", "10-25T00:00", "10-25T00:15 10-25T01:15 10-25T02:15"],
  ["15 * * * *", "Australia/Adelaide", "04-04T15:00", "04-04T15:45 04-04T16:45 04-04T17:45"]
] as const)("[WF39] when the clocks change: %s", ([expression, zone, from, expected]) =>
  Effect.gen(function* () {
    const cron = yield* cronOf(expression, zone)
    const times = Cron.sequence(cron, `2026-${from}Z`)
    for (const text of expected.split(" ")) {
      const time: Date = times.next().value
      assert.equal(time.toISOString().slice(5, 16), text)
      assert.isTrue(isScheduled(cron, time))
    }
  })
)

for (const [expression, zone, from, expected] of [
  ["1,30,59 1,2 * * *", "Australia/Lord_Howe", "10-03T15:28:50", "15:29 15:30 15:31"],
  ["0,1,59 1,2 * * *", "Europe/Berlin", "03-29T00:58:50", "00:59 01:00 01:01"],
  // It starts after the first of the times that are left out.
  ["0,1,2 2 * * *", "Europe/Berlin", "03-29T01:00:10", "01:01 01:02"]
] as const)
  long(simulated)(
    `[WF39] a cron job loses no time of ${expression} when the clocks go forward`,
    () =>
      Clock.clockWith((clock) => {
        const shiftMs =
          DateTime.makeUnsafe(`2026-${from}Z`).epochMilliseconds - clock.currentTimeMillisUnsafe()
        const nowMs = () => clock.currentTimeMillisUnsafe() + shiftMs
        const shifted: Clock.Clock = Object.create(clock, {
          currentTimeMillisUnsafe: { value: nowMs },
          currentTimeMillis: { value: Effect.sync(nowMs) },
          monotonicTimeNanosUnsafe: { value: () => clock.monotonicTimeNanosUnsafe() },
          sleep: { value: clock.sleep.bind(clock) }
        })
        return Effect.gen(function* () {
          const { deploy, logs } = yield* makeCloud()
          const times: Array<string> = []
          const note = (at: DateTime.Zoned) =>
            Effect.sync(() => void times.push(DateTime.formatIso(at).slice(11, 16)))
          yield* deploy(CronJob.make("report", expression, { zone }, note))
          yield* Effect.sleep("150 seconds")
          assert.deepEqual([times.join(" "), logs], [expected, []])
        }).pipe(Effect.provideService(Clock.Clock, shifted))
      })
  )
