/** Articles, their lists, favourites and tags. */
import { type Collection, db, Topic } from "distri"
import { DateTime, Effect, Layer, Option, Random, Schema } from "effect"
import * as Api from "./api.ts"
import { Articles, Comments, Favorites, Follows } from "./model.ts"
import { findUser, myself, profileOf } from "./users.ts"

type Article = Collection.Type<typeof Articles>

export const bySlug = Effect.fnUntraced(function* (slug: string) {
  const [article] = yield* db(Articles).find({ filter: { slug } })
  return article ?? (yield* new Api.NotFound({ field: "article", text: "not found" }))
})

const myArticle = Effect.fnUntraced(function* (slug: string) {
  const article = yield* bySlug(slug)
  if (article.author === (yield* Api.Me).id) return article
  return yield* new Api.Forbidden({ field: "article", text: "forbidden" })
})

/** An article, as the caller sees it. A result keeps only the fields of its schema. */
const present = Effect.fnUntraced(function* (article: Article) {
  const me = yield* Api.Me.optional
  const favorited =
    Option.isSome(me) && Option.isSome(yield* db(Favorites).get(`${me.value.id}/${article._id}`))
  return { ...article, favorited, author: yield* profileOf(article.author) }
})

const presentOne = (article: Article) =>
  Effect.map(present(article), (shown) => ({ article: shown }))

const newest = Effect.fnUntraced(function* (
  filter: Collection.Filter<typeof Articles>,
  { limit = 20, offset = 0 }: typeof Api.Paging.Type
) {
  const sort = [["createdAt", -1]] as const
  const page = yield* db(Articles).page({ filter, sort, skip: offset, limit, total: true })
  return { articles: yield* Effect.forEach(page.documents, present), articlesCount: page.total }
})

/** No document has the empty id, so an unknown name matches nothing. */
const idOf = (username: string) => Effect.map(findUser({ username }), (user) => user?._id ?? "")

const favoritesOf = Effect.fnUntraced(function* (username: string) {
  const favorites = yield* db(Favorites).find({ filter: { user: yield* idOf(username) } })
  return favorites.map(({ article }) => article)
})

const list = Api.ListArticles.toLayer(function* ({ author, favorited, tag, ...paging }) {
  const filter = {
    ...(tag && { tagList: tag }),
    ...(author && { author: yield* idOf(author) }),
    ...(favorited && { _id: { $in: yield* favoritesOf(favorited) } })
  }
  return yield* newest(filter, paging)
})

const feed = Api.Feed.toLayer(function* (paging) {
  const follows = yield* db(Follows).find({ filter: { follower: (yield* Api.Me).id } })
  return yield* newest({ author: { $in: follows.map(({ followee }) => followee) } }, paging)
})

const get = Api.GetArticle.toLayer(({ slug }) => Effect.flatMap(bySlug(slug), presentOne))

const slugOf = Effect.fnUntraced(function* (title: string) {
  const words = title.toLowerCase().match(/[a-z0-9]+/g) ?? []
  return [...words.slice(0, 12), (yield* Random.nextIntBetween(0, 36 ** 7)).toString(36)].join("-")
})

const tidy = (tags: ReadonlyArray<string> = []) => [...new Set(tags)].toSorted()

const create = Api.CreateArticle.toLayer(function* ({ article: { tagList, ...text } }) {
  const now = yield* DateTime.nowAsDate
  const article = {
    ...text,
    slug: yield* slugOf(text.title),
    tagList: tidy(tagList),
    author: (yield* myself)._id,
    favoritesCount: 0,
    createdAt: now,
    updatedAt: now
  }
  return yield* presentOne({ ...article, _id: yield* db(Articles).add(article) })
})

const update = Api.UpdateArticle.toLayer(function* ({ article: changes, slug }) {
  const before = yield* myArticle(slug)
  const { tagList, title } = { ...before, ...changes }
  const article = {
    ...before,
    ...changes,
    slug: title === before.title ? slug : yield* slugOf(title),
    tagList: tidy(tagList),
    updatedAt: yield* DateTime.nowAsDate
  }
  yield* db(Articles).replace(article)
  return yield* presentOne(article)
})

class ArticleDeleted extends Topic.make("ArticleDeleted", Schema.Struct({ id: Schema.String })) {}

const remove = Api.DeleteArticle.toLayer(function* ({ slug }) {
  const { _id: id } = yield* myArticle(slug)
  yield* db(Articles).delete(id)
  yield* ArticleDeleted.publish({ id })
})

/** An article may have more comments and favourites than one transaction deletes, so they go in rounds. */
export const cascade = ArticleDeleted.consume("cascade", function* ({ id }) {
  const comments = yield* db(Comments).deleteAll({ article: id }, { limit: 1000 })
  const favorites = yield* db(Favorites).deleteAll({ article: id }, { limit: 90 })
  if (comments.matched === 1000 || favorites.matched === 90) yield* ArticleDeleted.publish({ id })
})

const setFavorite = Effect.fnUntraced(function* (slug: string, isOn: boolean) {
  const [{ _id: user }, { _id: article }] = [yield* myself, yield* bySlug(slug)]
  const _id = `${user}/${article}`
  if (Option.isSome(yield* db(Favorites).get(_id)) !== isOn) {
    yield* isOn ? db(Favorites).add({ _id, user, article }) : db(Favorites).delete(_id)
    yield* db(Articles).update(article, { inc: { favoritesCount: isOn ? 1 : -1 } })
  }
  return yield* presentOne(yield* db(Articles).getOrFail(article))
})

const favorite = Api.Favorite.toLayer(({ slug }) => setFavorite(slug, true))
const unfavorite = Api.Unfavorite.toLayer(({ slug }) => setFavorite(slug, false))

const tags = Api.ListTags.toLayer(function* () {
  return { tags: yield* db(Articles).distinct("tagList") }
})

export const articles = Layer.mergeAll(
  list,
  feed,
  get,
  create,
  update,
  remove,
  favorite,
  unfavorite,
  tags
)
