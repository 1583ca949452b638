/**
 * A workflow whose runs stop at different places, by their kind. Each draws a random word in an
 * activity, and its steps pass that on: only stored results can give the same word again.
 */
import { Mutation } from "distri"
import { ClusterDistri, transact } from "distri/cluster"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { trace } from "./traces.ts"
import { centuries, conditionOf, Lookalikes, lookalikes } from "./values.ts"

export const kinds = [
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

export type Kind = (typeof kinds)[number]

export const Trip = Workflow.make("Trip", {
  payload: { id: Schema.String, kind: Schema.Literals(kinds), values: Lookalikes },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

export const Excursion = Workflow.make("Excursion", {
  payload: { id: Schema.String, word: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

export const Approval = DurableDeferred.make("approval", { success: Lookalikes })

export class StartTrip extends Mutation.make("StartTrip", {
  payload: Schema.String,
  success: Schema.String
}) {}

export const startTrip = StartTrip.toLayer((id) =>
  ClusterDistri.start(Trip, { id, kind: "started", values: lookalikes })
)

/** Longer than it takes to make an archive. It has passed when the archive is opened. */
export const napMs = 75_000

const nap = DurableClock.sleep({ name: "nap", duration: napMs, inMemoryThreshold: 0 })

const draw = Activity.make({
  name: "draw",
  success: Schema.Struct({ word: Schema.String, values: Lookalikes }),
  execute: Effect.sync(() => ({ word: randomUUID(), values: lookalikes }))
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

const trip = (isMaking: boolean) =>
  Trip.toLayer(
    Effect.fnUntraced(function* ({ id, kind, values }) {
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
        yield* Activity.make({ name: "work", execute: isMaking ? Effect.never : Effect.void })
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
      yield* step(id, "unpack", `${conditionOf(values)}, ${conditionOf(drawn.values)}`)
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

export const workflows = (isMaking: boolean) => Layer.mergeAll(trip(isMaking), excursion)
