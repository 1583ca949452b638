/** The API over HTTP, on one node. `pnpm check conduit` runs the official suite on three. */
import { assert, it } from "@effect/vitest"
import { Validator } from "@seriousme/openapi-schema-validator"
import { Gateway } from "distri/gateway"
import { DistriNode } from "distri/node"
import { Collection, Database } from "distri"
import { Effect, Layer, Logger, ManagedRuntime, Schedule } from "effect"
import { FetchHttpClient, HttpBody, HttpClient, HttpClientRequest } from "effect/http"
import { afterAll, beforeAll } from "vitest"
import { app } from "../app.ts"
import { Comments, Favorites } from "../model.ts"

const listen = "127.0.0.1:0"
const runtime = ManagedRuntime.make(
  app
    .gateway({ listen })
    .pipe(
      Layer.provideMerge(app.node({ listen })),
      Layer.provide([DistriNode.layer, Logger.layer([])])
    )
)
afterAll(() => runtime.dispose())

const send = (request: HttpClientRequest.HttpClientRequest) =>
  Gateway.use(({ url }) => HttpClient.execute(HttpClientRequest.prependUrl(request, url))).pipe(
    Effect.flatMap(({ json, status }) => Effect.map(json, (body): any => ({ status, body }))),
    Effect.provide(FetchHttpClient.layer),
    runtime.runPromise
  )

const as = (token?: string) => async (line: string, json?: unknown) => {
  const [method, path] = line.split(" ")
  const { body, status } = await send(
    HttpClientRequest.make(method as "POST")(`/api${path}`, {
      headers: token ? { authorization: `Token ${token}` } : {},
      ...(json !== undefined && { body: HttpBody.jsonUnsafe(json) })
    })
  )
  return { status, ...body }
}
const guest = as()
const account = (username: string) => ({
  username,
  email: `${username}@example.com`,
  password: "secret"
})
const register = async (name: string) =>
  as((await guest("POST /users", { user: account(name) })).user.token)

let [ada, bob] = [guest, guest]
beforeAll(async () => void ([ada, bob] = await Promise.all([register("ada"), register("bob")])))

const write = async (title: string, tagList: Array<string> = []) =>
  (await ada("POST /articles", { article: { title, description: "d", body: "b", tagList } }))
    .article

it("logs in by any spelling of the email, and reveals no hash", { tags: "long" }, async () => {
  const { user } = await guest("POST /users/login", {
    user: { email: "ADA@example.com", password: "secret" }
  })
  assert.deepStrictEqual(await as(user.token)("PUT /user", { user: { bio: "counts" } }), {
    status: 200,
    user: { username: "ada", email: "ada@example.com", bio: "counts", image: "", token: user.token }
  })
})

it("answers each mistake with its status, in RealWorld's format", { tags: "long" }, async () => {
  const { slug } = await write("Mine")
  const { comment } = await ada(`POST /articles/${slug}/comments`, { comment: { body: "first" } })
  for (const [status, sentence, response] of [
    [
      422,
      "email has already been taken",
      guest("POST /users", { user: { ...account("Ada"), username: "x" } })
    ],
    [401, "credentials invalid", guest("POST /users/login", { user: account("nobody") })],
    [422, "user needs at least one field", ada("PUT /user", { user: {} })],
    [
      422,
      "body can't be blank",
      ada(`POST /articles/${slug}/comments`, { comment: { body: " " } })
    ],
    [422, "limit", guest("GET /articles?limit=0")],
    [401, "log in", guest("GET /articles/feed")],
    [401, "the token is invalid", as("forged")("GET /articles")],
    [403, "article forbidden", bob(`DELETE /articles/${slug}`)],
    [403, "comment forbidden", bob(`DELETE /articles/${slug}/comments/${comment.id}`)],
    [404, "comment not found", ada(`DELETE /articles/${slug}/comments/0`)],
    [404, "profile not found", ada("POST /profiles/nobody/follow")]
  ] as const) {
    const { errors, status: actual } = await response
    assert.deepStrictEqual([actual, errors.body[0].includes(sentence)], [status, true], sentence)
  }
})

it("admits 30 logins a minute for one email", { tags: "long" }, async () => {
  const user = account("eve")
  const responses = await Promise.all(
    Array.from({ length: 31 }, () => guest("POST /users/login", { user }))
  )
  assert.strictEqual(responses.filter(({ status }) => status === 429).length, 1)
})

it("lists by tag, author, favourite and feed, page by page", async () => {
  const slugs = [(await write("A", ["list"])).slug, (await write("B", ["list"])).slug]
  await Promise.all([1, 2].map(() => bob(`POST /articles/${slugs[0]}/favorite`)))
  const pages = [
    await bob("GET /articles?tag=list&limit=1"),
    await bob("GET /articles?tag=list&offset=1")
  ]
  assert.sameMembers(
    pages.flatMap(({ articles }) => articles.map(({ slug }: { slug: string }) => slug)),
    slugs
  )
  const { articles, articlesCount } = await bob("GET /articles?favorited=bob&author=ada")
  assert.deepInclude(
    { ...articles[0], articlesCount },
    { title: "A", favorited: true, favoritesCount: 1, articlesCount: 1 }
  )
  assert.doesNotHaveAnyKeys(articles[0], ["_id", "body"])
  assert.strictEqual((await bob("GET /articles/feed")).articlesCount, 0)
  await bob("POST /profiles/ada/follow")
  assert.isTrue((await bob("GET /articles/feed")).articles[0].author.following)
  assert.isFalse((await guest(`GET /articles/${slugs[0]}`)).article.favorited)
})

it("deletes the comments and favourites of a deleted article, however many", async () => {
  const { slug } = await write("Doomed")
  await bob(`POST /articles/${slug}/comments`, { comment: { body: "doomed" } })
  const { documents } = await runtime.runPromise(Database)
  const [comments, favorites] = [
    Collection.over(documents, Comments),
    Collection.over(documents, Favorites)
  ]
  const { found } = await runtime.runPromise(comments.read({ filter: { body: "doomed" } }))
  const { article } = found[0]!.document
  await runtime.runPromise(
    favorites.addAll(Array.from({ length: 200 }, (_, user) => ({ user: `${user}`, article })))
  )
  assert.strictEqual((await ada(`DELETE /articles/${slug}`)).status, 204)
  const left = Effect.zipWith(
    comments.count({ article }),
    favorites.count({ article }),
    (a, b) => a + b
  )
  const schedule = Schedule.spaced("10 millis")
  assert.strictEqual(
    await runtime.runPromise(
      Effect.repeat(left, { until: (count) => count === 0, schedule, times: 1000 })
    ),
    0
  )
})

it("describes all 19 routes in a valid OpenAPI document", { tags: "long" }, async () => {
  const { body: document } = await send(HttpClientRequest.get("/openapi.json"))
  assert.deepStrictEqual(await new Validator().validate(document), { valid: true })
  const routes = Object.keys(document.paths).filter((path) => path.startsWith("/api/"))
  assert.strictEqual(routes.flatMap((path) => Object.keys(document.paths[path])).length, 19)
})
