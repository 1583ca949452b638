/**
 * One node of a cloud: `node node.ts [--listen ADDRESS] [--seeds ADDRESS]... [--data FOLDER]`.
 *
 * With `--data` the log is on disk, otherwise in memory. The node sends `ready` to its parent process, and
 * stops on SIGTERM or when the parent exits.
 */
import { CloudNode } from "@distri/core/cloud/CloudNode"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { parseArgs } from "node:util"

const { values: options } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    seeds: { type: "string", multiple: true, default: [] },
    data: { type: "string" }
  }
})

const parentExited = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

const serveUntilStopped = Effect.gen(function* () {
  const { halted } = yield* CloudNode
  process.send?.("ready")
  yield* Effect.raceFirst(halted, parentExited)
})

serveUntilStopped.pipe(
  Effect.provide(CloudNode.layer(RpcGroup.make(), options).pipe(Layer.provide(DistriNode.layer))),
  DistriNode.runMain
)
