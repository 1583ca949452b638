/** Work that has failed permanently stays until an operator retries or deletes it. */
import { Client, db, SteerJobs, SteerMessage, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { DateTime, Effect, Layer, Schema } from "effect"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { CronJob, Queue, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import {
  failureOf,
  Flow,
  makeCloud,
  Notes,
  step,
  storedCounts,
  summary,
  workflow,
  write,
  written
} from "./runners.ts"

class Payouts extends Queue.make("payouts", Schema.String, { maxAttempts: 1 }) {}
const Child = workflow("Child")
const options = { keepFinished: "1 second" } as const

const makeBank = () => {
  const bank = { isDown: true }
  const call = Effect.suspend(() => (bank.isDown ? Effect.fail("the bank is down") : Effect.void))
  return { bank, call }
}

for (const place of ["at once", "in a transaction"])
  for (const waitMs of [0, 20_000])
    simulated(
      `[WF83] [WF117] an offer with the id of a failed job runs or fails: ${place}, ${waitMs} ms`,
      () =>
        Effect.gen(function* () {
          const { deploy, run } = yield* makeCloud({ options: { keepFinished: "10 seconds" } })
          const { bank, call } = makeBank()
          const keep = (text: string) => Payouts.offer(text, { id: "sync", ifExists: "keep" })
          yield* deploy(
            Layer.merge(
              Payouts.consume((text) => Effect.andThen(call, write(text))),
              Flow.toLayer(({ id }) =>
                transact("offer", function* () {
                  yield* keep(id.slice(0, 1))
                })
              )
            )
          )
          let count = 0
          const offer = (text: string) =>
            run(place === "at once" ? keep(text) : Flow.execute({ id: `${text}${count++}` }))
          yield* Effect.andThen(offer("a"), Effect.sleep("2 seconds"))
          bank.isDown = false
          assert.match(
            yield* failureOf(run(Payouts.offer("a", { id: "sync" }))),
            /has failed.*distri queues retry payouts sync/
          )
          yield* Effect.sleep(waitMs)
          assert.include(yield* failureOf(offer("b")), "retry or delete that job")
          assert.deepEqual(yield* run(written), [])
          yield* Effect.andThen(offer("a"), Effect.sleep("2 seconds"))
          assert.deepEqual(yield* run(written), ["a"])
        })
    )

simulated("[WF83] [WF27] an offer fails if it would keep a failed job that holds up its key", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Payouts.consume(() => makeBank().call))
    const offer = run(Payouts.offer("a", { id: "sync", key: "ann", ifExists: "keep" }))
    yield* Effect.andThen(offer, Effect.sleep("2 seconds"))
    assert.include(yield* failureOf(offer), "retry or delete that job")
  })
)

simulated("[WF117] a failed job and a failed run outlast keepFinished, and can be retried", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options })
    const { bank, call } = makeBank()
    const pay = Activity.make({ name: "pay", error: Schema.String, execute: call })
    yield* deploy(
      Layer.mergeAll(
        Payouts.consume((text) => Effect.andThen(call, write(text))),
        Flow.toLayer(({ id }) =>
          Effect.all([Child.execute({ id }), pay, step("run")], { discard: true })
        ),
        Child.toLayer(() => step("child"))
      )
    )
    yield* run(Effect.all([Payouts.offer("job"), Effect.flip(Flow.execute({ id: "a" }))]))
    yield* Effect.sleep("5 seconds")
    bank.isDown = false
    const client = yield* run(Effect.service(Client))
    yield* client.call(SteerJobs, { queue: "payouts", action: "retry" })
    yield* client.call(SteerRun, { workflow: "Flow", id: "a", action: "retry" })
    yield* run(eventually(storedCounts, (counts) => counts.every((count) => count === 0)))
    assert.deepEqual(yield* run(written), ["child", "job", "run"])
  })
)

long(simulated)("[WF117] a failed cron run is listed until it is retried or deleted", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options })
    const { bank, call } = makeBank()
    const cronAt = (expression: string) =>
      CronJob.make("report", expression, { zone: "UTC", maxAttempts: 1 }, function* (at) {
        const second = DateTime.getPart(at, "second")
        yield* transact(function* () {
          yield* db(Notes).add({ text: `${second} began` })
        })
        yield* Effect.andThen(call, write(`${second} ended`))
      })
    const untilFailed = (count: number | undefined) =>
      run(eventually(summary, ({ crons }) => crons[0]?.failed === count))
    const steer = (id: string, action: "retry" | "delete") =>
      run(Client.use(({ call }) => call(SteerMessage, { id, action })))

    yield* deploy(cronAt("2,4,6 0 0 * * *"))
    const { held } = yield* untilFailed(3)
    assert.deepEqual(
      held.map(({ isFailed }) => isFailed),
      [true, true, true]
    )
    assert.include(held[0]!.cause, "the bank is down")
    yield* steer(held[0]!.id, "retry")
    yield* Effect.sleep("2 seconds")
    yield* Effect.andThen(untilFailed(3), steer(held[0]!.id, "delete"))
    bank.isDown = false
    yield* Effect.andThen(deploy(cronAt("0 6 * * *")), Effect.sleep("70 seconds"))
    yield* untilFailed(2)
    yield* steer("ClusterCron/report", "retry")
    yield* run(eventually(written, ({ length }) => length === 5))
    assert.deepEqual(yield* run(written), ["2 began", "4 began", "4 ended", "6 began", "6 ended"])
    assert.isEmpty((yield* untilFailed(undefined)).held)
    assert.equal((yield* Effect.flip(steer("ClusterCron/report", "delete")))._tag, "WorkNotFound")
  })
)

long(simulated)("[WF119] a node forecasts when failed work will have filled the store", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud({
      options: { bytesMax: 100_000, lease: "1 minute" }
    })
    const { bank, call } = makeBank()
    yield* deploy(Payouts.consume(() => call))
    const offerFor = (minutes: number) =>
      Effect.repeat(Effect.delay(run(Payouts.offer("x".repeat(1000))), "30 seconds"), {
        times: 2 * minutes
      })
    bank.isDown = false
    yield* offerFor(3)
    assert.isUndefined((yield* run(summary)).space.fullInMs)
    bank.isDown = true
    yield* offerFor(5)
    assert.closeTo((yield* run(summary)).space.fullInMs! / 60_000, 35, 25)
    assert.match(logs.join("\n"), /failed jobs will fill bytesMax within \d h/)
  })
)
