import { db, DocumentNotFound, Mutation, Query } from "distri"
import { App } from "distri/app"
import { Schema } from "effect"
import { Posts } from "./database.ts"

export class Like extends Mutation.make("Like", {
  payload: Schema.Struct({ id: Schema.String }),
  error: DocumentNotFound
}) {}

export class Feed extends Query.make("Feed", {
  payload: Schema.Struct({ author: Schema.String }),
  success: Schema.Array(Posts.document)
}) {}

const like = Like.toLayer(function* ({ id }) {
  yield* db(Posts).update(id, { inc: { likes: 1 } })
})

const feed = Feed.toLayer(function* ({ author }) {
  return yield* db(Posts).find({ filter: { author } })
})

export const app = App.make({
  name: "blog",
  api: [Like, Feed],
  collections: [Posts],
  handlers: [like, feed]
})
