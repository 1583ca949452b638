/** Comments. */
import { type Collection, db } from "distri"
import { DateTime, Effect, Option, Random } from "effect"
import * as Api from "./api.ts"
import { bySlug } from "./articles.ts"
import { Comments } from "./model.ts"
import { myself, profileOf } from "./users.ts"

/** A comment, as the caller sees it. None is ever edited. */
const present = Effect.fnUntraced(function* (comment: Collection.Type<typeof Comments>) {
  return { ...comment, updatedAt: comment.createdAt, author: yield* profileOf(comment.author) }
})

/** The latest 1,000, oldest first. */
export const list = Api.ListComments.toLayer(function* ({ slug }) {
  const { _id: article } = yield* bySlug(slug)
  const latest = yield* db(Comments).find({
    filter: { article },
    sort: [["createdAt", -1]],
    limit: 1000
  })
  return { comments: yield* Effect.forEach(latest.toReversed(), present) }
})

export const add = Api.AddComment.toLayer(function* ({ comment: { body }, slug }) {
  const { _id: author } = yield* myself
  const { _id: article } = yield* bySlug(slug)
  const id = yield* Random.nextIntBetween(1, 2 ** 48)
  const createdAt = yield* DateTime.nowAsDate
  const comment = { _id: `${article}/${id}`, id, article, author, body, createdAt }
  yield* db(Comments).add(comment)
  return { comment: yield* present(comment) }
})

export const remove = Api.DeleteComment.toLayer(function* ({ id, slug }) {
  const { _id: article } = yield* bySlug(slug)
  const comment = yield* db(Comments).get(`${article}/${id}`)
  if (Option.isNone(comment))
    return yield* new Api.NotFound({ field: "comment", text: "not found" })
  const me = yield* Api.Me
  if (comment.value.author !== me.id)
    return yield* new Api.Forbidden({ field: "comment", text: "forbidden" })
  yield* db(Comments).delete(comment.value._id)
})
