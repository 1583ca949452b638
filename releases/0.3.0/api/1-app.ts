/** `App.make` in a `TestCloud`: its options, acting for a user, withdrawing jobs, and a gateway. */
import { Client, Collection, db, Mutation, Query, User } from "distri"
import { App } from "distri/app"
import { Queue, read, transact } from "distri/cluster"
import { Gateway } from "distri/gateway"
import { TestCloud } from "distri/simulation"
import { Context, Effect, Exit, Layer, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import * as assert from "node:assert/strict"
import * as Desk from "./desk.ts"
import { has, listen, reaches, run, secret } from "./support.ts"

const { Me, Mine, Notes, Write } = Desk
const ada = { id: "ada", sessionId: "1" }
const bob = { id: "bob", sessionId: "2" }

class Holder extends User.make("Holder", Schema.Struct({ id: Schema.String })) {}
class Mailer extends Context.Service<Mailer, { readonly sent: Array<string> }>()("Mailer") {}
class Reminders extends Queue.make("reminders", Schema.String) {}

class Shared extends Query.make("Shared", {
  payload: Schema.String,
  success: Schema.Array(Notes.document)
}) {}
class Plan extends Mutation.make("Plan", {}) {}
class Replan extends Mutation.make("Replan", { success: Schema.Array(Schema.Boolean) }) {}

const handlers = [
  Notes.rules(Holder, { read: ({ id }) => Effect.succeed({ _id: id }) }),
  Shared.toLayer((id) => db(Notes).find({}).pipe(Holder.as({ id }))),
  Plan.toLayer(function* () {
    for (const id of ["moved", "dropped"]) yield* Reminders.offer("first", { id, delay: "1 day" })
  }),
  Replan.toLayer(function* () {
    yield* Reminders.offer("second", { id: "moved", ifExists: "replace" })
    yield* Reminders.offer("third", { id: "moved", ifExists: "keep" })
    return [yield* Reminders.withdraw("dropped"), yield* Reminders.withdraw("dropped")]
  })
] as const

const remind = Reminders.consume(function* (text) {
  const count = yield* read(db(Notes).count({})).pipe(Me.as(ada))
  const forgery = yield* transact(function* () {
    yield* db(Notes).add({ ownerId: bob.id, text })
  }).pipe(
    Me.tryAs(ada),
    Effect.as("stored"),
    Effect.catchTag("NotAuthorized", () => Effect.succeed("refused"))
  )
  const { sent } = yield* Mailer
  sent.push(`${text}, ${count} note, ${forgery}`)
})

const sent: Array<string> = []
const app = App.make({
  name: "desk",
  api: [Desk, Shared, Plan, Replan],
  collections: Desk,
  handlers: [Desk, handlers],
  workers: [remind],
  provide: [Layer.succeed(Mailer, { sent })],
  work: { keepFinished: "1 day" }
})

const actsForUsers = Effect.gen(function* () {
  const { call } = yield* Client
  const id = yield* call(Write, { text: "tea" }).pipe(Me.as(ada))
  yield* call(Write, { text: "milk" }).pipe(Me.as(bob))
  has(yield* call(Shared, id), [{ text: "tea" }])

  yield* call(Plan, undefined)
  has(yield* call(Replan, undefined), [true, false])
  yield* reaches(
    Effect.sync(() => [...new Set(sent)]),
    ["second, 1 note, refused"]
  )
  has(yield* call(Mine, undefined).pipe(Me.as(bob)), [{ text: "milk" }])
})
await run(Effect.provide(actsForUsers, TestCloud.layer(app)))

class Shown extends Query.make("Shown", { http: "GET /shown", success: Schema.Int }) {}
class Hidden extends Query.make("Hidden", { http: "GET /hidden", success: Schema.Int }) {}

const siteWith = (collection: Collection.Any) =>
  App.make({
    api: [Shown, Hidden],
    internal: [Hidden],
    collections: [collection],
    handlers: [Shown.toLayer(() => Effect.succeed(1)), Hidden.toLayer(() => Effect.succeed(2))],
    routes: [HttpRouter.add("GET", "/hook", HttpServerResponse.text("hello"))],
    gateway: { stopDelay: 0 }
  })

const servesHttp = async (url: string) => {
  has(await (await fetch(`${url}/shown`)).json(), 1)
  has(await (await fetch(`${url}/hook`)).text(), "hello")
  has(await fetch(`${url}/hidden`), { status: 404 })
  has(await fetch(`${url}/metrics`), { ok: false })
  has(await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${secret}` } }), {
    ok: true
  })
}

process.env["DISTRI_METRICS_TOKEN"] = secret
const { document } = Notes
const site = siteWith(Collection.make("pages", { document, open: true }))
await run(
  Gateway.use(({ url }) => Effect.promise(() => servesHttp(url))).pipe(
    Effect.provide(Layer.provide(site.gateway({ listen }), site.node({ listen })))
  )
)

const startWithoutRules = Effect.suspend(() =>
  Layer.build(siteWith(Collection.make("pages", { document })).node({ listen }))
)
assert.ok(
  Exit.isFailure(await run(Effect.exit(startWithoutRules))),
  "a collection needs rules or `open`"
)

console.log("ok app: modules, workers, Me.as, Me.tryAs, withdrawn jobs, routes, deny by default")
