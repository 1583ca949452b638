/** What `main.ts` calls. Each handler keeps its documents during a further read. */
import { Collection, db, Mutation, Query } from "@distri/core"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export class Posts extends Collection.make("posts", {
  document: Schema.Struct({ _id: Schema.String, rank: Schema.Int, text: Schema.String })
}) {}

export const idOf = (n: number) => String(n).padStart(5, "0")
/** No two callers share a page of the cache, or a live run. */
export const from = (n: number) => ({ _id: { $gte: idOf(n) } })
export const limit = 600

const definition = { payload: Schema.Int, success: Schema.Int, concurrency: 1000 }
export class Look extends Query.make("Look", definition) {}
export class Change extends Mutation.make("Change", definition) {}
export const Services = RpcGroup.make(Look, Change)

const read = Effect.fnUntraced(
  function* (n: number) {
    const found = yield* db(Posts).find({ filter: from(n), limit })
    yield* db(Posts).count(from(n))
    return found.length
  },
  Effect.catchCause(() => Effect.succeed(-1))
)

export const Handlers = Layer.mergeAll(Look.toLayer(read), Change.toLayer(read))
