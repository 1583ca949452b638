/** Queues, jobs with a key, a cron job, `transact`, and compensations that wait. */
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  ListJobs,
  Mutation,
  Query,
  SteerJobs,
  Topic,
  User
} from "distri"
import { ClusterDistri, CronJob, Queue, transact } from "distri/cluster"
import { TestCloud } from "distri/simulation"
import { DateTime, Effect, Layer, Option, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import * as assert from "node:assert/strict"
import { fails, has, reaches, run } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

/** What has been done, by subject. */
class Diaries extends Collection.make("diaries", {
  document: Schema.Struct({ _id: Schema.String, lines: Schema.Array(Schema.String) })
}) {}

const note = Effect.fnUntraced(function* (subject: string, line: string) {
  yield* db(Diaries).update(subject, { push: { lines: line } }, { upsert: true })
})

class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

const Lines = Schema.Array(Schema.String)
class Diary extends Query.make("Diary", { payload: Schema.String, success: Lines }) {}
class Greeting extends Query.make("Greeting", { user: Me, success: Schema.String }) {}
class Join extends Mutation.make("Join", { payload: Schema.String, error: Refused }) {}
class Notify extends Mutation.make("Notify", { payload: Lines }) {}
class Order extends Mutation.make("Order", { payload: Schema.String }) {}
const Api = RpcGroup.make(Diary, Greeting, Join, Notify, Order)

class Joined extends Topic.make("Joined", Schema.String) {}

const retrySchedule = Schedule.spaced("20 millis")
class Mails extends Queue.make("mails", Schema.String, { retrySchedule }) {}
class Hooks extends Queue.make("hooks", Schema.String, { retrySchedule, maxAttempts: 2 }) {}

/** Its first attempt fails after a block has taken effect. */
const mailer = Mails.consume(function* (id, job) {
  const client = yield* Client
  const greeting = yield* client.call(Greeting, undefined).pipe(Me.as({ id }))
  const begin = () => Effect.as(note(job.id, greeting), job.attempts)
  const first = yield* transact("begin", begin, { success: Schema.Int })
  if (job.attempts === 1) return yield* new Refused()
  yield* transact(() => note(job.id, `begun in attempt ${first}`))
})

const sender = Hooks.consume(
  function* (event) {
    if (event === "broken") return yield* new Refused()
    if (event === "slow") yield* Effect.sleep("100 millis")
    yield* transact(() => note("hooks", event))
  },
  { concurrency: 4 }
)

const welcome = Joined.consume("welcome", function* (id) {
  yield* note("welcome", yield* Greeting.run(undefined).pipe(Me.as({ id })))
})

const clock = CronJob.make("clock", "* * * * * *", { zone: "Asia/Tokyo" }, (at) =>
  transact(() => note("clock", DateTime.formatIsoZoned(at)))
)

const payload = { id: Schema.String }
const idempotencyKey = ({ id }: { readonly id: string }) => id
const Refund = Workflow.make("Refund", { payload, idempotencyKey })
const Fulfil = Workflow.make("Fulfil", { payload, idempotencyKey, error: Refused })

const pause = (name: string) =>
  DurableClock.sleep({ name, duration: "100 millis", inMemoryThreshold: "1 millis" })

const refund = Refund.toLayer(({ id }) => transact("refund", () => note(id, "refunded")))

const fulfil = Fulfil.toLayer(
  Effect.fnUntraced(function* ({ id }) {
    const step = (name: string) => transact(name, () => note(id, name))
    const release = () => Effect.andThen(pause("cool off"), step("released"))
    yield* Fulfil.withCompensation(step("reserved"), release)
    yield* Fulfil.withCompensation(step("paid"), () => Refund.execute({ id }))
    yield* pause("hold")
    const label = yield* Activity.make({
      name: "label",
      success: Schema.String,
      execute: Client.use(({ call }) => call(Greeting, undefined)).pipe(Me.as({ id }), Effect.orDie)
    })
    const ship = function* () {
      yield* note(id, `shipped: ${label}`)
      if (id === "eve") return yield* new Refused()
    }
    yield* transact("ship", ship, { error: Refused })
  })
)

const handlers = Layer.mergeAll(
  Diary.toLayer(function* (subject) {
    return Option.getOrUndefined(yield* db(Diaries).get(subject))?.lines ?? []
  }),
  Greeting.toLayer(function* () {
    return `Hi, ${(yield* Me).id}`
  }),
  Join.toLayer(function* (id) {
    yield* Mails.offer(id, { id: `mail to ${id}` })
    yield* Mails.offer("a duplicate", { id: `mail to ${id}` })
    yield* Mails.offer(id, { id: `reminder to ${id}`, delay: "1 day" })
    yield* Joined.publish(id)
    if (id === "nobody") return yield* new Refused()
  }),
  Notify.toLayer(function* (events) {
    for (const event of events) yield* Hooks.offer(event, { id: event, key: "one customer" })
  }),
  Order.toLayer(function* (id) {
    yield* ClusterDistri.start(Fulfil, { id })
  })
)

const app = (options: CloudNodeOptions) =>
  Layer.mergeAll(mailer, sender, welcome, clock, refund, fulfil).pipe(
    Layer.provide(ClusterDistri.layer({ keepFinished: "1 day", lease: "60 seconds" })),
    Layer.provideMerge(CloudNode.layer(Api, { ...options, collections: [Diaries] })),
    Layer.provide(handlers)
  )

const diary = (subject: string) => Client.use(({ call }) => call(Diary, subject))

const jobsCommitWithTheirMutation = Effect.gen(function* () {
  const { call } = yield* Client
  yield* fails("Refused", call(Join, "nobody"))
  yield* call(Join, "bob")
  yield* reaches(diary("mail to bob"), ["Hi, bob", "begun in attempt 1"])
  yield* reaches(diary("welcome"), ["Hi, bob"])
  const pending = call(ListJobs, { queue: "mails", state: "pending" })
  yield* reaches(pending, { jobs: [{ id: "reminder to bob" }] })
  has(yield* diary("mail to nobody"), [])
})

const jobsOfAKeyRunInOrder = Effect.gen(function* () {
  const { call } = yield* Client
  yield* call(Notify, ["slow", "quick", "broken", "last"])
  yield* reaches(call(ListJobs, { queue: "hooks", state: "failed" }), { jobs: [{ id: "broken" }] })
  has(yield* diary("hooks"), ["slow", "quick"])
  yield* call(SteerJobs, { queue: "hooks", id: "broken", action: "delete" })
  yield* reaches(diary("hooks"), ["slow", "quick", "last"])
})

const aFailedRunIsUndone = Effect.gen(function* () {
  const { call } = yield* Client
  yield* call(Order, "ada")
  yield* call(Order, "eve")
  yield* reaches(diary("ada"), ["reserved", "paid", "shipped: Hi, ada"])
  yield* reaches(diary("eve"), ["reserved", "paid", "refunded", "released"])
})

const cronRunsOnceForEachTime = Effect.gen(function* () {
  yield* reaches(diary("clock"), { 0: String, 1: String })
  const times = yield* diary("clock")
  assert.equal(new Set(times).size, times.length)
  for (const time of times) assert.ok(time.endsWith(".000+09:00[Asia/Tokyo]"), time)
})

const program = Effect.gen(function* () {
  yield* jobsCommitWithTheirMutation
  yield* jobsOfAKeyRunInOrder
  yield* aFailedRunIsUndone
  yield* cronRunsOnceForEachTime
})

await run(Effect.provide(program, TestCloud.layer(app)))
console.log("ok jobs, keys, cron, transact, compensations")
