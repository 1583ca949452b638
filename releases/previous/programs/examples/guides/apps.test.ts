/** Runs the applications of the guides, which the compiler alone would not show to start. */
import { assert, it } from "@effect/vitest"
import { Batch, Client, CloudNode, db, Mutation, Query } from "distri"
import { App } from "distri/app"
import { Gateway } from "distri/gateway"
import { TestCloud } from "distri/simulation"
import { ConfigProvider, Context, Effect, Layer, Schedule, Schema } from "effect"
import { createHmac } from "node:crypto"
import { brotliDecompressSync } from "node:zlib"
import * as Accounts from "./accounts.ts"
import * as Caches from "./caches.ts"
import * as Calls from "./callsBetweenServices.ts"
import * as Csv from "./csv.ts"
import * as Events from "./events.ts"
import * as Jobs from "./jobs.ts"
import * as Layers from "./layers.ts"
import * as Middleware from "./middleware.ts"
import * as Mutations from "./mutations.ts"
import * as Blog from "./queriesAndMutations.ts"
import * as RateLimiter from "./rateLimiter.ts"
import { addSale, Sales, salesByWeek } from "./recipes.ts"
import * as References from "./references.ts"
import * as Routes from "./routes.ts"
import * as Rules from "./rules.ts"
import * as Services from "./services.ts"
import { Articles, Comments, Me, Products } from "./shop.ts"
import * as Tenants from "./tenants.ts"
import { Compress } from "./threads/api.ts"
import * as Threaded from "./threads/app.ts"
import * as Triggers from "./triggers.ts"
import * as Webhook from "./webhook.ts"
import * as Workflows from "./workflows.ts"

const listen = "127.0.0.1:0"

const started = (cloud: Layer.Layer<Client, unknown>) => Effect.scoped(Layer.build(cloud))

it.live.each([
  ["accounts", TestCloud.layer(Accounts.app)],
  ["middleware", TestCloud.layer(Middleware.app)],
  ["mutations", TestCloud.layer(Mutations.app)],
  ["queries and mutations", TestCloud.layer(Blog.app)],
  ["routes", TestCloud.layer(Routes.app)],
  ["services", TestCloud.layer(Services.app)],
  ["tenants", TestCloud.layer(Tenants.app)]
] as const)("the app of %s starts", ([, cloud]) => started(cloud))

it.effect.each([
  ["an App", TestCloud.layer(Jobs.app)],
  ["layers", TestCloud.layer(Layers.node)]
] as const)("a mutation offers a job on a node from %s", ([, cloud]) =>
  Effect.gen(function* () {
    const client = yield* Client
    assert.isString(yield* client.call(Jobs.OpenTicket, { title: "No sound" }))
  }).pipe(Effect.provide(cloud))
)

it.effect("the rules let an agent close a ticket, and its holder see that", () =>
  Effect.gen(function* () {
    const sessions = yield* TestCloud.collection(Rules.Sessions)
    const members = yield* TestCloud.collection(Rules.Members)
    const tickets = yield* TestCloud.collection(Rules.Tickets)
    yield* sessions.add({ _id: "s", until: new Date("2999-01-01") })
    yield* members.add({ userId: "ada", orgId: "acme", isAgent: true })
    yield* members.add({ userId: "bob", orgId: "acme", isAgent: false })
    yield* tickets.add({ _id: "t", orgId: "acme", isOpen: true, token: "link" })

    const client = yield* Client
    const close = (id: string) =>
      Rules.Me.as({ id, sessionId: "s" })(client.call(Rules.Close, { ticketId: "t" }))
    assert.strictEqual((yield* Effect.flip(close("bob")))._tag, "NotAuthorized")
    yield* close("ada")
    assert.deepStrictEqual(yield* client.call(Rules.Status, { token: "link" }), [{ isOpen: false }])
    assert.deepStrictEqual(yield* client.call(Rules.Status, { token: "other" }), [])
    assert.strictEqual(yield* client.call(Rules.Solved, undefined), 1)
  }).pipe(Effect.provide(TestCloud.layer(Rules.app)))
)

const eventually = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(holds, { until: (yes) => yes, schedule: Schedule.spaced("10 millis") })

it.effect("the consumer of an event locks the comments of an article", () =>
  Effect.gen(function* () {
    const articles = yield* TestCloud.collection(Articles)
    const comments = yield* TestCloud.collection(Comments)
    yield* articles.add({ _id: "a", title: "Hello" })
    yield* comments.add({ article: "a", text: "Hi" })
    const client = yield* Client
    yield* client.call(Events.ArchiveArticle, { id: "a" })
    yield* eventually(Effect.map(comments.count({ isLocked: true }), (count) => count === 1))
  }).pipe(Effect.provide(TestCloud.layer(Events.app)))
)

it.effect("a project takes its tasks with it, and keeps its owner until then", () =>
  Effect.gen(function* () {
    const tasks = yield* TestCloud.collection(References.Tasks)
    yield* (yield* TestCloud.collection(References.People)).add({ _id: "ada", name: "Ada" })
    yield* (yield* TestCloud.collection(References.Projects)).add({ _id: "p", ownerId: "ada" })
    yield* tasks.add({ projectId: "p", parentId: null, assigneeId: "ada" })
    const { call } = yield* Client
    const refusal = yield* Effect.flip(call(References.DeletePerson, "ada"))
    assert.strictEqual(refusal._tag, "StillAnOwner")
    yield* call(References.DeleteProject, "p")
    assert.strictEqual(yield* tasks.count({}), 0)
    yield* call(References.DeletePerson, "ada")
  }).pipe(Effect.provide(TestCloud.layer(References.app)))
)

it.effect("the workflow reserves a product", () =>
  Effect.gen(function* () {
    const products = yield* TestCloud.collection(Products)
    yield* products.add({ _id: "tea", stock: 3 })
    const client = yield* Client
    yield* client.call(Workflows.PlaceOrder, { id: "1", product: "tea", card: "visa" })
    yield* eventually(Effect.map(products.count({ stock: 2 }), (count) => count === 1))
  }).pipe(Effect.provide(TestCloud.layer(Workflows.app)))
)

it.effect("handlers get a cache, a rate limiter and an internal service", () =>
  Effect.gen(function* () {
    const forecast = yield* Client.use((client) => client.call(Caches.Weather, "Oslo")).pipe(
      Effect.provide(TestCloud.layer(Caches.app))
    )
    assert.strictEqual(forecast, "Rain in Oslo")
    yield* Client.use((client) => client.call(RateLimiter.Invite, { email: "a@b.example" })).pipe(
      Effect.provide(TestCloud.layer(RateLimiter.app))
    )
    yield* Client.use((client) => client.call(Calls.Pay, { cents: 5 })).pipe(
      Me.as({ id: "ada" }),
      Effect.provide(TestCloud.layer(Calls.app))
    )
  })
)

it.effect("the report has a group for the Monday of a week", () => {
  class Sell extends Mutation.make("Sell", { payload: Schema.Int }) {}
  class Report extends Query.make("Report", {
    success: Schema.Array(Schema.Struct({ _id: Schema.String, cents: Schema.Int }))
  }) {}
  const app = App.make({
    name: "shop",
    api: [Sell, Report],
    collections: [Sales],
    handlers: [Sell.toLayer(addSale), Report.toLayer(() => salesByWeek("2000-01-01"))]
  })
  return Effect.gen(function* () {
    const client = yield* Client
    yield* client.call(Sell, 250)
    const [week] = yield* client.call(Report, undefined)
    assert.strictEqual(week?.cents, 250)
    assert.strictEqual(new Date(week!._id).getUTCDay(), 1)
  }).pipe(Effect.provide(TestCloud.layer(app)))
})

const request = (path: string, init?: RequestInit) =>
  Gateway.use(({ url }) => Effect.promise(() => fetch(url + path, init)))

const post = (id: string, secret: string) => {
  const body = JSON.stringify({ id, cents: 5 })
  const headers = { "x-signature": createHmac("sha256", secret).update(body).digest("hex") }
  const response = request("/webhooks/payments", { method: "POST", headers, body })
  return Effect.map(response, ({ status }) => status)
}

it.live("the webhook stores a signed payment once, and no other", () =>
  Effect.gen(function* () {
    const statuses = yield* Effect.all([post("a", "right"), post("a", "right"), post("b", "wrong")])
    assert.deepStrictEqual(statuses, [204, 204, 401])
    const payments = yield* TestCloud.collection(Webhook.Payments)
    assert.strictEqual(yield* payments.count({}), 1)
  }).pipe(
    Effect.provide(Webhook.app.gateway({ listen })),
    Effect.provide(TestCloud.layer(Webhook.app)),
    Effect.provide(ConfigProvider.layer(ConfigProvider.fromUnknown({ WEBHOOK_SECRET: "right" })))
  )
)

it.live("the download has the rows of all pages", () =>
  Effect.gen(function* () {
    const products = yield* TestCloud.collection(Products)
    yield* products.addAll(Array.from({ length: 501 }, (_, n) => ({ _id: `"${n}`, stock: n })))
    yield* products.add({ _id: "=1+1", stock: 2 })
    const response = yield* request("/stock.csv")
    assert.include(response.headers.get("content-disposition"), "stock.csv")
    const lines = (yield* Effect.promise(() => response.text())).trim().split("\r\n")
    assert.deepStrictEqual(lines.slice(0, 2), ["product,stock", '"""0",0'])
    assert.strictEqual(lines.at(-1), `"'=1+1",2`)
    assert.lengthOf(lines, 503)
  }).pipe(Effect.provide(Csv.app.gateway({ listen })), Effect.provide(TestCloud.layer(Csv.app)))
)

it.live("the gateways of the page on layers reach their node", () =>
  Effect.gen(function* () {
    const open = request("/call/OpenTicket", { method: "POST", body: '{"title":"No sound"}' })
    const both = yield* Layer.build(Layers.besideNode(listen, { listen }))
    assert.strictEqual((yield* Effect.provide(open, both)).status, 200)

    const alone = Layers.alone(listen, [Context.get(both, CloudNode).address])
    assert.strictEqual((yield* Effect.provide(open, alone)).status, 200)
  })
)

it.effect("[TH7] a job and a batch call a threaded service, which needs no mock", () =>
  Effect.gen(function* () {
    const articles = yield* TestCloud.collection(Threaded.Articles)
    yield* articles.add({ _id: "a", text: "tea" })
    yield* Threaded.Archiving.offer("a")
    const compressed = articles.get("a").pipe(
      Effect.flatMap(Effect.fromOption),
      Effect.map(({ document }) => document.compressed)
    )
    yield* eventually(Effect.map(compressed, Boolean))
    assert.equal(String(brotliDecompressSync((yield* compressed)!)), "tea")
    assert.deepEqual(
      (yield* Batch.all(Compress, ["tea", ""])).map(({ length }) => length),
      [7, 1]
    )
  }).pipe(Effect.provide(TestCloud.layer(Threaded.app)))
)

it.effect(
  "[TG2] [TG10] triggers keep a sum, a job and a history, and a backfill repairs the sum",
  () =>
    Effect.gen(function* () {
      const { Backfill, Customers, Me, OrderChanges, Reminders, SaveOrder, Totals } = Triggers
      const [client, totals] = [yield* Client, yield* TestCloud.collection(Totals)]
      const save = (_id: string, cents: number, isPaid: boolean) =>
        Me.as({ id: "ada" })(client.call(SaveOrder, { _id, cents, isPaid }))
      const isTotal = (cents: number) => Effect.map(totals.count({ cents }), (count) => count === 1)
      yield* Effect.all([save("a", 5, false), save("b", 2, false), save("a", 7, true)])
      assert.isTrue(yield* isTotal(9))
      const changesFor = (id: string) => Me.as({ id })(client.call(OrderChanges, { orderId: "a" }))
      const [latest] = yield* changesFor("ada")
      assert.deepInclude(latest, { user: "ada", service: "SaveOrder" })
      assert.deepEqual(latest!.changes[0], { field: "cents", before: 5, after: 7 })
      assert.isEmpty(yield* changesFor("bob"))

      yield* totals.update("ada", { set: { cents: 0 } })
      yield* client.call(Backfill, undefined)
      yield* eventually(isTotal(9))

      yield* save("c", 1, false)
      const withdraw = (id: string) => TestCloud.mutate(Reminders.withdraw(id))
      assert.deepEqual([yield* withdraw("a"), yield* withdraw("b")], [false, true])
      yield* TestCloud.mutate(db(Customers).delete("ada"))
      assert.deepEqual([yield* withdraw("c"), yield* totals.count({})], [false, 0])
      assert.isEmpty(yield* changesFor("ada"))
      const missing = yield* Effect.flip(TestCloud.mutate(db(Customers).delete("ada")))
      assert.strictEqual(missing._tag, "DocumentNotFound")
    }).pipe(Effect.provide(TestCloud.layer(Triggers.app)))
)
