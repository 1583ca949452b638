/** A node with two threads. It takes the flags of `log/node.ts`. */
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"
import { twoThreads, Work } from "./handlers.ts"

runNode(RpcGroup.make(Work), twoThreads)
