/** A handler runs the batch, so the caller is in the process of the pool, as Piscina's is. */
import { CloudNode, Service } from "@distri/core"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import {
  oneThread,
  runBatch,
  twoInNode,
  twoThreads,
  Work,
  WorkAlone,
  WorkInNode
} from "./handlers.ts"
import { timeTasks } from "./tasks.ts"

export { version } from "./tasks.ts"

class RunBatch extends Service.make("RunBatch", {
  payload: Schema.Struct({ threads: Schema.Number, count: Schema.Number, steps: Schema.Number }),
  success: Schema.Number
}) {}

export const serve = async () => {
  const onTwo = new URL(import.meta.url).searchParams.has("isolation") ? WorkInNode : Work
  const caller = RunBatch.toLayer((tasks) =>
    Effect.orDie(runBatch(tasks.threads === 1 ? WorkAlone : onTwo, tasks))
  )
  const node = CloudNode.layer(RpcGroup.make(RunBatch, Work, WorkAlone, WorkInNode), {
    listen: "127.0.0.1:0"
  }).pipe(
    Layer.provide(Layer.mergeAll(caller, twoThreads, twoInNode, oneThread)),
    Layer.provide(DistriNode.layer)
  )
  const { address } = await ManagedRuntime.make(node).runPromise(CloudNode)
  return Number(address.split(":")[1])
}

export const connect: Contender["connect"] = async (port) => {
  const client = await CloudOfOne.connect(port)
  return timeTasks((tasks) =>
    Effect.runPromise(client.call(RunBatch, tasks, { timeout: "10 minutes" }))
  )
}
