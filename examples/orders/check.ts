/** For `distri check`: the node, goods to sell, and what the books must show. */
import { type CloudNodeOptions, db } from "distri"
import type { Sim } from "distri/simulation"
import { stockUp } from "./customers.ts"
import { Ledger } from "./shop.ts"
import * as ShopNode from "./ShopNode.ts"

// Few shards and a short lease make a run cheap, and let shards move within it.
export const app = (node: CloudNodeOptions) =>
  ShopNode.layer(node, { lease: "3 seconds", sharding: { shardsPerGroup: 6 } })

export const options: Sim.CheckOptions = {
  setup: stockUp(15, 2),
  invariants: {
    *"no order is paid twice"() {
      const payments = yield* db(Ledger).find({ filter: { step: "paid" } })
      return new Set(payments.map(({ order }) => order)).size === payments.length
    }
  }
}
