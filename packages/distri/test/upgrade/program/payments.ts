/** Mutations under idempotency keys, their events, and a consumer. */
import { Client, db, Mutation, Topic } from "@distri/core"
import { Effect, Option, Schedule, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { type Kind, mustBe, wrong } from "./load.ts"
import { Counters } from "./services.ts"

const Payment = Schema.Struct({ client: Schema.String, number: Schema.Int })

class Paid extends Topic.make("Paid", Payment) {}
class Declined extends Schema.TaggedError<Declined>()("Declined", { receipt: Schema.String }) {}
/** The receipt is random, so only a stored outcome can give it again. */
class Pay extends Mutation.make("Pay", {
  payload: Payment,
  success: Schema.String,
  error: Declined
}) {}

const isDeclined = (number: number) => number % 4 === 3
/** How many of the payments before `number` succeed. */
const paidBefore = (number: number) => number - Math.floor(number / 4)

const increment = Effect.fnUntraced(function* (_id: string) {
  const before = Option.getOrUndefined(yield* db(Counters).get(_id))?.count ?? 0
  yield* db(Counters).replace({ _id, count: before + 1 }, { upsert: true })
  return before
}, Effect.orDie)

const pay = Pay.toLayer(function* (payment) {
  // All clients share this counter, so their mutations conflict.
  yield* increment("payments")
  yield* increment(`payments of ${payment.client}`)
  yield* Paid.publish(payment)
  const receipt = randomUUID()
  return isDeclined(payment.number) ? yield* new Declined({ receipt }) : receipt
})

const consumer = Paid.consume("ledger", function* ({ client, number }) {
  if ((yield* increment(`events of ${client}`)) !== paidBefore(number))
    yield* increment(`misplaced events of ${client}`)
})

/** What a node adds to its program. */
export const served = { services: [Pay], handlers: pay, consumer }

export const make = Effect.fnUntraced(function* (client: string, timeout: number) {
  const { call, collection } = yield* Client
  const outcomes: Array<string> = []
  const outcomeOf = (number: number) =>
    call(Pay, { client, number }, { idempotencyKey: `${client}/${number}`, timeout }).pipe(
      Effect.catchTag("Declined", ({ receipt }) => Effect.succeed(`declined ${receipt}`))
    )
  const replay = (number: number) =>
    Effect.flatMap(outcomeOf(number), (outcome) =>
      mustBe(`the repeated outcome of payment ${number}`, outcome, outcomes[number])
    )
  const payOnce = Effect.fnUntraced(function* (number: number) {
    const outcome = yield* outcomeOf(number)
    outcomes[number] = outcome
    if (outcome.startsWith("declined") !== isDeclined(number))
      yield* wrong(`the outcome of payment ${number} is ${outcome}`)
    // An old key, whose outcome the other release may have stored.
    yield* replay(Math.floor(number / 2))
  })

  const countOf = (what: string) =>
    Effect.map(
      collection(Counters).get(`${what} of ${client}`, { timeout }),
      (found) => Option.getOrUndefined(found)?.document.count ?? 0
    )
  const replayAll = Effect.gen(function* () {
    yield* Effect.forEach(outcomes.keys(), replay, { concurrency: 16 })
    yield* mustBe("the number of payments", yield* countOf("payments"), paidBefore(outcomes.length))
  })
  const allConsumed = Effect.gen(function* () {
    const paid = paidBefore(outcomes.length)
    yield* Effect.repeat(countOf("events"), {
      while: (count) => count < paid,
      schedule: Schedule.spaced(20)
    }).pipe(Effect.timeoutOption(timeout))
    yield* mustBe("the number of consumed events", yield* countOf("events"), paid)
    yield* mustBe("the number of events out of order", yield* countOf("misplaced events"), 0)
  })

  const kinds: ReadonlyArray<Kind> = [{ kind: "mutation with a key", everyMs: 80, call: payOnce }]
  const checks = [
    { kind: "check: all outcomes", call: replayAll },
    { kind: "check: the consumer", call: allConsumed }
  ]
  return { checks, kinds }
})
