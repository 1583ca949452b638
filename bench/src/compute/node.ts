/** A node with two threads. It takes the flags of `log/node.ts`. */
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "../log/runNode.ts"
import { Occupy, occupy } from "./native.ts"

runNode(RpcGroup.make(Occupy), occupy)
