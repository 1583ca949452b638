/** A node of the archive check. Its argument is JSON. It sends its Stats to its parent five times a second. */
import { CloudNode, db } from "@distri/core"
import { DistriNode, FolderStorage } from "@distri/node"
import { Effect, Layer, Schedule } from "effect"
import { RpcGroup } from "effect/rpc"
import { Order, Orders } from "./app.ts"

const { backup, data, listen, seeds, storage } = JSON.parse(process.argv[2]!)

const order = Order.toLayer(function* ({ id }) {
  yield* db(Orders).add({ _id: id })
})

const Node = CloudNode.layer(RpcGroup.make(Order), {
  listen,
  seeds,
  data,
  backup,
  storage: FolderStorage.layer(storage),
  collections: [Orders]
}).pipe(Layer.provide([order, DistriNode.layer]))

const parentExited = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

Effect.gen(function* () {
  const { halted, stats } = yield* CloudNode
  const report = Effect.map(stats, (current) => process.send?.(current))
  yield* Effect.forkChild(Effect.repeat(report, Schedule.spaced("200 millis")))
  yield* Effect.raceFirst(halted, parentExited)
}).pipe(Effect.provide(Node), DistriNode.runMain)
