/** Distri in `postgres-clouds`: each cloud has a schema, a node and a caller, so each of its writes is a commit. */
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { times } from "../limits/operations.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { openDatabase } from "./openDatabase.ts"

export { version } from "../postgres.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export const connect: Contender["connect"] = async () => {
  const clouds = Number(new URL(import.meta.url).searchParams.get("clouds"))
  const port = await servePostgres("disk")
  const start = async (n: number) =>
    Collection.over((await openDatabase(port, [Orders], `cloud_${n}`)).documents, Orders)
  const idle = await Promise.all(times(clouds, start))
  const sql = connectPostgres(port, 1)
  await sql`alter system set commit_delay = 100000`
  await sql`alter system set commit_siblings = 0`
  await sql`select pg_reload_conf()`

  const add = Effect.suspend(() => {
    const orders = idle.pop()!
    return Effect.map(orders.add({}), () => idle.push(orders))
  })
  return (load) => loopEffect(add)({ ...load, inFlight: clouds })
}
