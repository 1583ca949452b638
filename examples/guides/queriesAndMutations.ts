import { CloudNode, type CloudNodeOptions, db, Mutation, Query } from "distri"
import { Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Posts } from "./database.ts"

class Like extends Mutation.make("Like", { payload: Schema.String }) {}
class Feed extends Query.make("Feed", {
  payload: Schema.String,
  success: Schema.Array(Posts.document)
}) {}

const like = Like.toLayer(function* (id) {
  yield* db(Posts).update(id, { inc: { likes: 1 } })
})
const feed = Feed.toLayer((author) => db(Posts).find({ filter: { author } }))

export const app = <E = never>(options: CloudNodeOptions<E>) =>
  CloudNode.layer(RpcGroup.make(Like, Feed), {
    ...options,
    closed: true,
    collections: [Posts]
  }).pipe(Layer.provide([like, feed]))
