/** Applications around the handlers and functions that a guide shows without one, or with another configuration. */
import { ConditionFailed, db, DocumentNotFound, Mutation, Query } from "distri"
import { App } from "distri/app"
import { ClusterDistri } from "distri/cluster"
import { ConfigProvider, Effect, Schema } from "effect"
import { HttpRouter } from "effect/http"
import * as ChatApi from "../../chat/api.ts"
import * as Chat from "../../chat/model.ts"
import { Register } from "../checking.ts"
import * as Database from "../database.ts"
import * as Jobs from "../jobs.ts"
import { feed } from "../liveQueries.ts"
import * as RateLimits from "../rateLimits.ts"
import * as Recipes from "../recipes.ts"
import * as Search from "../search.ts"
import { Id, Products } from "../shop.ts"
import * as Steps from "../steps.ts"
import * as Webhook from "../webhook.ts"

const { Int, String: Text, Struct } = Schema

export const checking = App.make({
  api: [Register],
  handlers: [Register.toLayer(({ email }) => Effect.succeed({ id: email, sessionId: email }))]
})

class Write extends Mutation.make("Write") {}
class Rank extends Query.make("Rank") {}
class AddResult extends Mutation.make("AddResult", {
  payload: Struct({ monitorId: Text, at: Schema.Date })
}) {}

export const database = App.make({
  api: [Write, Rank, AddResult],
  collections: [Database.Posts, Database.Results],
  handlers: [
    Write.toLayer(() => Database.writes),
    Rank.toLayer(() => Effect.asVoid(Effect.all([Database.popular, Database.topAuthors]))),
    AddResult.toLayer((result) => Effect.asVoid(db(Database.Results).add(result)))
  ]
})

class Tell extends Mutation.make("Tell", { payload: Text }) {}

export const jobs = App.make({
  api: [Jobs.OpenTicket, Jobs.CloseTicket, Tell],
  collections: [Jobs.Tickets],
  handlers: [Jobs.openTicket, Jobs.closeTicket, Tell.toLayer(Jobs.tell)],
  workers: [Jobs.remind, Jobs.Webhooks.consume(() => Effect.void)]
})

const join = ChatApi.Join.toLayer(function* ({ room }) {
  const { id: person } = yield* ChatApi.Me
  yield* db(Chat.Seats).replace({ _id: `${room}/${person}`, room, person }, { upsert: true })
  yield* db(Chat.Messages).add({ room, number: 1, author: person, text: "Hello" })
})

export const liveQueries = App.make({
  api: [ChatApi.Join, ChatApi.Feed],
  collections: [Chat.Seats, Chat.Messages],
  handlers: [join, feed]
})

export const rateLimits = App.make({
  api: [RateLimits.Post, RateLimits.Login],
  handlers: [
    RateLimits.Post.toLayer(() => Effect.void),
    RateLimits.Login.toLayer(() => Effect.void)
  ]
})

const Wallet = Text.annotate({ examples: ["ada", "bob"] })
const Lock = Struct({ name: Id, owner: Text })
class Pay extends Mutation.make("Pay", {
  payload: Struct({ ...Recipes.Transfers.document.fields, _id: Id, from: Wallet, to: Wallet }),
  error: Schema.Union([ConditionFailed, DocumentNotFound])
}) {}
class Score extends Mutation.make("Score", { payload: Struct({ playerId: Id, score: Int }) }) {}
class Acquire extends Mutation.make("Acquire", { payload: Lock, error: ConditionFailed }) {}
class Release extends Mutation.make("Release", { payload: Lock }) {}
class Sell extends Mutation.make("Sell", { payload: Int }) {}
class Report extends Query.make("Report", { payload: Struct({ since: Text, score: Int }) }) {}

export const recipes = App.make({
  api: [Pay, Score, Acquire, Release, Sell, Report],
  collections: [Recipes.Wallets, Recipes.Transfers, Recipes.Players, Recipes.Locks, Recipes.Sales],
  handlers: [
    Pay.toLayer(Recipes.pay),
    Score.toLayer(({ playerId, score }) => Effect.asVoid(Recipes.record(playerId, score))),
    Acquire.toLayer(({ name, owner }) => Effect.asVoid(Recipes.acquire(name, owner))),
    Release.toLayer(({ name, owner }) => Effect.asVoid(Recipes.release(name, owner))),
    Sell.toLayer(Recipes.addSale),
    Report.toLayer(function* ({ score, since }) {
      yield* Effect.all([Recipes.topTen, Recipes.playersAhead(score), Recipes.salesByWeek(since)])
    })
  ]
})

class ListContacts extends Query.make("ListContacts", {
  payload: Struct({ orgId: Text }),
  success: Schema.Array(Search.Contacts.document)
}) {}

export const search = App.make({
  api: [Search.Search, ListContacts],
  collections: [Search.Tickets, Search.Contacts],
  handlers: [Search.search, ListContacts.toLayer(({ orgId }) => Search.byName(orgId))]
})

class Deliver extends Mutation.make("Deliver") {}

export const steps = App.make({
  api: [Deliver],
  collections: [Products],
  handlers: [
    Deliver.toLayer(() => ClusterDistri.send(Steps.Shelf, "tea", "Restock", { items: 2 }))
  ],
  workers: [Steps.shelf]
})

const secret = ConfigProvider.layer(ConfigProvider.fromUnknown({ WEBHOOK_SECRET: "secret" }))

/** Like the guide's application, but it needs no environment variable. */
export const webhook = App.make({
  api: [],
  internal: [Webhook.RecordPayment],
  collections: [Webhook.Payments],
  handlers: [Webhook.recordPayment],
  routes: Webhook.webhook.pipe(HttpRouter.provideRequest(secret))
})
