/** A node that serves `app.ts`. It takes the flags of `log/node.ts`. */
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"
import { Here } from "./app.ts"

runNode(
  RpcGroup.make(Here),
  Here.toLayer(() => Effect.succeed(true))
)
