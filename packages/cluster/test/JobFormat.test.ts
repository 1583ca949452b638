/** Pins what release 0.6.0 added to stored jobs. Later releases must read it, so a change here needs a migration. */
import { Database, db } from "@distri/core"
import type { Fields } from "@distri/store/value/Value"
import { date } from "@distri/store/value/Compare"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue } from "../src/index.ts"
import { Schedules } from "../src/storage/collections.ts"
import { eventually } from "./cloud.ts"
import { makeCalls } from "./flow.ts"
import { makeCloud } from "./runners.ts"
import { Customers, Mails, start } from "./withMutations.ts"

class Calls extends Queue.make("calls", Schema.String, { group: (job) => job[0]! }) {}

const stored = (name: string) =>
  Database.use(({ documents }) =>
    Effect.map(documents.read({ collection: `distri--cluster-${name}` }), ({ found }) =>
      found.map(({ document }) => document)
    )
  )

const firstJob = Effect.map(
  eventually(stored("jobs"), ({ length }) => length > 0),
  ([job]) => job!
)

simulated("[WF111] a schedule and its job keep their stored form", () =>
  Effect.gen(function* () {
    const { mutate, onNode } = yield* start(() => Effect.void)
    const owner = { collection: Customers, id: "ana" }
    yield* mutate(
      Effect.all([
        Effect.as(db(Customers).add({ _id: "ana", email: "" }), null),
        Calls.schedule("s", "a1", { every: "10 seconds", owner })
      ])
    )
    const job = yield* onNode(firstJob)
    const [schedule] = yield* onNode(stored("schedules"))
    const lastAt = schedule!["lastAt"] as Date
    const lane = "3ec370e3faf8a243b18705ccd4c33c4b8"
    assert.deepEqual(schedule, {
      _id: "039ce73a0f9051e3eeabce6209457a53",
      name: "calls",
      id: "s",
      element: `["a1"]`,
      timing: { everyMs: 10_000, offsetMs: 3472 },
      overlap: "skip",
      catchUp: "once",
      lane,
      group: "a",
      ownerCollection: "customers",
      ownerId: "ana",
      isPaused: false,
      at: date(lastAt.getTime() + 10_000),
      lastAt
    })
    assert.deepInclude(job, {
      item: `{"id":"s@${lastAt.toISOString()}","element":"a1"}`,
      occurrence: { schedule: "s", at: lastAt },
      lane
    })
  })
)

it("[WF111] a paused cron schedule keeps its stored form", () => {
  const schedule = {
    _id: "a",
    name: "calls",
    id: "s",
    element: `["a1"]`,
    timing: { cron: "0 3 * * *", zone: "UTC" },
    overlap: "allow",
    catchUp: "all",
    isPaused: true,
    pausedBecause: "its job has crashed nodes",
    at: date(1),
    skipped: 2,
    history: { deliveries: 3, strikes: 1 }
  } as const
  assert.deepEqual(Schema.decodeSync(Schedules.document)(schedule), schedule)
})

const deadlineOf = ({ at }: Fields) => date((at as Date).getTime() + 2000)

simulated("[WF116] a debounced job and its successor keep their stored form", () =>
  Effect.gen(function* () {
    const { mutate, onNode } = yield* start(() => Effect.sleep("5 seconds"))
    const offer = (value: string) =>
      mutate(Mails.offer(value, { id: "m", debounce: { wait: 1000, maxWait: 3000 } }))
    yield* offer("a")
    const waiting = yield* onNode(firstJob)
    assert.deepEqual(waiting["deadline"], deadlineOf(waiting))
    yield* Effect.delay(offer("b"), "2 seconds")
    const next = (yield* onNode(firstJob))["next"] as Fields
    assert.hasAllKeys(next, ["item", "idempotencyKey", "at", "deadline"])
    assert.deepInclude(next, { item: `{"id":"m","element":"b"}`, deadline: deadlineOf(next) })
  })
)

simulated("[WF109] a refunded claim stays in the history of a rate, with a count of zero", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const options = { limits: { rate: { jobs: 2, per: "1 minute" } } } as const
    yield* deploy(makeCalls(options).consume())
    // The consumer cannot decode this job.
    yield* run(Queue.make("calls", Schema.Int, options).offer(1))
    const [claims] = yield* run(Effect.delay(stored("controls"), "2 seconds"))
    assert.deepInclude(claims, { history: [], latest: { count: 0, windowMs: 600 } })
  })
)
