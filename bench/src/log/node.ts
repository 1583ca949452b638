/**
 * One node of a cloud: `node node.ts [--listen ADDRESS] [--seeds ADDRESS]... [--data FOLDER]`.
 *
 * With `--data` the log is on disk, otherwise in memory. The node sends `ready` to its parent process, and
 * stops on SIGTERM or when the parent exits.
 */
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { runNode } from "./runNode.ts"

runNode(RpcGroup.make(), Layer.empty)
