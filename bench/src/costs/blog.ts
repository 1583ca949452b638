/** The application whose costs are counted: a small Conduit. */
import { ClusterDistri, Queue } from "@distri/cluster"
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  Service,
  User
} from "@distri/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const { Int, String: Text } = Schema

export class Me extends User.make("Me", Schema.Struct({ id: Text })) {}

const Person = Schema.Struct({ _id: Text, name: Text, bio: Text })
const Article = Schema.Struct({
  _id: Text,
  slug: Text,
  title: Text,
  body: Text,
  tags: Schema.Array(Text),
  author: Text,
  likes: Int,
  createdAt: Schema.Date
})

class People extends Collection.make("people", { document: Person, open: true }) {}
class Articles extends Collection.make("articles", {
  document: Article,
  indexes: [
    { name: "slug", keys: ["slug"], unique: true },
    { name: "author", keys: ["author", "createdAt"] }
  ],
  open: true
}) {}

class Likes extends Collection.make("likes", {
  document: Schema.Struct({ _id: Text, person: Text, article: Text }),
  indexes: [{ name: "article", keys: ["article"] }],
  references: { article: { to: Articles, onDelete: "cascade" } },
  open: true
}) {}

/** Nothing is offered to it. An idle node has its worker. */
class Mails extends Queue.make("mails", Text) {}

const Shown = Schema.Struct({ ...Article.fields, author: Person, isLiked: Schema.Boolean })

// Each payload is the number of the request, from which the handler derives its keys.
const request = { user: Me, payload: Int }

export class Fill extends Mutation.make("Fill", { payload: Int }) {}
export class Echo extends Service.make("Echo", { ...request, success: Int, repeat: "pure" }) {}
export class Show extends Query.make("Show", { ...request, success: Shown }) {}
/** Reads much and returns little, so that the cost of a document is not lost in that of the call. */
export class Total extends Query.make("Total", { ...request, success: Int }) {}
/** A list for live queries. Each `Like` of one of its articles changes one row. */
export class Latest extends Query.make("Latest", { ...request, success: Schema.Array(Shown) }) {}
export class Like extends Mutation.make("Like", {
  ...request,
  success: Shown,
  limit: { calls: 120, per: "1 minute" }
}) {}

export const services = RpcGroup.make(Fill, Echo, Show, Total, Latest, Like)

// These two are coprime, so no person likes an article twice.
const personCount = 33
const articleCount = 100
const authorCount = 2

export const personOf = (n: number) => `person-${n % personCount}`
const authorOf = (n: number) => personOf(n % authorCount)
const slugOf = (n: number) => `how-to-train-dragon-${n % articleCount}`

const fill = Fill.toLayer(function* () {
  for (let n = 0; n < personCount; n += 1)
    yield* db(People).add({ _id: personOf(n), name: `Person ${n}`, bio: "I write about dragons." })
  for (let n = 0; n < articleCount; n += 1)
    yield* db(Articles).add({
      _id: `article-${n}`,
      slug: slugOf(n),
      title: `How to train dragon ${n}`,
      body: "It takes patience. ".repeat(20),
      tags: ["dragons", "training"],
      author: authorOf(n),
      likes: 0,
      createdAt: new Date(Date.UTC(2025, 0, n))
    })
})

const findArticle = (n: number) =>
  Effect.map(db(Articles).find({ filter: { slug: slugOf(n) } }), ([article]) => article!)

const present = Effect.fnUntraced(function* (article: typeof Article.Type) {
  const like = yield* db(Likes).get(`${(yield* Me).id}/${article._id}`)
  const author = yield* db(People).getOrFail(article.author)
  return { ...article, author, isLiked: Option.isSome(like) }
})

const show = Show.toLayer((n) => Effect.flatMap(findArticle(n), present))

const total = Total.toLayer(function* (n) {
  const articles = yield* db(Articles).find({
    filter: { author: authorOf(n) },
    sort: [["createdAt", -1]]
  })
  return articles.reduce((sum, { likes }) => sum + likes, 0)
})

const latestCount = 10

const latest = Latest.toLayer(function* () {
  const articles = yield* db(Articles).find({
    filter: { author: authorOf(0) },
    sort: [["createdAt", -1]],
    limit: latestCount
  })
  return yield* Effect.forEach(articles, present)
})

/** The number of a request whose `Like` changes the list. */
export const requestForLatest = (round: number) =>
  articleCount * (round + 10) - authorCount * (1 + (round % latestCount))

const like = Like.toLayer(function* (n) {
  const { _id: person } = yield* db(People).getOrFail((yield* Me).id)
  const { _id: article } = yield* findArticle(n)
  yield* db(Likes).add({ _id: `${person}/${article}`, person, article })
  yield* db(Articles).update(article, { inc: { likes: 1 } })
  return yield* present(yield* db(Articles).getOrFail(article))
})

export const node = (options: CloudNodeOptions) =>
  Mails.consume(() => Effect.void).pipe(
    Layer.provide(ClusterDistri.layer()),
    Layer.provideMerge(
      CloudNode.layer(services, { ...options, collections: [People, Articles, Likes] })
    ),
    Layer.provide([fill, Echo.toLayer(Effect.succeed), show, total, latest, like])
  )
