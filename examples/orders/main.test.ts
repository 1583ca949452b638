import { Client } from "distri"
import { Sim } from "distri/simulation"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Stream } from "effect"
import { long } from "../../packages/harness/tags.ts"
import { orderOf, place, stockUp } from "./customers.ts"
import { Ledger, type Order, type Outcome, SentMails } from "./shop.ts"
import { options, stock } from "./simulation.ts"

const seed = 1

/** Runs one order twice: to learn when it is paid, and then with a crash at that moment. */
const crashAfterPayment = Effect.fnUntraced(function* (isBroken: boolean) {
  let at = 0
  const client = ({ call, nodes }: Sim.Client<Order, Outcome>) =>
    Effect.gen(function* () {
      yield* Effect.andThen(stockUp(stock), (yield* Client).collection(Ledger).create)
      const watch = (yield* Client).collection(Ledger).watch({ from: "start" })
      yield* Stream.runHead(Stream.filter(watch, ({ kind }) => kind !== "ready")).pipe(
        Effect.andThen(Clock.monotonicTimeNanos),
        Effect.map((nanos) => (at = Number(nanos) / 1e6)),
        Effect.forkChild
      )
      yield* call(orderOf(0), place(orderOf(0)))
    }).pipe(Effect.provide(Client.layer({ seeds: nodes })))
  const network = { delayMinMs: 0.1, delayMaxMs: 0.2, lossRatio: 0 }
  const scenario = { ...options(isBroken), seed, nodes: 1, clients: 1, client, network }
  assert.isEmpty((yield* Sim.run({ ...scenario, faults: [] })).violations)
  const crash = { at, node: "n1", downMs: 100, afterTasks: 0, isSilent: false, losesDisk: false }
  return (yield* Sim.run({ ...scenario, faults: [{ kind: "crash", ...crash }] })).violations
})

describe("the shop", () => {
  long(it.effect)("[WF9] adds up under faults, the same way in each run", () =>
    Sim.passes({ ...options(false), seeds: [seed] })
  )

  long(it.effect)("[WF31] pays once after a crash, and twice if the payment is no step", () =>
    Effect.gen(function* () {
      assert.deepEqual(yield* crashAfterPayment(false), [])
      assert.include(JSON.stringify(yield* crashAfterPayment(true)), "paid,paid")
    })
  )

  it.effect("sends the daily report when a day has passed", () =>
    Sim.run({
      ...options(false),
      seed,
      nodes: 1,
      clients: 1,
      faults: [{ kind: "clockJump", node: "n1", at: 5000, byMs: 24 * 3600 * 1000 }],
      client: () => Effect.sleep("6 seconds"),
      verify: ({ nodes }) =>
        Effect.flatMap(Client, ({ collection }) => collection(SentMails).read()).pipe(
          Effect.map(({ found }) => found.map(({ document }) => document.text)),
          Effect.map((texts) => assert.deepEqual(texts, ["0 orders shipped so far"])),
          Effect.provide(Client.layer({ seeds: nodes }))
        )
    }).pipe(Effect.map(({ violations }) => assert.deepEqual(violations, [])))
  )
})
