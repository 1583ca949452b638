/** One node of the shop, configured by `DISTRI_NODES`, `DISTRI_SELF`, and `DISTRI_DATA` or `ORDERS_POSTGRES`. */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer } from "effect"
import { flushCompileCache } from "node:module"
import * as ShopNode from "./ShopNode.ts"

const { ORDERS_POSTGRES: url, ORDERS_SCHEMA: schema } = process.env
const engine = url
  ? (await import("distri/postgres")).PostgresEngine.layer({ url, schema })
  : undefined
const settings = await DistriNode.settings()
const Node = Layer.provide(ShopNode.layer({ ...settings, engine }), DistriNode.layer)

const program = Effect.gen(function* () {
  const { address, halted } = yield* CloudNode
  // Shortens the next start. Node.js would write its cache on exit, which SIGKILL skips.
  flushCompileCache()
  yield* Console.log(`ready on ${address}`)
  return yield* halted
})

DistriNode.runMain(Effect.provide(program, Node))
