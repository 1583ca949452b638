/** The application: a node with its handlers. `main.ts` runs it on a machine, and the test in a simulator. */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  CurrentRequest,
  Database,
  redirect
} from "distri"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { Greet, Visitors } from "./api.ts"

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

export const app = (options: CloudNodeOptions) =>
  CloudNode.layer(RpcGroup.make(Greet), {
    ...options,
    cluster: "my-app",
    collections: [Visitors]
  }).pipe(Layer.provide(greet))
