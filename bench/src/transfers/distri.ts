/** Distri in `transfers`: the mutation of `node.ts`. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Contender } from "../Benchmark.ts"
import { fill } from "../lists/fill.ts"
import { startCloudSite } from "../site/cloud.ts"
import { Accounts } from "./app.ts"
import { accountCountOf, initialBalance, measureTransfers } from "./transfers.ts"

const accountCount = accountCountOf(import.meta.url)

export const connect: Contender["connect"] = async () => {
  const { client, site } = await startCloudSite(import.meta.url)
  const accounts = client.collection(Accounts)
  await Effect.runPromise(accounts.create)
  await Effect.runPromise(
    fill(accounts, 0, accountCount, (n) => ({ _id: String(n), balance: initialBalance }))
  )
  const total = accounts.aggregate({ fields: { sum: { $sum: "balance" } } })
  return measureTransfers(site, {
    accountCount,
    sum: async () => (await Effect.runPromise(total)).groups[0]!.sum,
    balanceOf: async (n) =>
      Option.getOrThrow(await Effect.runPromise(accounts.get(String(n)))).document.balance
  })
}
