/** Deletes the comments and favourites of a deleted article. */
import { db, Topic } from "distri"
import { Schema } from "effect"
import { Comments, Favorites } from "./model.ts"

export class ArticleDeleted extends Topic.make(
  "ArticleDeleted",
  Schema.Struct({ id: Schema.String })
) {}

const commentsMax = 1000
const favoritesMax = 90

/** An article may have more of them than one transaction deletes, so a full round publishes the event again. */
export const cascade = ArticleDeleted.consume("cascade", function* ({ id }) {
  const comments = yield* db(Comments).deleteAll({ article: id }, { limit: commentsMax })
  const favorites = yield* db(Favorites).deleteAll({ article: id }, { limit: favoritesMax })
  const mayHaveMore = comments.matched === commentsMax || favorites.matched === favoritesMax
  if (mayHaveMore) yield* ArticleDeleted.publish({ id })
})
