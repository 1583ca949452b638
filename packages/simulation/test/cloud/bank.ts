/**
 * A workload of transactions: transfers and audits of a bank, and bookings that depend on a range.
 *
 * Each transaction is recorded as one operation, with what it read. The linearizability checker then looks for
 * a serial order of them that respects real time, which is strict serializability. It knows only `model`.
 */
import { Client } from "@distri/core/Client"
import * as Collection from "@distri/database/collection/Collection"
import type { Transaction } from "@distri/database/collection/Transaction"
import type { Disk } from "@distri/log/storage/Disk"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { impossible, type Model } from "../../src/checker/Model.ts"
import * as Sim from "../../src/Sim.ts"
import { type CloudRun, cloudOptions } from "./cloud.ts"
import * as Outcomes from "./outcomes.ts"

class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({ _id: Schema.String, balance: Schema.Int })
}) {}

class Bookings extends Collection.make("bookings", {
  document: Schema.Struct({ _id: Schema.String, hour: Schema.Int }),
  indexes: [{ name: "hour", keys: ["hour"] }]
}) {}

const accountNumbers = [0, 1, 2, 3]
const openingBalance = 100

type Input =
  | {
      readonly kind: "transfer"
      readonly from: number
      readonly to: number
      readonly amount: number
    }
  | { readonly kind: "audit" }
  /** Books the hour if there is no booking near it. Otherwise cancels the first of those. */
  | { readonly kind: "book"; readonly hour: number }

/** Balances or booked hours. */
type Numbers = ReadonlyArray<number>

const serial = (
  state: Numbers,
  input: Input
): { readonly next: Numbers; readonly seen: Numbers } => {
  if (input.kind === "audit") return { next: state, seen: state }
  if (input.kind === "book") {
    const seen = state.filter((hour) => Math.abs(hour - input.hour) <= 2)
    const next =
      seen.length === 0
        ? [...state, input.hour].toSorted()
        : state.filter((hour) => hour !== seen[0])
    return { next, seen }
  }
  const { amount, from, to } = input
  if (state[from]! < amount) return { next: state, seen: [state[from]!] }
  const debited = state.with(from, state[from]! - amount)
  return { next: debited.with(to, debited[to]! + amount), seen: [state[from]!, debited[to]!] }
}

const model: Model<Numbers, Input, Numbers> = {
  partition: ({ kind }) => (kind === "book" ? "bookings" : "accounts"),
  initial: (partition) =>
    partition === "bookings" ? [] : accountNumbers.map(() => openingBalance),
  key: String,
  onlyReads: ({ kind }) => kind === "audit",
  step: (state, input, outcome) => {
    const { next, seen } = serial(state, input)
    return outcome === undefined || String(outcome.value) === String(seen) ? next : impossible
  }
}

function* perform(tx: Transaction, input: Input) {
  const [accounts, bookings] = [tx.collection(Accounts), tx.collection(Bookings)]
  const balanceOf = (number: number) =>
    Effect.map(
      accounts.get(`${number}`),
      (found) => Option.getOrUndefined(found)?.balance ?? openingBalance
    )
  const store = (number: number, balance: number) =>
    accounts.replace({ _id: `${number}`, balance }, { upsert: true })

  if (input.kind === "audit")
    return yield* Effect.forEach(accountNumbers, balanceOf, { concurrency: 2 })
  if (input.kind === "book") {
    const { hour } = input
    const near = yield* bookings.find({
      filter: { hour: { $gte: hour - 2, $lte: hour + 2 } },
      sort: [["hour", 1]]
    })
    if (near[0] === undefined) yield* bookings.add({ hour })
    // Read again by id, so that only the check of ranges is left to prevent a double booking.
    else yield* Effect.andThen(bookings.get(near[0]._id), bookings.delete(near[0]._id))
    return near.map((booking) => booking.hour)
  }
  const from = yield* balanceOf(input.from)
  if (from < input.amount) return [from]
  yield* store(input.from, from - input.amount)
  const to = yield* balanceOf(input.to)
  yield* store(input.to, to + input.amount)
  return [from, to]
}

const upTo = (max: number) => Random.nextIntBetween(0, max)

const drawInput = Effect.gen(function* (): Effect.fn.Return<Input> {
  const choice = yield* upTo(4)
  if (choice === 0) return { kind: "audit" }
  if (choice <= 2) return { kind: "book", hour: yield* upTo(6) }
  return { kind: "transfer", from: yield* upTo(3), to: yield* upTo(3), amount: yield* upTo(90) }
})

const isRefused = (error: { readonly _tag: string }) =>
  Outcomes.isRefused(error) || error._tag === "TransactionTimedOut"

const program = ({ call, nodes, untilEnd }: Sim.Client<Input, Numbers>) =>
  Effect.gen(function* () {
    const { collection, transaction } = yield* Client
    yield* Effect.andThen(collection(Accounts).create, collection(Bookings).create).pipe(
      Effect.retry({ while: Outcomes.isExpected, schedule: Schedule.spaced("500 millis") })
    )
    const runOne = Effect.flatMap(drawInput, (input) =>
      call(
        input,
        transaction((tx) => perform(tx, input)),
        isRefused
      )
    ).pipe(
      Effect.catchIf(
        (error) => isRefused(error) || Outcomes.isExpected(error),
        () => Effect.void
      )
    )
    // All clients wake at the same moments, so that their transactions overlap.
    const nextTick = Effect.flatMap(Clock.currentTimeMillis, (nowMs) =>
      Effect.sleep(400 - (nowMs % 400))
    )
    yield* untilEnd(Effect.andThen(nextTick, runOne))
  }).pipe(Effect.orDie, Effect.provide(Client.layer({ seeds: nodes })))

export const bankOptions = (run: CloudRun): Sim.Options<Input, Numbers, Disk> => ({
  ...(cloudOptions({ clients: 4, livenessPhase: "12 seconds", ...run }) as Sim.Options<
    any,
    any,
    Disk
  >),
  client: program,
  check: [Sim.noStalls, Sim.noErrors, Sim.linearizable(model), Sim.stateMachinesAgree]
})
