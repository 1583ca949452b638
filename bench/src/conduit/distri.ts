/** Distri in `conduit`: `examples/conduit` on nodes with disks, each with a gateway in its process. */
import type { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { fill } from "../lists/fill.ts"
import { startCloudSite } from "../site/cloud.ts"
import * as Blog from "./blog.ts"
import { importExample } from "./example.ts"
import { measureSite, secret } from "./requests.ts"

export const connect: Contender["connect"] = async () => {
  const blog = Blog.blogOf(import.meta.url)
  process.env["DISTRI_SECRET"] = secret
  const { client, site } = await startCloudSite(import.meta.url)
  const model = await importExample("model.ts")
  await Effect.runPromise(fillAll(client, model, blog))
  const counts = [model.Favorites, model.Comments].map((each) => client.collection(each).count())
  return measureSite(blog, site, async () =>
    (await Effect.runPromise(Effect.all(counts))).reduce((a, b) => a + b)
  )
}

const fillAll = Effect.fnUntraced(function* (
  client: Client["Service"],
  { Articles, Comments, Favorites, Follows, Users }: any,
  { favorites, makeArticle, size }: Blog.Blog
) {
  const { articleId, follows, userId } = Blog
  for (const each of [Articles, Comments, Favorites, Follows, Users])
    yield* client.collection(each).create
  yield* fill(client.collection(Users), 0, Blog.userCount, (n) => {
    const user = Blog.makeUser(n)
    return { ...user, _id: userId(n), login: user.email, passwordHash: "" }
  })
  yield* fill(client.collection(Follows), 0, follows.length, (n) => {
    const [follower, followee] = follows[n]!
    return { _id: `${follower}/${followee}`, follower, followee }
  })
  yield* fill(client.collection(Articles), 0, size, (n) => ({
    ...makeArticle(n),
    _id: articleId(n),
    author: userId(Blog.authorOf(n))
  }))
  // A favourite refers to its article, which must be there first.
  yield* fill(client.collection(Favorites), 0, favorites.length, (n) => {
    const [user, article] = favorites[n]!
    return { _id: `${user}/${article}`, user, article }
  })
})
