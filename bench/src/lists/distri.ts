/** Distri in `lists-pages`: one node with its log in memory, and the typed client. */
import * as Collection from "@distri/database/collection/Collection"
import type { QueryOf } from "@distri/database/collection/CollectionClient"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { join } from "node:path"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import {
  type Article,
  followedAuthors,
  makeArticle,
  measureLists,
  pageSize,
  popularTag,
  type Reader
} from "./articles.ts"
import { fill } from "./fill.ts"

const { Date: Time, Int, String: Text } = Schema

class Articles extends Collection.make("articles", {
  document: Schema.Struct({
    _id: Text,
    slug: Text,
    title: Text,
    description: Text,
    body: Text,
    tagList: Schema.Array(Text),
    authorId: Text,
    favoritesCount: Int,
    createdAt: Time,
    updatedAt: Time
  }),
  indexes: [
    { name: "slug", keys: ["slug"], unique: true },
    { name: "recent", keys: ["createdAt"] },
    { name: "author", keys: ["authorId", "createdAt"] },
    { name: "tag", keys: ["tagList", "createdAt"] }
  ]
}) {}

/** The database may use 40 % of the heap, and a million articles take more than that of the default heap. */
const heapFlag = "--max-old-space-size=8192"

export const connect: Contender["connect"] = async () => {
  const program = [heapFlag, join(import.meta.dirname, "node.ts")]
  const nodes = await Cloud.start(1, "memory", { program })
  const articles = (await Cloud.connect(nodes)).collection(Articles)
  await Effect.runPromise(articles.create)

  const page = (query: QueryOf<Article>) =>
    Effect.map(
      articles.read({ ...query, sort: [["createdAt", -1]] }, { limit: pageSize, total: true }),
      ({ found, total }) => ({ articles: found.map(({ document }) => document), total: total! })
    )
  return measureLists({
    warmUpRequests: 2000,
    grow: (from, to) => Effect.runPromise(fill(articles, from, to, makeArticle)),
    readers: {
      all: readerOf(() => page({})),
      byTag: readerOf(() => page({ filter: { tagList: popularTag } })),
      byAuthors: readerOf(() => page({ filter: { authorId: { $in: followedAuthors } } })),
      tags: readerOf(() => articles.distinct("tagList"))
    }
  })
}

const readerOf = <A, E>(read: () => Effect.Effect<A, E>): Reader<A> => ({
  once: () => Effect.runPromise(read()),
  loop: loopEffect(Effect.suspend(read))
})
