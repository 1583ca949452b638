/** Comments. */
import { type Collection, db } from "distri"
import { DateTime, Effect, Layer, Option, Random } from "effect"
import * as Api from "./api.ts"
import { bySlug } from "./articles.ts"
import { Comments } from "./model.ts"
import { myself, profileOf } from "./users.ts"

const present = Effect.fnUntraced(function* (comment: Collection.Type<typeof Comments>) {
  return { ...comment, updatedAt: comment.createdAt, author: yield* profileOf(comment.author) }
})

const list = Api.ListComments.toLayer(function* ({ slug }) {
  const filter = { article: (yield* bySlug(slug))._id }
  const latest = yield* db(Comments).find({ filter, sort: [["createdAt", -1]], limit: 1000 })
  return { comments: yield* Effect.forEach(latest.toReversed(), present) }
})

const add = Api.AddComment.toLayer(function* ({ comment: { body }, slug }) {
  const [{ _id: author }, { _id: article }] = [yield* myself, yield* bySlug(slug)]
  const [id, createdAt] = [yield* Random.nextIntBetween(1, 2 ** 48), yield* DateTime.nowAsDate]
  const comment = { _id: `${article}/${id}`, id, article, author, body, createdAt }
  yield* db(Comments).add(comment)
  return { comment: yield* present(comment) }
})

const remove = Api.DeleteComment.toLayer(function* ({ id, slug }) {
  const comment = yield* db(Comments).get(`${(yield* bySlug(slug))._id}/${id}`)
  if (Option.isNone(comment))
    return yield* new Api.NotFound({ field: "comment", text: "not found" })
  if (comment.value.author !== (yield* Api.Me).id)
    return yield* new Api.Forbidden({ field: "comment", text: "forbidden" })
  yield* db(Comments).delete(comment.value._id)
})

export const comments = Layer.mergeAll(list, add, remove)
