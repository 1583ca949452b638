/**
 * Runs of a workflow, which have stopped at different places, by their kind. Each has drawn a random word in an
 * activity, and its steps pass that on: only stored results can give the same word again.
 */
import { SteerRun } from "distri"
import { transact } from "distri/cluster"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { runReaches } from "../shared/runs.ts"
import { trace, traceOf } from "../shared/traces.ts"
import { centuries, conditionOf, Lookalikes, lookalikes as values } from "./values.ts"

const kinds = [
  "finished",
  "failed",
  "busy",
  "asleep",
  "started",
  "undone",
  "undoing",
  "waiting",
  "signalled",
  "parent",
  "dormant"
] as const

type Kind = (typeof kinds)[number]

const Trip = Workflow.make("Trip", {
  payload: { id: Schema.String, kind: Schema.Literals(kinds), values: Lookalikes },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

const Excursion = Workflow.make("Excursion", {
  payload: { id: Schema.String, word: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const Approval = DurableDeferred.make("approval", { success: Lookalikes })

/** Every stored nap has ended. */
const nap = DurableClock.sleep({ name: "nap", duration: "75 seconds", inMemoryThreshold: 0 })

const draw = Activity.make({
  name: "draw",
  success: Schema.Struct({ word: Schema.String, values: Lookalikes }),
  execute: Effect.sync(() => ({ word: randomUUID(), values }))
})

/** A step that adds its name and `text` to the trace of the run, and returns `text`. */
const step = (id: string, name: string, text: string) =>
  transact(
    name,
    function* () {
      yield* trace(id, `${name} ${text}`)
      return text
    },
    { success: Schema.String }
  )

const trip = Trip.toLayer(
  Effect.fnUntraced(function* ({ id, kind, values: payload }) {
    const drawn = yield* draw
    const flight = yield* Trip.withCompensation(step(id, "book flight", drawn.word), (word) =>
      Effect.gen(function* () {
        if (kind === "undoing") yield* nap
        yield* step(id, "cancel flight", word)
      })
    )
    yield* Trip.withCompensation(step(id, "book hotel", flight), (word) =>
      Effect.asVoid(step(id, "cancel hotel", word))
    )

    if (kind === "busy") {
      yield* Activity.make({ name: "work", execute: Effect.void })
    }
    if (["asleep", "started", "undone", "signalled"].includes(kind)) {
      yield* nap
    }
    if (kind === "dormant") {
      yield* DurableClock.sleep({ name: "for good", duration: centuries })
    }
    if (kind === "waiting" || kind === "signalled") {
      const approval = yield* DurableDeferred.await(Approval)
      yield* step(id, "hear", conditionOf(approval))
    }
    if (kind === "parent") {
      const result = yield* Excursion.execute({ id, word: flight })
      yield* step(id, "meet child", result)
    }

    if (["failed", "undone", "undoing"].includes(kind)) return yield* Effect.fail(drawn.word)
    yield* step(id, "unpack", `${conditionOf(payload)}, ${conditionOf(drawn.values)}`)
    return yield* step(id, "end", drawn.word)
  })
)

const excursion = Excursion.toLayer(
  Effect.fnUntraced(function* ({ id, word }) {
    const stored = yield* step(id, "begin child", word)
    yield* nap
    return yield* step(id, "end child", stored)
  })
)

export const workflows = Layer.mergeAll(trip, excursion)

export interface Stored {
  readonly runs: ReadonlyArray<
    Record<"id" | "executionId" | "word", string> & { readonly kind: Kind }
  >
  /** Completes the deferred of the run `waiting`. */
  readonly token: DurableDeferred.Token
}

interface Course {
  readonly end: "completed" | "failed" | "cancelled"
  /** The whole trace after the two bookings. */
  readonly lines: ReadonlyArray<string>
}

const ending = ["unpack intact, intact", "end WORD"]
const undoing = ["cancel hotel WORD", "cancel flight WORD"]
const withChild = ["begin child WORD", "end child WORD", "meet child WORD"]

const courses: Record<Kind, Course> = {
  finished: { end: "completed", lines: ending },
  failed: { end: "failed", lines: undoing },
  busy: { end: "completed", lines: ending },
  asleep: { end: "completed", lines: ending },
  started: { end: "completed", lines: ending },
  undone: { end: "failed", lines: undoing },
  undoing: { end: "failed", lines: undoing },
  waiting: { end: "completed", lines: ["hear intact", ...ending] },
  signalled: { end: "completed", lines: ["hear intact", ...ending] },
  parent: { end: "completed", lines: [...withChild, ...ending] },
  dormant: { end: "cancelled", lines: undoing }
}

const reaches = (id: string, state: string) => runReaches("Trip", id, { state })

const hasEnded = Effect.fnUntraced(function* ({ id, kind, word }: Stored["runs"][number]) {
  const { end, lines } = courses[kind]
  const steps = ["book flight WORD", "book hotel WORD", ...lines]
  const expected = steps.map((line) => line.replace("WORD", word))
  yield* traceOf(id, expected.length)
  yield* reaches(id, end)
  same(id, yield* traceOf(id), expected)
})

/** Only two runs are prodded. The cloud has to find the others by itself. */
export const finish = Effect.fnUntraced(function* ({ runs, token }: Stored) {
  const named = (kind: Kind) => runs.find((run) => run.kind === kind)!
  for (const run of runs) {
    if (run.kind !== "waiting" && run.kind !== "dormant") yield* hasEnded(run)
  }

  yield* reaches(named("waiting").id, "suspended")
  yield* DurableDeferred.succeed(Approval, { token, value: values })
  yield* hasEnded(named("waiting"))

  const { id } = named("dormant")
  yield* reaches(id, "suspended")
  yield* call(SteerRun, { workflow: "Trip", id, action: "cancel" })
  yield* hasEnded(named("dormant"))
})

/** Whoever asks for a run again gets its stored result, and no step runs. */
export const checkFinished = Effect.fnUntraced(function* ({ runs }: Stored) {
  for (const run of runs) {
    const { id, kind, executionId, word } = run
    const payload = { id, kind, values }
    same(`the execution of ${id}`, yield* Trip.executionId(payload), executionId)
    const { end } = courses[kind]
    if (end === "completed") same(id, yield* Trip.execute(payload), word)
    if (end === "failed") same(id, yield* Effect.flip(Trip.execute(payload)), word)
    yield* hasEnded(run)
  }
})
