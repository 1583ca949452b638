/**
 * Runs of a workflow that books a flight, a hotel and a car, and fails. Its kind decides how it books the hotel, whose
 * compensation has stopped halfway.
 *
 * Each booking has a random number, which its compensation can get only from the stored result.
 */
import { Client, Mutation } from "distri"
import { transact } from "distri/cluster"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { same } from "../shared/assertions.ts"
import { runReaches } from "../shared/runs.ts"
import { trace, traceOf } from "../shared/traces.ts"

const kinds = ["parallel", "race", "job", "child"] as const

const Trip = Workflow.make("Trip", {
  payload: { kind: Schema.Literals(kinds) },
  error: Schema.String,
  idempotencyKey: ({ kind }) => kind
})

const Stay = Workflow.make("Stay", {
  payload: { kind: Schema.String },
  idempotencyKey: ({ kind }) => kind
})

const Refunds = DurableQueue.make({
  name: "refunds",
  payload: { kind: Schema.String, number: Schema.String },
  idempotencyKey: ({ number }) => number
})

const reserve = Effect.fnUntraced(function* (kind: string, item: string) {
  const number = randomUUID()
  yield* trace(kind, `book ${item} ${number}`)
  return number
})

export class BookHotel extends Mutation.make("BookHotel", {
  payload: Schema.String,
  success: Schema.String
}) {}

export const bookHotel = BookHotel.toLayer((kind) => reserve(kind, "hotel"))

const book = (kind: string, item: string) =>
  transact(
    `book ${item}`,
    function* () {
      return yield* reserve(kind, item)
    },
    { success: Schema.String }
  )

const step = (kind: string, name: string, number: string) =>
  transact(name, function* () {
    yield* trace(kind, `${name} ${number}`)
  })

const bookWithUndo = (kind: string, item: string) =>
  Trip.withCompensation(book(kind, item), (number) => step(kind, `cancel ${item}`, number))

/** Has a nested activity. It ends after `decide`, and so may outlive its branch. */
const bookHotelSlowly = (kind: string) =>
  Activity.make({
    name: "call hotel",
    success: Schema.String,
    execute: Effect.gen(function* () {
      const execute = Effect.orDie(Client.use(({ call }) => call(BookHotel, kind)))
      const number = yield* Activity.make({ name: "book hotel", success: Schema.String, execute })
      yield* Effect.sleep("6 seconds")
      return number
    })
  })

const decide = Activity.make({ name: "decide", execute: Effect.sleep("3 seconds") })

const undoHotel = (kind: string) =>
  Effect.fnUntraced(function* (number: string) {
    yield* step(kind, "cancel hotel", number)
    if (kind === "job") return yield* DurableQueue.process(Refunds, { kind, number })
    yield* Activity.make({ name: "call bank", execute: Effect.void })
    yield* step(kind, "refund hotel", number)
  })

const trip = Trip.toLayer(
  Effect.fnUntraced(function* ({ kind }) {
    yield* bookWithUndo(kind, "flight")
    const hotel = Effect.asVoid(Trip.withCompensation(bookHotelSlowly(kind), undoHotel(kind)))
    const failure = Effect.andThen(bookWithUndo(kind, "car"), Effect.fail(`no visa for ${kind}`))

    if (kind === "parallel" || kind === "child") {
      const branch = kind === "child" ? Stay.execute({ kind }) : hotel
      yield* Effect.all([branch, Effect.andThen(decide, failure)], { concurrency: 2 })
    } else if (kind === "race") {
      yield* DurableDeferred.raceAll({
        name: "race",
        success: Schema.Void,
        error: Schema.Never,
        effects: [hotel, decide]
      })
      yield* failure
    } else {
      yield* Effect.andThen(hotel, failure)
    }
  })
)

const stay = Stay.toLayer(
  Effect.fnUntraced(function* ({ kind }) {
    yield* Stay.withCompensation(book(kind, "hotel"), undoHotel(kind))
    yield* DurableClock.sleep({ name: "stay", duration: "73000 days" })
  })
)

const refund = DurableQueue.worker(Refunds, ({ kind, number }) =>
  step(kind, "refund hotel", number)
)

export const workflows = Layer.mergeAll(trip, stay, refund)

/** The trace of each run at the kill. */
export type Stored = ReadonlyArray<{
  readonly kind: (typeof kinds)[number]
  readonly lines: ReadonlyArray<string>
}>

/** The cloud has to find the runs by itself, so each is awaited only after it has ended. */
export const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  for (const { kind, lines: before } of stored) {
    yield* runReaches("Trip", kind, { state: "failed" })
    same(`the error of ${kind}`, yield* Effect.flip(Trip.execute({ kind })), `no visa for ${kind}`)

    const lineOf = (verb: string, item: string) =>
      before.find((line) => line.startsWith(`book ${item}`))!.replace("book", verb)
    const expected = [
      ...["flight", "hotel", "car"].flatMap((item) => [
        lineOf("book", item),
        lineOf("cancel", item)
      ]),
      lineOf("refund", "hotel")
    ]
    const lines = yield* traceOf(kind)
    same(`the first steps of ${kind}`, lines.slice(0, before.length), before)
    // Parallel branches may be compensated in any order.
    same(`the steps of ${kind}`, lines.toSorted(), expected.toSorted())
    same(`the last step of ${kind}`, lines.at(-1), lineOf("cancel", "flight"))
  }
  yield* runReaches("Stay", "child", { state: "cancelled" })
})
