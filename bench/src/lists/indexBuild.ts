/**
 * Measures how much the build of a unique index slows the writes to its collection, on three nodes in memory.
 * This benchmark reuses `Load.inFlight` for the number of documents.
 *
 * Each write gives a random document a new value of the indexed field. So the collection keeps its size, and
 * writes land both behind the build and ahead of it.
 */
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import type { Contender, Run } from "../Benchmark.ts"
import { nodeProgram, takeLongestStep } from "../limits/longestStep.ts"
import { times } from "../limits/operations.ts"
import * as Cloud from "../log/Cloud.ts"
import { fill } from "./fill.ts"

const document = Schema.Struct({ _id: Schema.String, name: Schema.String, email: Schema.String })

class Users extends Collection.make("users", { document }) {}
class IndexedUsers extends Collection.make("users", {
  document,
  indexes: [{ name: "email", keys: ["email"], unique: true }]
}) {}

const writerCount = 64

const idOf = (n: number) => String(n).padStart(9, "0")
/** Multiplying by an odd number permutes the 32-bit integers: emails are unique, and in no order. */
const emailOf = (n: number) => `${(Math.imul(n, 0x9e3779b1) >>> 0).toString(36)}@example.com`
const makeUser = (n: number) => ({ _id: idOf(n), name: `User ${n}`, email: emailOf(n) })

export const connect: Contender["connect"] = async () => {
  const nodes = await Cloud.start(3, "memory", { program: nodeProgram })
  const client = await Cloud.connect(nodes)
  const users = client.collection(Users)
  // `alter` logs its progress, which would end up in the output of `--json`.
  const { alter } = client.collection(IndexedUsers)
  const build = Effect.provideService(alter, References.MinimumLogLevel, "Warn")
  const takeStep = Effect.promise(() => takeLongestStep(nodes))

  const measure = Effect.fnUntraced(function* (size: number, windowMs: number) {
    yield* Effect.andThen(users.create, fill(users, 0, size, makeUser))
    let emailCount = size
    const write = Effect.suspend(() =>
      users.update(idOf(Math.floor(Math.random() * size)), {
        set: { email: emailOf(emailCount++) }
      })
    )
    // The first window warms up.
    yield* writeDuring(write, Effect.sleep(windowMs))
    const before = yield* writeDuring(write, Effect.sleep(windowMs))
    yield* takeStep
    const during = yield* writeDuring(write, build)
    // A follower may still be building.
    const last = yield* write
    for (const node of nodes) yield* Effect.promise(() => Cloud.awaitCaughtUp(client, node, last))
    const step = yield* takeStep
    const after = yield* writeDuring(write, Effect.sleep(windowMs))
    yield* checkIndex(users, size)
    yield* users.drop
    const extraMetrics = {
      rateBefore: before.rate,
      rateAfter: after.rate,
      longestWriteBeforeMs: before.longestMs,
      longestWriteMs: during.longestMs,
      stepMs: step.ms,
      stepWithGcMs: step.withGcMs
    }
    const { operations, seconds } = during
    return { operations, seconds, extraMetrics } satisfies Run
  })
  // Three times the usual length, so that a window includes its share of garbage collections.
  return ({ inFlight: size, durationMs }) => Effect.runPromise(measure(size, 3 * durationMs))
}

/** Repeats `write` in a closed loop until `task` has ended. Fails if any write does. */
const writeDuring = Effect.fnUntraced(function* (
  write: Effect.Effect<unknown, unknown>,
  task: Effect.Effect<unknown, unknown>
) {
  let [operations, longestMs, isDone] = [0, 0, false]
  const writer = Effect.gen(function* () {
    for (;;) {
      const callStartMs = performance.now()
      yield* write
      longestMs = Math.max(longestMs, performance.now() - callStartMs)
      operations += 1
      if (isDone) return
    }
  })
  const startMs = performance.now()
  const runTask = Effect.map(task, () => (isDone = true))
  yield* Effect.all([runTask, ...times(writerCount, () => writer)], { concurrency: "unbounded" })
  const seconds = (performance.now() - startMs) / 1000
  return { operations, seconds, longestMs, rate: operations / seconds }
})

/** The index must serve reads, and have exactly one entry for each document. */
const checkIndex = Effect.fnUntraced(function* (
  users: Collection.Client<typeof Users, unknown>,
  size: number
) {
  const query = { filter: { email: { $gte: "" } }, sort: [["email", 1]] } as const
  const { index } = yield* users.explain(query)
  const count = yield* users.count(query.filter)
  if (index !== "email" || count !== size)
    return yield* Effect.fail(new Error(`the index ${index} has ${count} of ${size} documents`))
})
