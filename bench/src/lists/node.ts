/** A node with room for more than a million articles. It takes the flags of `log/node.ts`. */
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"

runNode(RpcGroup.make(), Layer.empty, {
  databaseLimits: { maxBytes: 4 * 1024 ** 3, maxDocuments: 2_000_000 }
})
