/**
 * A workflow that books a flight, a hotel and a car, and fails. Its kind decides how it books the
 * hotel. While `isMaking`, the hotel's compensation stops halfway.
 *
 * Each booking has a random number, which its compensation can get only from the stored result.
 */
import { Client, Mutation } from "distri"
import { transact } from "distri/cluster"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { centuries } from "./time.ts"
import { trace } from "./traces.ts"

export const kinds = ["parallel", "race", "job", "child"] as const

export const Trip = Workflow.make("Trip", {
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

export const makeWorkflows = (isMaking: boolean) => {
  const bank = isMaking ? Effect.never : Effect.void

  const undoHotel = (kind: string) =>
    Effect.fnUntraced(function* (number: string) {
      yield* step(kind, "cancel hotel", number)
      if (kind === "job") return yield* DurableQueue.process(Refunds, { kind, number })
      yield* Activity.make({ name: "call bank", execute: bank })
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
      yield* DurableClock.sleep({ name: "stay", duration: centuries })
    })
  )

  const refund = DurableQueue.worker(Refunds, ({ kind, number }) =>
    Effect.andThen(bank, step(kind, "refund hotel", number))
  )

  return Layer.mergeAll(trip, stay, refund)
}
