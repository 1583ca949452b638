import { Client, CloudNode, Collection, db, Mutation } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
const People = Collection.make("people", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String, visits: Schema.Int })
})
class Visit extends Mutation.make("Visit", { payload: Schema.String, success: Schema.Int }) {}
const visit = Visit.toLayer(function* (id) {
  const visits = (yield* db(People).getOrFail(id)).visits + 1
  yield* db(People).update(id, { set: { visits } })
  return visits
})
const listen = "127.0.0.1:" + (24000 + (process.pid % 1000))
await Effect.gen(function* () {
  const client = yield* Client
  const people = client.collection(People)
  yield* people.create
  yield* people.add({ _id: "ada", name: "Ada", visits: 0 })
  const op =
    process.argv[2] === "add"
      ? Effect.suspend(() => people.add({ name: "x", visits: 0 }))
      : client.call(Visit, "ada")
  for (let i = 0; i < 8; i++) {
    const before = process.threadCpuUsage()
    yield* Effect.replicateEffect(Effect.replicateEffect(op, 150, { discard: true }), 64, {
      concurrency: 64
    })
    const { user, system } = process.threadCpuUsage(before)
    process.stdout.write(((user + system) / 9600).toFixed(0) + " ")
  }
  console.log("us")
}).pipe(
  Effect.provide([
    Client.layer({ seeds: [listen] }),
    CloudNode.layer(RpcGroup.make(Visit), { listen }).pipe(Layer.provide(visit))
  ]),
  Effect.provide(DistriNode.layer),
  Effect.runPromise
)
