import { db, DocumentNotFound, Mutation, Topic } from "distri"
import { App } from "distri/app"
import { DateTime, Effect, Schema } from "effect"
import { Articles, Comments } from "./shop.ts"

export class ArchiveArticle extends Mutation.make("ArchiveArticle", {
  payload: Schema.Struct({ id: Schema.String }),
  error: DocumentNotFound
}) {}

class ArticleArchived extends Topic.make("ArticleArchived", Schema.Struct({ id: Schema.String })) {}

const archiveArticle = ArchiveArticle.toLayer(function* ({ id }) {
  yield* db(Articles).update(id, { set: { isArchived: true } })
  yield* ArticleArchived.publish({ id })
})

const lockComments = ArticleArchived.consume("lock", function* ({ id }) {
  const unlocked = { article: id, isLocked: { $ne: true } }
  const changes = { set: { isLocked: true } }
  const { matched } = yield* db(Comments).updateAll(unlocked, changes, { limit: 1000 })
  // There may be more comments, so ask for another round.
  if (matched === 1000) yield* ArticleArchived.publish({ id })
})

export const app = App.make({
  name: "blog",
  api: [ArchiveArticle],
  collections: [Articles, Comments],
  handlers: [archiveArticle],
  workers: [lockComments]
})

export const removeFromSearch = ArticleArchived.consume("search", ({ id }, event) =>
  Effect.tryPromise((signal) =>
    fetch(`https://search.example/articles/${id}`, {
      method: "DELETE",
      headers: { "Idempotency-Key": event.id },
      signal
    })
  )
)

const lock = ({ id }: { id: string }) =>
  db(Comments).updateAll({ article: id }, { set: { isLocked: true } })

const handover = DateTime.makeUnsafe("2030-01-01T12:00:00Z")

export const duringRename = [
  ArticleArchived.consume("lock", (event, { time }) =>
    DateTime.isLessThan(time, handover) ? lock(event) : Effect.void
  ),
  ArticleArchived.consume("lockComments", (event, { time }) =>
    DateTime.isLessThan(time, handover) ? Effect.void : lock(event)
  )
]
