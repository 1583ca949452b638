import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { CloudNode } from "@distri/core/CloudNode"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import { Database } from "@distri/database/node/Database"
import * as DistriNode from "@distri/node/DistriNode"
import * as PostgresEngine from "@distri/postgres/PostgresEngine"
import { urlOf } from "../postgres.ts"

/** Starts a node in this process, on the PostgreSQL server at `port`. */
export const openDatabase = (
  port: number,
  collections: CloudNodeOptions["collections"] = [],
  schema?: string
) => {
  const engine = PostgresEngine.layer({ url: urlOf(port), schema })
  const node = CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0", engine, collections })
  return ManagedRuntime.make(Layer.provide(node, DistriNode.layer)).runPromise(Database)
}
