import { db, Mutation, Topic } from "distri"
import { App } from "distri/app"
import { Effect, Schema } from "effect"
import { Articles, Comments } from "./shop.ts"

export class DeleteArticle extends Mutation.make("DeleteArticle", {
  payload: Schema.Struct({ id: Schema.String })
}) {}

class ArticleDeleted extends Topic.make("ArticleDeleted", Schema.Struct({ id: Schema.String })) {}

const deleteArticle = DeleteArticle.toLayer(function* ({ id }) {
  yield* db(Articles).delete(id)
  yield* ArticleDeleted.publish({ id })
})

const cascade = ArticleDeleted.consume("cascade", function* ({ id }) {
  const { matched } = yield* db(Comments).deleteAll({ article: id }, { limit: 1000 })
  // There may be more comments, so ask for another round.
  if (matched === 1000) yield* ArticleDeleted.publish({ id })
})

export const app = App.make({
  name: "blog",
  api: [DeleteArticle],
  collections: [Articles, Comments],
  handlers: [deleteArticle],
  workers: [cascade]
})

export const removeFromSearch = ArticleDeleted.consume("search", ({ id }, event) =>
  Effect.tryPromise((signal) =>
    fetch(`https://search.example/articles/${id}`, {
      method: "DELETE",
      headers: { "Idempotency-Key": event.id },
      signal
    })
  )
)
