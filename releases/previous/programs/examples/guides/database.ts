import { Collection, db } from "distri"
import { Effect, Schema } from "effect"

export class Posts extends Collection.make("posts", {
  document: Schema.Struct({
    _id: Schema.String,
    title: Schema.String,
    author: Schema.String,
    likes: Schema.Natural,
    tags: Schema.Array(Schema.String),
    until: Schema.optionalKey(Schema.Date)
  }),
  indexes: [
    { name: "title", keys: ["title"], unique: true },
    { name: "author", keys: ["author", "likes"] }
  ],
  expires: "until",
  open: true // every handler may use all posts; otherwise, give it rules
}) {}

export const writes = Effect.gen(function* () {
  const id = yield* db(Posts).add({ title: "Hello", author: "ada", likes: 0, tags: [] })
  yield* db(Posts).update(id, { set: { title: "Hi" }, inc: { likes: 1 }, push: { tags: "news" } })
  yield* db(Posts).delete(id, { if: { author: "ada" } })
})

export const popular = db(Posts).find({
  filter: { author: { $in: ["ada", "bob"] }, likes: { $gte: 10 } },
  sort: [["likes", -1]],
  limit: 20
})

export const topAuthors = db(Posts).aggregate({
  groupBy: "author",
  fields: { posts: { $count: {} }, likes: { $sum: "likes" } },
  sort: [["likes", -1]],
  limit: 10
})

export class Results extends Collection.make("results", {
  document: Schema.Struct({ _id: Schema.String, monitorId: Schema.String, at: Schema.Date }),
  keep: { newest: 100, per: "monitorId", by: "at" },
  open: true
}) {}
