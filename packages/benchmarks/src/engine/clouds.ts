/** Distri in `postgres-clouds`: each cloud has a schema, a node and a caller, so each of its writes is a commit. */
import { CloudNode } from "@distri/core/cloud/CloudNode"
import * as Collection from "@distri/core/database/collection/Collection"
import { Database } from "@distri/core/database/node/Database"
import * as DistriNode from "@distri/node/DistriNode"
import * as PostgresEngine from "@distri/postgres/PostgresEngine"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import { times } from "../limits/operations.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { urlOf } from "./accounts.ts"

export { version } from "../postgres.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export const connect: Contender["connect"] = async () => {
  const clouds = Number(new URL(import.meta.url).searchParams.get("clouds"))
  const port = await servePostgres("disk")
  const start = async (n: number) => {
    const engine = PostgresEngine.layer({ url: urlOf(port), schema: `cloud_${n}` })
    const options = { listen: "127.0.0.1:0", engine, collections: [Orders] }
    const Node = Layer.provide(CloudNode.layer(RpcGroup.make(), options), DistriNode.layer)
    return Collection.over((await ManagedRuntime.make(Node).runPromise(Database)).documents, Orders)
  }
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
