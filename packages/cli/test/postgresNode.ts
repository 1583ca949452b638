/** A node of `Postgres.test.ts`, with a data folder or on PostgreSQL. It sends a message when it has started. */
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"

const { data, listen, url } = JSON.parse(process.argv[2]!) as {
  data?: string
  listen: string
  url?: string
}
const engine = url === undefined ? undefined : PostgresEngine.layer({ url })
const Node = CloudNode.layer(RpcGroup.make(), { listen, data, engine, drainTimeout: 0 })
const program = Effect.flatMap(CloudNode, ({ halted }) => {
  process.send!("started", () => process.disconnect())
  return halted
})
DistriNode.runMain(Effect.provide(program, Layer.provide(Node, DistriNode.layer)))
