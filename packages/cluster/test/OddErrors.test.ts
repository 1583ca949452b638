/** Whatever an error or a result holds, its run or job ends. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Queue, transact } from "../src/index.ts"
import { describeRun, makeCloud, nap, summary } from "./runners.ts"

const half = "🚧".slice(0, 1)
const circle = () => {
  const value: Record<string, unknown> = {}
  return Object.assign(value, { value })
}
const refuse = () => {
  throw new Error("not readable")
}

const odd: Record<string, () => unknown> = {
  "half a character": () => new Error(`${half} closed`),
  "half a character as text": () => half,
  "a zero": () => new Error("\0"),
  "two megabytes": () => new Error("é".repeat(1e6)),
  "a circle": circle,
  "a circle of causes": () => {
    const error = new Error("again")
    return Object.assign(error, { cause: error })
  },
  "a bigint": () => ({ count: 1n }),
  "a symbol": () => Symbol("odd"),
  "no prototype": () => Object.create(null),
  "a getter that throws": () =>
    Object.defineProperty({}, "message", { get: refuse, enumerable: true }),
  "an error whose message throws": () =>
    Object.defineProperty(new Error(), "message", { get: refuse }),
  "a toJSON that throws": () => ({ toJSON: refuse, toString: refuse }),
  "deep nesting": () => Array.from({ length: 20_000 }).reduce((inner) => ({ inner }), {})
}

const places: Record<string, (value: unknown) => Effect.Effect<unknown, unknown, any>> = {
  body: (value) => Effect.die(value),
  failure: (value) => Effect.fail(value),
  result: (value) => Effect.succeed(value),
  activity: (value) => Activity.make({ name: "odd", execute: Effect.die(value) }),
  "result of an activity": (value) =>
    Activity.make({ name: "odd", success: Schema.Unknown, execute: Effect.succeed(value) }),
  compensation: (value) =>
    Effect.andThen(
      Workflow.withCompensation(Effect.void, () => Effect.die(value)),
      Effect.fail("no")
    ),
  block: (value) => transact("odd", () => Effect.fail(value) as never),
  race: (value) =>
    DurableDeferred.raceAll({
      name: "odd",
      success: Schema.Void,
      error: Schema.Never,
      effects: [Effect.asVoid(Effect.die(value))]
    })
}

const Odd = Workflow.make("Odd", {
  payload: { place: Schema.String, what: Schema.String },
  success: Schema.Unknown,
  error: Schema.Unknown,
  idempotencyKey: ({ place, what }) => `${place}/${what}`
})

long(simulated)("[WF80] a run ends whatever its error or result holds", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Odd.toLayer(({ place, what }) => places[place]!(odd[what]!())))
    const all = Object.keys(places).flatMap((place) =>
      Object.keys(odd).map((what) => ({ place, what }))
    )
    const ids = yield* run(
      Effect.forEach(all, (payload) => Odd.execute(payload, { discard: true }))
    )
    yield* Effect.sleep("2 seconds")
    const runs = yield* run(Effect.forEach(ids, (id) => describeRun(id, "Odd")))
    const open = runs.filter(({ state }) => state !== "failed" && state !== "completed")
    assert.deepEqual(
      open.map(({ payload }) => payload),
      []
    )
  })
)

simulated("[WF80] a job has its attempts whatever its error holds", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    class Odds extends Queue.make("odds", Schema.String, { maxAttempts: 1 }) {}
    yield* deploy(Odds.consume((what) => Effect.die(odd[what]!())))
    yield* run(Effect.forEach(Object.keys(odd), (what) => Odds.offer(what)))
    yield* Effect.sleep("1 second")
    const { queues } = yield* run(summary)
    assert.deepInclude(queues[0]!.jobs, { failed: Object.keys(odd).length })
  })
)

simulated("[WF80] the name of a step may hold half a character", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    let executions = 0
    const body = Effect.all([
      Activity.make({ name: `a${half}`, execute: Effect.sync(() => void executions++) }),
      transact(`b${half}`, () => Effect.void),
      DurableDeferred.raceAll({
        name: half,
        success: Schema.Void,
        error: Schema.Never,
        effects: [nap(100, half)]
      })
    ])
    yield* deploy(Odd.toLayer(() => Effect.as(body, null)))
    yield* run(Effect.timeout(Odd.execute({ place: "name", what: "half" }), "5 seconds"))
    assert.equal(executions, 1)
  })
)
