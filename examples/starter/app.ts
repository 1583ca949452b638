/** The application: a node with its handlers. `main.ts` runs it on a machine, and the tests without one. */
import { CloudNode, type CloudNodeOptions, Collection, db } from "distri"
import { Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Greet, Visits } from "./api.ts"

export class Visitors extends Collection.make("visitors", {
  document: Schema.Struct({ _id: Schema.String, visits: Schema.Int })
}) {}

// One transaction, which takes effect once, however often the client has to retry.
const greet = Greet.toLayer(function* ({ name }) {
  yield* db(Visitors).update(name, { inc: { visits: 1 } }, { upsert: true })
  return `Hello, ${name}!`
})

const visits = Visits.toLayer(function* ({ name }) {
  const visitor = yield* db(Visitors).get(name)
  return Option.isSome(visitor) ? visitor.value.visits : 0
})

export const app = (options: CloudNodeOptions) =>
  CloudNode.layer(RpcGroup.make(Greet, Visits), {
    ...options,
    cluster: "my-app",
    collections: [Visitors],
    // Only handlers reach the documents. Without this, every client key and `distri db` read and write them all.
    database: "nodes"
  }).pipe(Layer.provide([greet, visits]))
