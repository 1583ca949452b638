/** A node that serves `app.ts`. It takes the flags of `log/node.ts`, and keeps its documents at `BENCH_POSTGRES`, if set. */
import { db } from "@distri/core"
import * as PostgresEngine from "@distri/postgres/PostgresEngine"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"
import { Items, Nearest } from "./app.ts"
import { limit } from "./embeddings.ts"

const nearest = Nearest.toLayer(({ tenant, tenants, vector }) => {
  const ofTenant = tenants === 100 ? { of100: tenant } : tenants === 10 ? { of10: tenant } : {}
  return db(Items).find({ filter: { ...ofTenant, $near: { field: "embedding", vector } }, limit })
})

const url = process.env["BENCH_POSTGRES"]

runNode(RpcGroup.make(Nearest), nearest, url ? { engine: PostgresEngine.layer({ url }) } : {})
