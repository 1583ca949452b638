import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, DateTime, Effect, Schedule, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact, UnrecoverableError } from "../src/index.ts"
import { failureOf } from "./runners.ts"
import { start, type Step, until } from "./withMutations.ts"

class Saves extends Queue.make("saves", Schema.String, {
  retrySchedule: Schedule.spaced("1 hour")
}) {}

const debounced = { id: "doc", debounce: { wait: 1000, maxWait: 3000 } }

const startSaves = Effect.fnUntraced(function* (
  work: (value: string) => Step = () => Effect.void,
  options = {}
) {
  const runs: Array<{ value: string; key: string; startMs: number; endMs?: number }> = []
  const worker = Saves.consume(
    function* (value, { idempotencyKey: key }) {
      const run: (typeof runs)[number] = { value, key, startMs: yield* Clock.currentTimeMillis }
      runs.push(run)
      yield* Effect.ensuring(
        work(value) as Effect.Effect<void>,
        Effect.map(Clock.currentTimeMillis, (ms) => (run.endMs = ms))
      )
    },
    { concurrency: 4, ...options }
  )
  return {
    ...(yield* start(() => Effect.void, worker)),
    runs,
    values: () => runs.map(({ value }) => value)
  }
})

simulated("[WF115] a job starts at its time, and one for the past keeps its place", () =>
  Effect.gen(function* () {
    const { mutate, onNode, runs, values } = yield* startSaves(undefined, { concurrency: 1 })
    const atMs = (yield* Clock.currentTimeMillis) + 5000
    const at = DateTime.makeUnsafe(atMs)
    yield* onNode(Saves.offer("later", { at: DateTime.toDateUtc(at), key: "k" }))
    yield* mutate(
      Effect.all([
        Saves.offer("last", { at }),
        Saves.offer("now"),
        Saves.offer("past", { at: DateTime.makeUnsafe(0) })
      ])
    )
    yield* until(() => runs.length === 4)
    assert.deepEqual(values(), ["now", "past", "later", "last"])
    assert.closeTo(runs[2]!.startMs, atMs + 100, 100)
  })
)

simulated(
  "[WF116] offers merge into a run with the last value, and wait no longer than maxWait",
  () =>
    Effect.gen(function* () {
      const { mutate, runs, values } = yield* startSaves()
      const fromMs = yield* Clock.currentTimeMillis
      yield* mutate(Effect.forEach(["a", "b"], (value) => Saves.offer(value, debounced)))
      for (const value of "cdefg") yield* Effect.delay(mutate(Saves.offer(value, debounced)), 650)
      const lastMs = yield* Clock.currentTimeMillis
      yield* Effect.sleep("5 seconds")
      assert.deepEqual(values(), ["f", "g"])
      assert.closeTo(runs[0]!.startMs, fromMs + 3100, 150)
      assert.closeTo(runs[1]!.startMs, lastMs + 1000, 150)
    })
)

simulated.each([
  ["succeeds", Effect.void, debounced, {}],
  ["fails", Effect.fail("no"), debounced, {}],
  ["fails for good", Effect.fail(new UnrecoverableError("no")), debounced, {}],
  [
    "is left to onFailed",
    Effect.fail(new UnrecoverableError("no")),
    debounced,
    { onFailed: () => Effect.void }
  ],
  ["was not debounced", Effect.void, { id: "doc" }, {}],
  ["was not debounced, and fails", Effect.fail("no"), { id: "doc" }, {}]
] as const)(
  "[WF116] offers during a run that %s cause one more run, after it",
  ([, ending, first, options]) =>
    Effect.gen(function* () {
      const blocks: Array<string> = []
      const work = (value: string) =>
        Effect.all([
          Effect.sleep(2500),
          transact(() => Effect.sync(() => void blocks.push(value))),
          value === "a" ? ending : Effect.void
        ])
      const { mutate, runs, values } = yield* startSaves(work, options)
      yield* mutate(Saves.offer("a", first))
      yield* until(() => runs.length === 1)
      for (const value of "bc") yield* mutate(Saves.offer(value, debounced))
      yield* Effect.sleep("10 seconds")
      assert.deepEqual(values(), ["a", "c"])
      assert.deepEqual([...new Set(blocks)], ["a", "c"])
      assert.closeTo(runs[1]!.startMs, runs[0]!.endMs! + 250, 250)
      assert.notEqual(runs[0]!.key, runs[1]!.key)
    })
)

simulated(
  "[WF116] offers that never pause hold up neither their job, nor others of a queue with limits",
  () =>
    Effect.gen(function* () {
      const Limited = Queue.make("limited", Schema.Int, { limits: { running: 4 } })
      const runs: Array<number> = []
      const { mutate, onNode } = yield* start(
        () => Effect.void,
        Limited.consume((value) => Effect.sync(() => void runs.push(value)))
      )
      let offers = 0
      const offer = Effect.suspend(() =>
        mutate(Limited.offer(++offers, { id: "all", debounce: { wait: 100, maxWait: 100 } }))
      )
      yield* offer
      // An offer overtakes each claim, as it does if the worker is far from the leader.
      const { documents } = yield* onNode(Database.use(Effect.succeed))
      const { execute } = documents
      const overtaken: typeof execute = (command, options) =>
        JSON.stringify(command).includes('"claimer"')
          ? Effect.andThen(Effect.orDie(offer), execute(command, options))
          : execute(command, options)
      Object.assign(documents, { execute: overtaken })
      yield* mutate(Limited.offer(0, { delay: 150 }))
      yield* Effect.sleep("1 second")
      assert.deepEqual(runs.slice(0, 2), [2, 0])
    })
)

simulated("[WF115] [WF116] options that contradict each other are refused", () =>
  Effect.gen(function* () {
    const { onNode } = yield* startSaves()
    const cases = [
      [{ at: "tomorrow" }, /a valid Date/],
      [{ at: DateTime.makeUnsafe(1.8e15) }, /before the year 3000/],
      [{ at: DateTime.makeUnsafe(0), delay: 1 }, /at or delay/],
      [{ debounce: { wait: 1 } }, /needs the option id/],
      [{ id: "a", debounce: "5 seconds" }, /wait: "5 seconds"/],
      [{ id: "a", debounce: { wait: 5, maxWait: 4 } }, /at least its wait/],
      [{ ...debounced, key: "k" }, /debounce or key/]
    ] as const
    for (const [options, expected] of cases)
      assert.throws(() => Saves.offer("", options as never), expected)
    assert.match(
      yield* onNode(failureOf(Saves.offer("", debounced))),
      /only a mutation can debounce/
    )
  })
)

simulated("[WF116] each run that follows a completed one may get a successor too", () =>
  Effect.gen(function* () {
    const { mutate, runs, values } = yield* startSaves(() => Effect.sleep("2 seconds"))
    for (const [at, value] of ["a", "b", "c"].entries()) {
      yield* mutate(Saves.offer(value, debounced))
      yield* Effect.timeout(
        until(() => runs.length > at),
        "10 seconds"
      )
    }
    assert.deepEqual(values(), ["a", "b", "c"])
  })
)
