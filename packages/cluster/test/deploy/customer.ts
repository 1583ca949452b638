/** Buys while the releases change, watches what waits, and then checks that all work has ended right. */
import { Client, SummarizeWork, type Work } from "@distri/core"
import { Effect, FiberSet, Random, Record, Schedule } from "effect"
import { readSteps, settle } from "../ledger.ts"
import { AwaitOrder, Buy, type Purchase } from "./program.ts"

export interface Load {
  readonly everyMs: number
  /** Long enough for work of the new release to wake after the rollback. */
  readonly sleepMaxMs: number
}

/** The acknowledged purchases, and the most work of each kind that an operator saw waiting at once. */
export type Tally = Record<"purchases" | "Order" | "Gift" | "notices", number>

export const describe = ({ Gift, notices, Order, purchases }: Tally) =>
  `${purchases} purchases ended right; seen waiting: ${Gift} runs of the new workflow, ${Order} runs with a changed result, ${notices} jobs of the new kind`

export const hasAllKindsWaited = (tally: Tally) => Object.values(tally).every((count) => count > 0)

const countsOf = ({ queues, workflows }: Work.WorkSummary) => [
  ...workflows.map(({ name, runs }) => [name, runs] as const),
  ...queues.map(({ jobs, name }) => [name, jobs] as const)
]

/** The ledger shows which release has bought and priced. All other steps follow from that. */
const expectedSteps = (id: string, found: ReadonlyArray<string>) => {
  const bought = found.includes("buy") ? ["buy"] : ["buy with gift", "wrap", "give", "sms"]
  const hasChild = !found.includes("price")
  const steps = [...bought, "reserve", hasChild ? "price in euros" : "price", "ship", "mail"]
  return [
    [id, steps.toSorted()],
    [`${id}/child`, hasChild ? ["wrap"] : []]
  ] as const
}

/** Also covers the purchases that took effect without an acknowledgement. */
const findProblems = Effect.fnUntraced(function* (acknowledged: ReadonlyArray<string>) {
  const summary = yield* (yield* Client).call(SummarizeWork, undefined)
  const unfinished = countsOf(summary).flatMap(([name, counts]) =>
    Object.entries(counts)
      .filter(([state, count]) => state !== "completed" && count > 0)
      .map(([state, count]) => `${name} has ${count} ${state}`)
  )
  const ledger = yield* readSteps
  const ids = new Set([...acknowledged, ...Record.keys(ledger).map((id) => id.split("/")[0]!)])
  const wrong = [...ids]
    .flatMap((id) => expectedSteps(id, ledger[id] ?? []))
    .filter(([id, steps]) => (ledger[id] ?? []).join() !== steps.join())
    .map(([id, steps]) => `${id} has the steps [${ledger[id] ?? []}], and not [${steps}]`)
  return [...unfinished, ...wrong]
})

/** Buys for as long as `deploys` runs. */
export const run = Effect.fnUntraced(function* (load: Load, deploys: Effect.Effect<void>) {
  const client = yield* Client
  const tally: Tally = { purchases: 0, Order: 0, Gift: 0, notices: 0 }
  const acknowledged: Array<string> = []
  const wrongReplies: Array<string> = []
  const calls = yield* FiberSet.make()

  const buy = Effect.fnUntraced(function* (purchase: Purchase) {
    const { cents, id } = purchase
    if (!(yield* Effect.isSuccess(client.call(Buy, purchase)))) return
    tally.purchases = acknowledged.push(id)
    if (cents % 4 !== 0) return
    const reply = yield* client.call(AwaitOrder, purchase).pipe(
      Effect.retry({
        while: ({ _tag }) => _tag !== "ServiceFailed",
        schedule: Schedule.spaced("1 second")
      }),
      Effect.catch(({ message }) => Effect.succeed(message))
    )
    if (reply !== cents) wrongReplies.push(`the caller of ${id} got ${reply}`)
  })
  let count = 0
  const buying = Effect.gen(function* () {
    const sleepMs = yield* Random.nextIntBetween(1, load.sleepMaxMs)
    yield* FiberSet.run(calls, buy({ id: `purchase-${++count}`, cents: count, sleepMs }))
  }).pipe(Effect.delay(load.everyMs), Effect.forever)

  const watching = Effect.gen(function* () {
    for (const [name, { waiting }] of countsOf(yield* client.call(SummarizeWork, undefined)))
      tally[name as keyof Tally] = Math.max(tally[name as keyof Tally], waiting)
  }).pipe(Effect.ignore, Effect.delay("1 second"), Effect.forever)

  yield* Effect.raceAllFirst([deploys, buying, watching])
  const hasReplies = yield* Effect.isSuccess(Effect.timeout(FiberSet.awaitEmpty(calls), "1 minute"))
  yield* settle(60, findProblems(acknowledged))
  if (!hasReplies) wrongReplies.push("a caller has no reply, a minute after the last deploy")
  if (wrongReplies.length > 0) return yield* Effect.fail(new Error(wrongReplies.join("\n")))
  return tally
}, Effect.scoped)
