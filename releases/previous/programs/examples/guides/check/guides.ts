/** How `check.test.ts` checks each file of this folder, or why it does not. */
import { Client, type CloudNodeOptions, Collection, Database } from "distri"
import { Queue } from "distri/cluster"
import type { Sim } from "distri/simulation"
import { DateTime, Effect, Layer, Schema } from "effect"
import { RpcClient } from "effect/rpc"
import * as Accounts from "../accounts.ts"
import * as Answers from "../answers.ts"
import * as Application from "../application.ts"
import * as Caches from "../caches.ts"
import * as Calls from "../callsBetweenServices.ts"
import * as Checking from "../checking.ts"
import * as Csv from "../csv.ts"
import { Posts } from "../database.ts"
import * as Events from "../events.ts"
import * as FlowControl from "../flowControl.ts"
import * as Layers from "../layers.ts"
import * as Logins from "../logins.ts"
import * as Middleware from "../middleware.ts"
import * as Mutations from "../mutations.ts"
import * as Blog from "../queriesAndMutations.ts"
import * as RateLimiter from "../rateLimiter.ts"
import { Wallets } from "../recipes.ts"
import * as References from "../references.ts"
import * as Routes from "../routes.ts"
import * as Rules from "../rules.ts"
import * as Schedules from "../schedules.ts"
import * as Search from "../search.ts"
import * as Services from "../services.ts"
import { Articles, Comments, People, Products } from "../shop.ts"
import * as Tenants from "../tenants.ts"
import * as Threaded from "../threads/app.ts"
import * as Triggers from "../triggers.ts"
import * as Users from "../users.ts"
import * as Workflows from "../workflows.ts"
import * as Wrappers from "./wrappers.ts"

export interface Guide extends Sim.CheckOptions {
  readonly app: Parameters<typeof Sim.check>[0]
  /** The jobs, consumers, blocks, triggers and rules that must succeed at least once. */
  readonly runs?: ReadonlyArray<string>
  /** The services whose generated calls cannot succeed. */
  readonly neverSucceeds?: ReadonlyArray<string>
}

const store = <C extends Collection.Any>(
  collection: C,
  ...documents: ReadonlyArray<Collection.Type<C>>
) =>
  Database.use(({ documents: all }) => Collection.over(all, collection).addAll(documents as never))

/** With signed-up users, the check also runs delayed jobs and schedules, and calls as a stranger. */
const signUp: Guide["signUp"] = ({ name }) => Effect.succeed({ id: name })

const queue = (name: string) => `the handler of the queue ${name}`
const block = (name: string) => `the block "${name}"`

const echo = async (request: Request) => new Response(await request.text())

const products = store(Products, { _id: "tea", stock: 1000 }, { _id: "rum", stock: 0 })

type Node = Exclude<Guide["app"], Function>

const withWorker =
  ({ node }: Node, worker: Layer.Layer<never, never, any>) =>
  (options: CloudNodeOptions) =>
    Layer.provideMerge(worker, node(options)) as ReturnType<Node["node"]>

class Alarms extends Queue.make("alarms", Schema.String) {}

/** The check advances the clocks until delayed jobs are due. A job at 6:01 makes it pass a cron time of 6:00. */
const untilMorning = (
  app: Node,
  setup: Extract<Guide["setup"], Effect.Effect<any, any, any>>
): Guide => ({
  app: withWorker(
    app,
    Alarms.consume(() => Effect.void)
  ),
  setup: Effect.all([setup, Alarms.offer("", { delay: "361 minutes" })]),
  signUp
})

const until = DateTime.toDateUtc(DateTime.makeUnsafe("2999-01-01"))

export const guides: Readonly<Record<string, Guide>> = {
  "accounts.ts": { app: Accounts.app, runs: ["the rule read of auth-member"] },
  "answers.ts": {
    app: Answers.app,
    signUp,
    // The model rejects some questions, so that `onFailed` runs.
    fetch: async (request) => {
      const text = await request.text()
      return new Response(text, { status: text.length % 4 === 0 ? 400 : 200 })
    },
    exposures: { Ask: { adds: ["usage"], changes: ["usage.characters"] } },
    runs: [queue("answering"), "a block of checkpoint"]
  },
  "application.ts": { app: Application.app, runs: [queue("invitations")] },
  "caches.ts": { app: Caches.app },
  "callsBetweenServices.ts": {
    app: Calls.app,
    neverSucceeds: ["RecordPayment"],
    runs: ["the handler of RecordPayment"]
  },
  "checking.ts": { app: Wrappers.checking, ...Checking.options },
  "csv.ts": { app: Csv.app, setup: products },
  "database.ts": { app: Wrappers.database },
  "events.ts": {
    app: withWorker(Events.app, Events.removeFromSearch),
    setup: Effect.all([
      store(Articles, { _id: "a", title: "Hello" }),
      store(Comments, { _id: "c", article: "a", text: "Hi" })
    ]),
    fetch: echo,
    runs: ["the consumer lock", "the consumer search"]
  },
  "flowControl.ts": {
    app: FlowControl.app,
    setup: store(FlowControl.Teams, { _id: "red", isSuspended: false }),
    fetch: echo,
    runs: [queue("taggings")]
  },
  "jobs.ts": {
    app: Wrappers.jobs,
    signUp,
    runs: [queue("reminders"), queue("webhooks"), block("transact")]
  },
  "layers.ts": { app: Layers.node },
  "liveQueries.ts": { app: Wrappers.liveQueries, runs: ["the guard of Feed"] },
  "logins.ts": { app: Logins.app },
  "middleware.ts": {
    app: Middleware.app,
    // Generated calls have no headers.
    setup: Client.use((client) => client.call(Middleware.Where, undefined)).pipe(
      RpcClient.withHeaders({ "x-tenant": "acme" })
    ),
    neverSucceeds: ["Where"]
  },
  "mutations.ts": {
    app: Mutations.app,
    signUp,
    setup: Effect.all([
      products,
      store(People, { _id: "ada", name: "Ada" }, { _id: "bob", name: "Bob" })
    ]),
    runs: [queue("mails")]
  },
  "queriesAndMutations.ts": {
    app: Blog.app,
    setup: store(Posts, { _id: "p", title: "Hello", author: "ada", likes: 0, tags: [] })
  },
  "rateLimiter.ts": { app: RateLimiter.app },
  "rateLimits.ts": { app: Wrappers.rateLimits },
  "recipes.ts": {
    app: Wrappers.recipes,
    setup: store(Wallets, { _id: "ada", cents: 1000 }, { _id: "bob", cents: 1000 })
  },
  "references.ts": {
    app: References.app,
    setup: Effect.all([
      store(References.People, ...["ada", "bob", "cleo", "dan"].map((_id) => ({ _id, name: _id }))),
      store(References.Projects, ...["p", "q", "r", "s"].map((_id) => ({ _id, ownerId: "ada" }))),
      store(References.Tasks, { _id: "t", projectId: "p", parentId: null, assigneeId: "bob" })
    ])
  },
  "routes.ts": { app: Routes.app },
  "rules.ts": {
    app: Rules.app,
    exposures: {
      Solved: { shows: ["tickets.(totals)"] },
      Status: { shows: ["tickets.isOpen"] }
    },
    signUp: ({ name }) =>
      Effect.as(store(Rules.Sessions, { _id: name, until }), { id: name, sessionId: name }),
    setup: (users) =>
      Effect.forEach(users, ({ id }, at) => {
        const orgId = `org${at % 2}`
        return Effect.all([
          store(Rules.Members, { _id: id, userId: id, orgId, isAgent: at < 2 }),
          store(Rules.Tickets, { _id: `ticket${at}`, orgId, isOpen: true, token: `token${at}` })
        ])
      }),
    runs: [queue("closings"), block("close"), "the lookup of Me", "the rule write of tickets"]
  },
  "schedules.ts": {
    ...untilMorning(Schedules.app, store(Schedules.Teams, { _id: "red", cron: "" })),
    runs: [queue("reports"), queue("indexings")]
  },
  "search.ts": {
    app: Wrappers.search,
    setup: Effect.all([
      store(Search.Tickets, { _id: "t", orgId: "acme", subject: "Sound", body: "No sound" }),
      store(Search.Contacts, { _id: "c", orgId: "acme", name: "Ada" })
    ])
  },
  "services.ts": { app: Services.app },
  "steps.ts": { app: Wrappers.steps, setup: products, runs: [block("transact")] },
  "tenants.ts": { app: Tenants.app, runs: [queue("counts"), block("transact")] },
  "threads/app.ts": {
    app: Threaded.app,
    setup: Effect.all([
      store(Threaded.Articles, { _id: "a", text: "tea" }),
      Threaded.Archiving.offer("a")
    ]),
    runs: [queue("archiving")]
  },
  "triggers.ts": {
    app: Triggers.app,
    signUp,
    exposures: { SaveOrder: { adds: ["totals"], changes: ["totals.cents"] } },
    runs: [
      queue("recounts"),
      queue("reminders"),
      `the trigger "total" of "orders"`,
      `the trigger "reminder" of "orders"`,
      "the rule read of order-history"
    ]
  },
  "users.ts": { app: Users.app },
  "webhook.ts": { app: Wrappers.webhook },
  "workflows.ts": {
    ...untilMorning(Workflows.app, products),
    runs: [block("reserve"), "the cron job Restock"]
  }
}

const client = "It is client code."
const starter = "It configures the starter, whose own test runs the check."

export const unchecked: Readonly<Record<string, string>> = {
  "client.mjs": client,
  "directAccess.ts": client,
  "engines.ts": "It runs the contract tests of an engine and a transport.",
  "exposures.ts": "It has only options of the check.",
  "http.ts": "Importing it starts a server.",
  "image.ts": "Its handlers run asynchronous native code.",
  "mounting.ts": "Importing it starts a server.",
  "node.mjs": "Importing it starts a node.",
  "promises.ts": client,
  "promisesInHono.ts": client,
  "proxy.ts": starter,
  "shop.ts": "It has only definitions, which other files use.",
  "storage.ts": starter,
  "threads/api.ts": "It is part of threads/app.ts.",
  "threads/compress.ts": "It is part of threads/app.ts.",
  "threads/script.ts": client,
  "threads/spellcheck.ts": "It reads a word list from the working directory."
}
