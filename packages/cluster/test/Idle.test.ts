import { Client, Database, ListRuns } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Effect, Layer, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { Queue } from "../src/index.ts"
import { Leases, open } from "../src/storage/collections.ts"
import { eventually } from "./cloud.ts"
import { Flow, makeCloud, nap, summary } from "./runners.ts"

class Tasks extends Queue.make("tasks", Schema.Int) {}

const program = Layer.merge(
  Flow.toLayer(({ id }) => (Number(id) % 2 === 0 ? nap(3_600_000) : Effect.void)),
  Tasks.consume(() => Effect.void)
)
/** Half of the runs and of the jobs end at once, and the others in an hour. */
const addWork = Effect.forEach(
  Array.range(1, 40),
  (n) =>
    Effect.andThen(
      Flow.execute({ id: `${n}` }, { discard: true }),
      Tasks.offer(n, { delay: (n % 2) * 3_600_000 })
    ),
  { concurrency: "unbounded" }
)
const isAtRest = ({ queues, workflows }: Effect.Success<typeof summary>) =>
  workflows[0]!.runs.running === 0 && queues[0]!.jobs.completed === 20

long(simulated)(
  "[WF55] a runner with sleeping runs, delayed jobs and finished work polls nothing",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options: { keepFinished: "1 day" } })
      const calls = yield* run(recordCalls)
      yield* deploy(program)
      // The metrics and the deletion each look once more after the last change.
      yield* Effect.andThen(run(addWork), Effect.sleep("21 seconds"))
      assert.isNotEmpty(calls.splice(0))
      yield* Effect.sleep("21 seconds")
      assert.deepEqual(calls, [])
    })
)

long(simulated)("[WF55] a sole runner reads leases and locks when they change", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { lease: "10 seconds" } })
    const calls = yield* run(recordCallsOf(/cluster-(leases|locks)/))
    const reads = () => calls.splice(0).filter((call) => call.startsWith("read"))
    yield* Effect.andThen(deploy(program), Effect.sleep("12 seconds"))
    assert.include(reads().join(), "locks")
    yield* Effect.sleep("10 seconds")
    const idle = reads()
    assert.notInclude(idle.join(), "locks")
    assert.isAtMost(idle.length, 4)
    const leases = yield* run(open(Leases))
    for (let round = 0; round < 3; round++) {
      yield* Effect.andThen(leases.updateAll({}, { inc: { machineId: 1 } }), Effect.sleep(300))
      assert.include(reads().join(), "leases")
    }
  })
)

simulated("[WF54] the summary and the pages of a list read only what they show", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = yield* run(recordCalls)
    yield* deploy(program)
    yield* run(Effect.andThen(addWork, eventually(summary, isAtRest)))
    const { call } = yield* run(Effect.service(Client))
    calls.length = 0
    const { queues, workflows } = yield* run(summary)
    assert.deepInclude(workflows[0]!.runs, { suspended: 20, completed: 20 })
    assert.deepEqual(queues[0]!.jobs, { pending: 20, waiting: 0, completed: 20, failed: 0 })
    const { next, runs, total } = yield* call(ListRuns, { limit: 5 })
    assert.sameMembers(Array.dedupe(calls), [
      "read jobs, limit 1",
      "read runs, limit 1",
      "read runs, limit 5",
      "read runs, limit 100"
    ])
    assert.isBelow(calls.length, 15)
    const rest = yield* call(ListRuns, { cursor: next!, limit: 100 })
    assert.deepEqual([total, new Set([...runs, ...rest.runs].map(({ id }) => id)).size], [40, 40])
    assert.lengthOf(rest.runs, 35)
  })
)

onPostgres(simulated)("[WF54] the summary and the pages of a list cover all runs and jobs", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(program)
    const { queues, workflows } = yield* run(Effect.andThen(addWork, eventually(summary, isAtRest)))
    assert.deepInclude(workflows[0]!.runs, { suspended: 20, completed: 20 })
    assert.deepEqual(queues[0]!.jobs, { pending: 20, waiting: 0, completed: 20, failed: 0 })
    const { call } = yield* run(Effect.service(Client))
    const { next, runs, total } = yield* call(ListRuns, { limit: 5 })
    const rest = yield* call(ListRuns, { cursor: next!, limit: 100 })
    assert.deepEqual([total, new Set([...runs, ...rest.runs].map(({ id }) => id)).size], [40, 40])
  })
)

/**
 * Returns a list that gets a line for each later read or write of these collections. Effect's sharding also looks
 * once a second at the changes in memory, which reads no document.
 */
const recordCallsOf = (collections: RegExp) =>
  Database.useSync((database) => {
    const calls: Array<string> = []
    const record = (owner: object, method: string) => {
      const original = Reflect.get(owner, method) as (...args: unknown[]) => Effect.Effect<unknown>
      Reflect.set(owner, method, (first: unknown, ...rest: Array<{ limit?: number }>) =>
        Effect.suspend(() => {
          const [, name] = collections.exec(JSON.stringify(first)) ?? []
          if (name !== undefined) calls.push(`${method} ${name}, limit ${rest[0]?.limit}`)
          return original(first, ...rest)
        })
      )
    }
    for (const method of ["get", "read", "count", "aggregate", "execute"])
      record(database.documents, method)
    record(database, "getAll")
    return calls
  })
const recordCalls = recordCallsOf(/cluster-(runs|steps|jobs|requests|replies)/)
