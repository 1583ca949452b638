/** The shop in the simulator: three nodes with disks, and customers that order while things fail. */
import { Client } from "distri"
import { Sim } from "distri/simulation"
import { Effect, Layer, Random, References } from "effect"
import { audit, orderOf, place, stockUp, within } from "./customers.ts"
import type { Order, Outcome } from "./shop.ts"
import * as ShopNode from "./ShopNode.ts"

type Customer = Sim.Client<Order, Outcome>

export const stock = 4

const customer = ({ call, name, nodes, untilEnd }: Customer) =>
  Effect.gen(function* () {
    yield* stockUp(stock)
    let round = 0
    yield* untilEnd(
      Effect.gen(function* () {
        yield* Effect.sleep(yield* Random.nextIntBetween(0, 1000))
        const id = `order-${name}-${++round}`
        const order = { ...orderOf(yield* Random.nextIntBetween(0, 9)), id }
        yield* call(order, place(order))
      })
    )
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

const auditor = ({ history, nodes }: Customer) =>
  audit(
    history().map(({ input, outcome }) => [input, outcome!.value]),
    stock
  ).pipe(Effect.retry(within(4)), Effect.provide(Client.layer({ seeds: nodes })))

export const options = (isBroken: boolean) => ({
  nodes: 3,
  clients: 3,
  rounds: 2,
  duration: "6 seconds" as const,
  livenessPhase: "10 seconds" as const,
  // The short lease lets shards move within a run. It needs writes that take well under a second.
  network: { delayMaxMs: 20, resendMs: 200 },
  node: ({ address, others }: Sim.Node) =>
    ShopNode.layer(
      { listen: address, seeds: others, data: "/data" },
      { lease: "3 seconds", sharding: { shardsPerGroup: 6 } },
      isBroken
    ).pipe(Layer.provide(Layer.succeed(References.TracerEnabled, false))),
  client: customer,
  verify: auditor,
  faults: Sim.faults({
    crashes: true,
    partitions: true,
    pauses: true,
    restarts: true,
    resets: true
  })
})
