/** The application: a node with its handlers, and a gateway. `main.ts` runs them, and the tests run the node. */
import { CloudNode, type CloudNodeOptions, Collection, db } from "distri"
import { Gateway } from "distri/gateway"
import { Layer, Schema } from "effect"
import { Api, Greet, Me, Visits } from "./api.ts"
import { auth } from "./auth.ts"

export class Visitors extends Collection.make("visitors", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String, visits: Schema.Int }),
  indexes: [{ name: "most", keys: ["visits"] }],
  // Every handler may use all its documents. To keep users apart, give it rules instead.
  open: true
}) {}

// One transaction, which takes effect once, however often the client has to retry.
const greet = Greet.toLayer(function* () {
  const { id, name } = yield* Me
  yield* db(Visitors).update(id, { set: { name }, inc: { visits: 1 } }, { upsert: true })
  return `Hello, ${name}!`
})

const visits = Visits.toLayer(function* () {
  const most = yield* db(Visitors).find({ sort: [["visits", -1]], limit: 10 })
  return most.map(({ name, visits }) => ({ name, visits }))
})

export const app = <E = never>(options: CloudNodeOptions<E>) =>
  CloudNode.layer(Api, {
    ...options,
    cluster: "my-app",
    collections: [Visitors],
    // Refuses what the program has not allowed: clients reach no document, and a collection needs rules or `open`.
    closed: true
  }).pipe(Layer.provide([auth.layer, greet, visits]))

export const gateway = (options: { readonly listen: string }) =>
  Gateway.layer({
    ...options,
    services: Api,
    accounts: auth,
    files: `${import.meta.dirname}/page/dist`
  })
