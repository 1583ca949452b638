/** The application: a node with its handlers. `main.ts` runs it on a machine, and the test in a simulator. */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  CurrentRequest,
  Database,
  redirect
} from "distri"
import { Effect, Layer, Option } from "effect"
import { RpcGroup } from "effect/rpc"
import { Greet, Visitors, Visits } from "./api.ts"

const greet = Greet.toLayer(
  Effect.fn(function* ({ name }) {
    const { documents } = yield* Database
    const { idempotencyKey } = yield* CurrentRequest
    const visitors = Collection.over(documents, Visitors)
    yield* visitors.update(name, { inc: { visits: 1 } }, { upsert: true, idempotencyKey }).pipe(
      // If this node is cut off from the others, the client retries on another one.
      Effect.catchTag(["Unavailable", "Ambiguous"], ({ message }) =>
        redirect(message, { started: true })
      ),
      Effect.orDie
    )
    return `Hello, ${name}!`
  })
)

const visits = Visits.toLayer(
  Effect.fn(function* ({ name }) {
    const { documents } = yield* Database
    const visitor = yield* Collection.over(documents, Visitors)
      .get(name)
      .pipe(
        Effect.catchTag("Unavailable", ({ message }) => redirect(message)),
        Effect.orDie
      )
    return Option.isSome(visitor) ? visitor.value.document.visits : 0
  })
)

export const app = (options: CloudNodeOptions) =>
  CloudNode.layer(RpcGroup.make(Greet, Visits), {
    ...options,
    cluster: "my-app",
    collections: [Visitors],
    // Only handlers reach the documents. Without this, every client key and `distri db` read and write them all.
    database: "nodes"
  }).pipe(Layer.provide([greet, visits]))
