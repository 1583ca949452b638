/** Limits, turns and priorities of queues. */
import { Database } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { Queue, UnrecoverableError } from "../src/index.ts"
import { Jobs } from "../src/storage/collections.ts"
import { hashOf } from "../src/storage/envelopes.ts"
import { unclaimedIn } from "../src/jobs/queueView.ts"
import { eventually } from "./cloud.ts"
import { byLetter as group, delayClaims, jobsOf, makeCalls, pending } from "./flow.ts"
import { countAccesses } from "./jobs.ts"
import { failureOf, makeCloud } from "./runners.ts"

const perSecond = (jobs: number) => ({ jobs, per: "1 second" }) as const

long(onPostgres(simulated))(
  "[WF95] all nodes together keep running, for the queue and each group",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ nodes: 3 })
      const calls = makeCalls({ group, limits: { running: 5 }, groupLimits: { running: 2 } })
      yield* deploy(calls.consume(() => Effect.sleep(400)))
      yield* run(calls.offer(["a", "b", "c"].flatMap((each) => jobsOf(each, 5))))
      yield* calls.until(15)
      assert.equal(calls.mostRunning(), 5)
      assert.deepEqual(["a", "b", "c"].map(calls.mostRunning), [2, 2, 2])
    })
)

long(simulated)(
  "[WF95] a delayed claim does not commit after another has taken the last slot",
  () =>
    Effect.gen(function* () {
      const { run, runners } = yield* makeCloud({ nodes: 2 })
      const calls = makeCalls({ limits: { running: 1 } })
      const consumer = calls.consume(() => Effect.sleep(1000))
      yield* runners[0]!.deploy(consumer)
      const { isSent, mayArrive } = yield* run(delayClaims)
      yield* run(
        Effect.all([calls.offer(["a"]), isSent.await, calls.offer(["b"], { priority: 1 })])
      )
      yield* Effect.all([
        runners[1]!.deploy(consumer),
        calls.until(1),
        mayArrive.open,
        calls.until(2)
      ])
      assert.deepEqual([calls.started(), calls.mostRunning()], [["b", "a"], 1])
    })
)

long(simulated)("[WF97] a lone group gets all slots, also those of distant nodes", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 3 })
    const calls = makeCalls({ group, limits: { running: 100 } })
    yield* deploy(calls.consume((job) => Effect.sleep(400 + 7 * job.length), { concurrency: 10 }))
    yield* run(calls.offer(jobsOf("a", 150)))
    yield* calls.until(150)
    assert.equal(calls.mostRunning(), 30)
    assert.isBelow(calls.runs.at(-1)!.startMs - calls.runs[0]!.startMs, 3000)
  })
)

long(simulated)("[WF96] several rates apply at once, on all nodes, and across a restart", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 3 })
    const calls = makeCalls({ limits: { rate: [perSecond(5), { jobs: 12, per: "10 seconds" }] } })
    yield* deploy(calls.consume())
    yield* run(calls.offer(jobsOf("a", 24)))
    yield* calls.until(12)
    yield* deploy(calls.consume())
    yield* calls.until(24)
    assert.deepEqual([calls.mostStarts(1000), calls.mostStarts(10_000)], [5, 12])
    assert.isTrue(calls.runs.every(({ attempts }) => attempts === 1))
  })
)

onPostgres(simulated)(
  "[WF95] [WF96] a job that waits for a rate holds no slot, and uses no attempt",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const calls = makeCalls({
        group,
        limits: { running: 1 },
        groupLimits: { rate: { jobs: 1, per: "1 hour" } }
      })
      yield* deploy(calls.consume())
      yield* run(Effect.andThen(calls.offer(jobsOf("a", 3)), calls.until(1)))
      yield* run(Effect.andThen(calls.offer(["b0"]), calls.until(2)))
      const waiting = yield* run(eventually(pending, ({ length }) => length === 2))
      assert.deepEqual(calls.started().map(group), ["a", "b"])
      for (const job of waiting) assert.include(job, { attempts: 0, waitsFor: "rate", group: "a" })
    })
)

simulated("[WF25] workers that wait for a rate neither read nor write", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls({ limits: { rate: { jobs: 1, per: "1 minute" } } })
    yield* deploy(calls.consume())
    yield* run(Effect.all([calls.offer(jobsOf("a", 2)), calls.until(1), Effect.sleep(25_000)]))
    const counts = yield* run(countAccesses)
    yield* Effect.sleep("10 seconds")
    assert.deepEqual(counts, { reads: 0, writes: 0 })
  })
)

long(simulated)("[WF95] a cut-off worker stops before another job gets its slot", () =>
  Effect.gen(function* () {
    const { runners } = yield* makeCloud({ nodes: 2 })
    const [cutOff, other] = [runners[0]!, runners[1]!]
    const calls = makeCalls({ limits: { running: 1 } })
    yield* cutOff.deploy(calls.consume(() => Effect.never))
    yield* cutOff.run(Effect.andThen(calls.offer(["a", "b"]), calls.until(1)))
    yield* other.deploy(calls.consume())
    yield* Effect.sleep("5 seconds")
    yield* Effect.andThen(cutOff.crash, calls.until(3))
    assert.deepEqual(calls.started(), ["a", "b", "a"])
    assert.equal(calls.mostRunning(), 1)
  })
)

long(simulated)("[WF13] [WF96] a suspect is tried alone, and still keeps the rate", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 1 })
    const calls = makeCalls({ limits: { rate: perSecond(1) } })
    yield* deploy(Layer.empty)
    yield* run(calls.offer(["a", "b", "c"]))
    const crashed = { collection: Jobs.collection, filter: {}, set: { deliveries: 2 } }
    yield* run(Database.use((it) => it.documents.execute({ _tag: "UpdateDocuments", ...crashed })))
    yield* deploy(calls.consume(() => Effect.sleep(2500), { concurrency: 3 }))
    yield* calls.until(3)
    assert.deepEqual([calls.started().toSorted(), calls.mostStarts(1000)], [["a", "b", "c"], 1])
  })
)

onPostgres(simulated)(
  "[WF97] a job waits for one turn of each other group, however long they are",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const calls = makeCalls({ group })
      yield* deploy(Layer.empty)
      yield* run(Effect.forEach([jobsOf("a", 40), jobsOf("b", 3), ["c0"]], (it) => calls.offer(it)))
      yield* deploy(calls.consume())
      yield* calls.until(9)
      const groups = calls.started().map(group)
      assert.sameMembers(groups.slice(0, 3), ["a", "b", "c"])
      assert.sameMembers(groups.slice(3, 5), ["a", "b"])
      assert.sameMembers(groups.slice(5, 7), ["a", "b"])
      assert.deepEqual(
        calls.started().filter((job) => group(job) === "b"),
        jobsOf("b", 3)
      )
    })
)

simulated("[WF97] [WF23] a failed job blocks its key, and not its group", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls({ group, groupLimits: { running: 1 } })
    const failure = new UnrecoverableError("no")
    yield* deploy(
      calls.consume((job) => (job === "a0" ? failure : Effect.void), { concurrency: 4 })
    )
    for (const [job, key] of Object.entries({ a0: "x", b0: "x", a1: "y", b1: "y", a2: "y" }))
      yield* run(calls.offer([job], { key }))
    const [blocked] = yield* run(eventually(pending, ({ length }) => length === 1))
    assert.deepEqual(calls.started(), ["a0", "a1", "b1", "a2"])
    assert.include(blocked, { id: "b0", waitsFor: "key" })
  })
)

simulated.each([{}, { group }])(
  "[WF98] the default priority is in the middle, with %j",
  (options) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const calls = makeCalls(options)
      yield* deploy(Layer.empty)
      for (const priority of [5, undefined, 4, 3, 1, 2] as const)
        yield* run(calls.offer([`a${priority}`], { priority }))
      yield* run(calls.offer(["a1 later"], { priority: 1, delay: "3 seconds" }))
      yield* Effect.andThen(deploy(calls.consume()), calls.until(7))
      assert.deepEqual(calls.started(), ["a1", "a2", "aundefined", "a3", "a4", "a5", "a1 later"])
    })
)

onPostgres(simulated)(
  "[WF101] a deploy adds groups and limits to waiting jobs, and removes them",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const plain = makeCalls()
      const hourly = (jobs: number) =>
        makeCalls({ group, groupLimits: { rate: { jobs, per: "1 hour" } } }, plain.runs)
      const settled = (count: number) => run(eventually(pending, ({ length }) => length === count))
      yield* deploy(Layer.empty)
      yield* run(plain.offer([...jobsOf("a", 5), ...jobsOf("b", 5)]))
      yield* Effect.andThen(deploy(hourly(1).consume()), settled(8))
      assert.sameMembers(plain.started(), ["a0", "b0"])
      yield* Effect.andThen(deploy(hourly(3).consume()), settled(4))
      assert.deepEqual(
        (yield* settled(4)).map(({ waitsFor }) => waitsFor),
        Array(4).fill("rate")
      )
      yield* Effect.andThen(deploy(plain.consume()), settled(0))
      assert.lengthOf(plain.runs, 10)
    })
)

simulated(
  "[WF101] a job that a worker of 0.4.0 has claimed occupies a slot until its lease ends",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const calls = makeCalls({ limits: { running: 1 } })
      yield* Effect.andThen(deploy(Layer.empty), run(calls.offer(["a", "b"])))
      const { found } = yield* run(
        Database.use(({ documents }) =>
          documents.execute({
            _tag: "UpdateDocuments",
            collection: Jobs.collection,
            filter: { state: "pending", queue: hashOf("calls") },
            limit: 1,
            due: "at",
            set: { claim: "old" },
            inc: { attempts: 1, deliveries: 1 },
            currentDate: { at: 3000 },
            returning: "after"
          })
        )
      )
      assert.lengthOf(found!, 1)
      yield* Effect.andThen(deploy(calls.consume()), Effect.sleep("2 seconds"))
      assert.isEmpty(calls.runs)
      yield* calls.until(2)
    })
)

simulated("[WF103] each read of a claim uses an index, in its order", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls({ group, limits: { running: 2 } })
    yield* deploy(calls.consume(() => Effect.never))
    yield* run(Effect.andThen(calls.offer(jobsOf("a", 200)), calls.until(2)))
    const { documents } = yield* run(Database)
    const { found } = yield* documents.read({ collection: Jobs.collection }, { limit: 1 })
    const [queue, lane] = [hashOf("calls"), found[0]!.document["lane"]]
    for (const [filter, ...sort] of [
      [{ ...unclaimedIn(queue), lane: null }],
      [{ ...unclaimedIn(queue), lane: { $gt: "" } }, "lane"],
      [{ queue, claim: { $gt: "" } }, "claim", "state", "lane"],
      [{ state: "pending", lane, claim: { $exists: false } }, "at", "position"]
    ] as const) {
      const query = { collection: Jobs.collection, filter, sort: sort.map((path) => [path, 1]) }
      const plan = yield* documents.explain(query as never)
      assert.include(plan, { _tag: "Index", sorted: true }, JSON.stringify(query))
      assert.isAtMost(plan.scanned, plan.matched + 2, JSON.stringify(plan))
    }
  })
)

it.each([
  [{ concurrency: 2 }, /for each node, pass it to consume; for all nodes together, pass limits/],
  [{ rateLimit: {} }, /pass limits: { rate/],
  [{ limits: { concurrency: 2 } }, /did you mean "running"/],
  [{ limits: 5 }, /must be an object, such as/],
  [{ limits: { running: 0 } }, /at least 1/],
  [{ limits: { rate: 5 } }, /must be { jobs: 5, per: "1 second" }/],
  [{ limits: { rate: [5] } }, /must be { jobs: 5/],
  [{ limits: { rate: { jobs: 0.5, per: "1 second" } } }, /whole number/],
  [{ limits: { rate: { jobs: 5 } } }, /needs both jobs and per/],
  [{ limits: { rate: { jobs: 5, per: 60 } } }, /from "100 millis"/],
  [{ limits: { rate: { jobs: 5, per: "1s" } } }, /a duration such as/],
  [{ limits: { rate: { max: 5, per: "1 second" } } }, /did you mean "jobs"/],
  [{ groupLimits: { running: 1 } }, /needs the option group/],
  [{ group: "teamId" }, /must be a function/]
])("[WF104] Queue.make rejects %j", (options, message) =>
  assert.throws(() => Queue.make("calls", Schema.String, options as never), message)
)

simulated("[WF104] a wrong priority or group adds no job, and a consumer takes no limit", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { Calls } = makeCalls({ group: (job) => (job === "long" ? job.repeat(99) : job[9]!) })
    yield* deploy(Calls.consume(() => Effect.never))
    assert.include(yield* run(failureOf(Calls.offer("a"))), "is of the type undefined")
    assert.include(yield* run(failureOf(Calls.offer("long"))), "at most 256 characters")
    assert.throws(() => Calls.offer("a", { priority: 0 as never }), /1 \(first\)/)
    assert.throws(() => Calls.consume(() => Effect.void, { limiter: {} } as never), /Queue.make/)
    assert.isEmpty(yield* run(pending))
  })
)
