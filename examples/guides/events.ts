import { CloudNode, db, Mutation, Topic } from "distri"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Articles, Comments } from "./shop.ts"

class DeleteArticle extends Mutation.make("DeleteArticle", {
  payload: Schema.Struct({ id: Schema.String })
}) {}

const Api = RpcGroup.make(DeleteArticle)
const options = { listen: "127.0.0.1:7400", closed: true, collections: [Articles, Comments] }

class ArticleDeleted extends Topic.make("ArticleDeleted", Schema.Struct({ id: Schema.String })) {}

const deleteArticle = DeleteArticle.toLayer(function* ({ id }) {
  yield* db(Articles).delete(id)
  yield* ArticleDeleted.publish({ id })
})

const cascade = ArticleDeleted.consume("cascade", function* ({ id }) {
  const { matched } = yield* db(Comments).deleteAll({ article: id }, { limit: 1000 })
  if (matched === 1000) yield* ArticleDeleted.publish({ id })
})

const Node = cascade.pipe(
  Layer.provideMerge(CloudNode.layer(Api, options)),
  Layer.provide(deleteArticle)
)

const index = ArticleDeleted.consume("search", ({ id }, event) =>
  Effect.tryPromise((signal) =>
    fetch(`https://search.example/articles/${id}`, {
      method: "DELETE",
      headers: { "Idempotency-Key": event.id },
      signal
    })
  )
)

export const app = Layer.provideMerge(index, Node)
