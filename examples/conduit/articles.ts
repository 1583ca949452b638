/** Articles, their lists, favourites and tags. */
import { type Collection, db } from "distri"
import { DateTime, Effect, Option, Random } from "effect"
import * as Api from "./api.ts"
import { Articles, Favorites, Follows } from "./model.ts"
import { findUser, myself, profileOf } from "./users.ts"

type Article = Collection.Type<typeof Articles>

export const bySlug = Effect.fnUntraced(function* (slug: string) {
  const [article] = yield* db(Articles).find({ filter: { slug } })
  if (article === undefined) return yield* new Api.NotFound({ field: "article", text: "not found" })
  return article
})

/** The article, if the caller has written it. */
const myArticle = Effect.fnUntraced(function* (slug: string) {
  const article = yield* bySlug(slug)
  const me = yield* Api.Me
  if (article.author !== me.id)
    return yield* new Api.Forbidden({ field: "article", text: "forbidden" })
  return article
})

/** An article, as the caller sees it. A result keeps only the fields of its schema. */
const present = Effect.fnUntraced(function* (article: Article) {
  const me = yield* Api.Me.optional
  const favorited =
    Option.isSome(me) && Option.isSome(yield* db(Favorites).get(`${me.value.id}/${article._id}`))
  return { ...article, favorited, author: yield* profileOf(article.author) }
})

const presentOne = Effect.fnUntraced(function* (article: Article) {
  return { article: yield* present(article) }
})

/** One page of the articles that match, newest first, and how many match in all. */
const newest = Effect.fnUntraced(function* (
  filter: Collection.Filter<typeof Articles>,
  { limit = 20, offset = 0 }: typeof Api.Paging.Type
) {
  const page = yield* db(Articles).page({
    filter,
    sort: [["createdAt", -1]],
    skip: offset,
    limit,
    total: true
  })
  const articles = yield* Effect.forEach(page.documents, present)
  return { articles, articlesCount: page.total }
})

/** No document has the empty id, so an unknown name matches nothing. */
const idOf = Effect.fnUntraced(function* (username: string) {
  const user = yield* findUser({ username })
  return user?._id ?? ""
})

const favoritesOf = Effect.fnUntraced(function* (username: string) {
  const user = yield* idOf(username)
  const favorites = yield* db(Favorites).find({ filter: { user } })
  return favorites.map(({ article }) => article)
})

export const list = Api.ListArticles.toLayer(function* ({ author, favorited, tag, ...paging }) {
  const filter = {
    ...(tag && { tagList: tag }),
    ...(author && { author: yield* idOf(author) }),
    ...(favorited && { _id: { $in: yield* favoritesOf(favorited) } })
  }
  return yield* newest(filter, paging)
})

export const feed = Api.Feed.toLayer(function* (paging) {
  const me = yield* Api.Me
  const follows = yield* db(Follows).find({ filter: { follower: me.id } })
  const authors = follows.map(({ followee }) => followee)
  return yield* newest({ author: { $in: authors } }, paging)
})

export const get = Api.GetArticle.toLayer(function* ({ slug }) {
  const article = yield* bySlug(slug)
  return yield* presentOne(article)
})

/** The first words of the title, and a random ending, so that two articles can have one title. */
const slugOf = Effect.fnUntraced(function* (title: string) {
  const words = title.toLowerCase().match(/[a-z0-9]+/g) ?? []
  const ending = yield* Random.nextIntBetween(0, 36 ** 7)
  return [...words.slice(0, 12), ending.toString(36)].join("-")
})

/** Each tag once, in order. */
const tidy = (tags: ReadonlyArray<string> = []) => [...new Set(tags)].toSorted()

export const create = Api.CreateArticle.toLayer(function* ({ article: { tagList, ...text } }) {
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
  const _id = yield* db(Articles).add(article)
  return yield* presentOne({ ...article, _id })
})

/** A new title gives a new slug. */
export const update = Api.UpdateArticle.toLayer(function* ({ article: changes, slug }) {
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

/** Its comments and favourites go with it, by their `references`. */
export const remove = Api.DeleteArticle.toLayer(function* ({ slug }) {
  const { _id: id } = yield* myArticle(slug)
  yield* db(Articles).delete(id)
})

/** The count changes only with the favourite, so a repeated call changes nothing. */
const setFavorite = Effect.fnUntraced(function* (slug: string, isOn: boolean) {
  const { _id: user } = yield* myself
  const { _id: article } = yield* bySlug(slug)
  const _id = `${user}/${article}`
  const wasOn = Option.isSome(yield* db(Favorites).get(_id))
  if (wasOn !== isOn) {
    if (isOn) yield* db(Favorites).add({ _id, user, article })
    else yield* db(Favorites).delete(_id)
    yield* db(Articles).update(article, { inc: { favoritesCount: isOn ? 1 : -1 } })
  }
  const after = yield* db(Articles).getOrFail(article)
  return yield* presentOne(after)
})

export const favorite = Api.Favorite.toLayer(({ slug }) => setFavorite(slug, true))

export const unfavorite = Api.Unfavorite.toLayer(({ slug }) => setFavorite(slug, false))

export const tags = Api.ListTags.toLayer(function* () {
  return { tags: yield* db(Articles).distinct("tagList") }
})
