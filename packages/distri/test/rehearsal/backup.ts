/** Fills the previous release of the shop, and saves what the service behind `distri backup` sends. */
import { writeFileSync } from "node:fs"
import { bulkLoad, Client, ListRuns, TakeBackup } from "@distri/core"
import { TestCloud } from "@distri/simulation"
import { Effect, Stream } from "effect"
import { Place, shop } from "./shop.ts"

/** Two orders share an address. `sleeping` more have a workflow that sleeps. */
export const makeBackup = (path: string, documents: number, sleeping: number) =>
  Effect.gen(function* () {
    const client = yield* Client
    const orders = Stream.map(Stream.range(1, documents), (n) => ({
      _id: `order-${n}`,
      email: `secret-${Math.max(n, 2)}@example.com`,
      cents: n
    }))
    yield* bulkLoad(client.documents, "orders", orders)
    const emails = Array.from({ length: sleeping }, (_, n) => ({ email: `secret-buyer-${n}` }))
    yield* Effect.forEach(emails, (each) => client.call(Place, each), { concurrency: 16 })
    yield* Effect.repeat(Effect.delay(client.call(ListRuns, { states: ["suspended"] }), 50), {
      until: ({ total }) => total === sleeping
    })
    writeFileSync(path, Buffer.concat(yield* Stream.runCollect(client.stream(TakeBackup, {}))))
  }).pipe(Effect.provide(TestCloud.layer(shop("previous"))))
