/** Draws a route of the gateway or a use of a file, a caller and a nesting of actors, and compares with a model. */
// @module-tag long
import {
  asSystem,
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  db,
  Mutation,
  Query,
  Storage,
  StoredFile,
  Upload
} from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as GatewayClient from "@distri/gateway/GatewayClient"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Option, Random, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as FreePorts from "../../../harness/FreePorts.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { Me, secret } from "./doors.ts"
import { draw, nested, type Nesting } from "./nesting.ts"

const { String: Text, Struct } = Schema
const document = Struct({ _id: Text, org: Text, text: Text, file: StoredFile })
class Tickets extends Collection.make("tickets", { document }) {}
class Copies extends Collection.make("copies", {
  document: Struct({ _id: Text, file: Schema.Union([StoredFile, Text]) }),
  open: true
}) {}

/** `as` is a nesting, with commas. */
const Target = Struct({ id: Text, as: Text })
const ofTarget = { user: Me, payload: Target }
class Send extends Upload.make("Send", { http: "POST /files", user: Me }) {}
class Look extends Query.make("Look", { ...ofTarget, http: "GET /texts/:id", success: Text }) {}
class Fetch extends Query.make("Fetch", {
  ...ofTarget,
  http: "GET /files/:id",
  success: Schema.NullOr(StoredFile)
}) {}
class Change extends Mutation.make("Change", { ...ofTarget, http: "POST /changes" }) {}
class Copy extends Mutation.make("Copy", {
  user: Me,
  http: "POST /copies",
  payload: Struct({ ...Target.fields, file: Schema.Union([StoredFile, Text]) })
}) {}
const Api = RpcGroup.make(Send, Look, Fetch, Change, Copy)

const nestingOf = (as: string) => as.split(",").filter(Boolean) as Nesting
const ticketOf = ({ as, id }: typeof Target.Type) =>
  Effect.map(nested(nestingOf(as), db(Tickets).get(id)), Option.getOrUndefined)
const own = ({ id }: { readonly id: string }) => Effect.succeed({ org: id })

const handlers = Layer.mergeAll(
  Tickets.rules(Me, { read: own, write: own }),
  Send.toLayer(() => Effect.succeed(true)),
  Look.toLayer((target) => Effect.map(ticketOf(target), (ticket) => ticket?.text ?? "")),
  Fetch.toLayer((target) => Effect.map(ticketOf(target), (ticket) => ticket?.file ?? null)),
  Change.toLayer(({ as, id }) =>
    Effect.asVoid(nested(nestingOf(as), db(Tickets).updateOne({ _id: id }, { set: { text: "" } })))
  ),
  Copy.toLayer(function* ({ file, ...target }) {
    yield* ticketOf(target)
    yield* nested(nestingOf(target.as), db(Copies).add({ _id: target.id, file }))
  })
)

interface Case {
  readonly caller: "a" | "b"
  readonly nesting: Nesting
  readonly org: "a" | "b"
}

/** `attachment`: it puts the file of the ticket, which a user of its organisation has uploaded, into a new document. */
const model = (kind: "handler" | "attachment" | "collection", { caller, nesting, org }: Case) => {
  const actor = nesting.at(-1) ?? caller
  if (kind === "attachment") return caller === org || actor === org
  return kind === "handler" && (actor === "system" || actor === org)
}

interface Visit {
  readonly target: typeof Target.Type
  readonly file: StoredFile
  readonly send: (path: string, init?: RequestInit) => Effect.Effect<string>
  readonly page: Client["Service"]
}

const post = (body: unknown, method = "POST") => ({ method, body: JSON.stringify(body) })
const at = (path: string, { as, id }: Visit["target"]) => `${path}/${id}?as=${as}`

const doors: ReadonlyArray<
  readonly [string, Parameters<typeof model>[0], (visit: Visit) => Effect.Effect<unknown, unknown>]
> = [
  ["the route of a query", "handler", ({ send, target }) => send(at("/texts", target))],
  ["the route of a mutation", "handler", ({ send, target }) => send("/changes", post(target))],
  ["a page's query", "handler", ({ page, target }) => page.call(Look, target)],
  ["a page's mutation", "handler", ({ page, target }) => page.call(Change, target)],
  [
    "a page's live query",
    "handler",
    ({ page, target }) => Stream.runHead(page.live!(Look, target))
  ],
  ["a download", "handler", ({ send, target }) => send(at("/files", target))],
  [
    "a range",
    "handler",
    ({ send, target }) => send(at("/files", target), { headers: { range: "bytes=0-" } })
  ],
  ["a file", "attachment", ({ file, send, target }) => send("/copies", post({ ...target, file }))],
  [
    "a bare id",
    "attachment",
    ({ file, send, target }) => send("/copies", post({ ...target, file: file.fileId }))
  ],
  [
    "GET of a collection",
    "collection",
    ({ send, target }) => send(`/collections/tickets/${target.id}`)
  ],
  [
    "PATCH of a collection",
    "collection",
    ({ send, target }) =>
      send(`/collections/tickets/${target.id}`, post({ set: { text: "" } }, "PATCH"))
  ],
  ["a page's collection", "collection", ({ page, target }) => page.collection(Twin).get(target.id)]
]

/** The gateway's definition lacks the rules. */
const Twin = Collection.make("tickets", { document: Struct({ _id: Text, org: Text, text: Text }) })

const start = Effect.fnUntraced(function* (
  size: number,
  options: Partial<CloudNodeOptions<unknown>>
) {
  const seeds = yield* FreePorts.find(size)
  const storage = Layer.succeedContext(yield* Layer.build(Storage.layerMemory))
  // The option `database` admits the gateway.
  const common = { seeds, storage, leaveOnStop: false, database: () => true }
  const layerAt = (listen: string) =>
    CloudNode.layer(Api, { ...common, listen, collections: [Tickets, Copies], ...options })
  const [node] = yield* Effect.forEach(
    seeds,
    (listen) => Layer.build(Layer.fresh(Layer.provide(layerAt(listen), handlers))),
    { concurrency: "unbounded" }
  )
  const gateway = Gateway.layer({
    listen: "127.0.0.1:0",
    services: Api,
    collections: [Twin],
    authenticate: ({ token }) => Effect.succeed({ id: token! })
  })
  const { fetch: answer, url } = Context.get(
    yield* Layer.build(Layer.provide(gateway, Client.layer({ seeds }))),
    Gateway
  )
  const visitorOf = Effect.fnUntraced(function* (token: string) {
    const page = Context.get(yield* Layer.build(GatewayClient.layer({ url, token })), Client)
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
    const send: Visit["send"] = (path, init) =>
      Effect.promise(() =>
        answer!(
          new Request(url + path, { ...init, headers: { ...headers, ...init?.headers } })
        ).then((got) => got.text())
      )
    const file: StoredFile = JSON.parse(yield* send("/files", { method: "POST", body: secret }))
    return { page, send, file }
  })
  const { documents } = Context.get(node!, Database)
  return { documents, visitors: { a: yield* visitorOf("a"), b: yield* visitorOf("b") } }
})

const compare = Effect.fnUntraced(function* (draws: number, size: number, options = {}) {
  const { documents, visitors } = yield* start(size, options)
  const [tickets, copies] = [
    Collection.over(documents, Tickets),
    Collection.over(documents, Copies)
  ]
  const wrong: Array<string> = []
  let count = 0
  for (const [name, kind, use] of doors) {
    const fixed = [["system", "a"], ["a", "system"], ["b"]].map((nesting) => ({
      nesting,
      org: "b"
    }))
    for (const [index, drawn] of [
      ...fixed,
      ...(yield* Effect.replicateEffect(draw, draws))
    ].entries()) {
      const caller = index < fixed.length ? "a" : yield* Random.choice(["a", "b"] as const)
      const each = { ...drawn, caller } as Case
      const [id, { file }] = [`t${count++}`, visitors[each.org]]
      yield* asSystem(tickets.add({ _id: id, org: each.org, text: secret, file }))
      const visit = { ...visitors[caller], file, target: { id, as: each.nesting.join() } }
      const result = JSON.stringify(yield* Effect.result(use(visit)))
      const { text } = Option.getOrThrow(yield* asSystem(tickets.get(id))).document
      const isCopied = Option.isSome(yield* asSystem(copies.get(id)))
      if ((result.includes(secret) || text !== secret || isCopied) !== model(kind, each))
        wrong.push(`${name}, ${JSON.stringify(each)}: ${result.slice(0, 300)}`)
    }
  }
  assert.deepEqual(wrong.slice(0, 5), [], `${wrong.length} differ`)
})

const onMachine = <A, E>(test: Effect.Effect<A, E, any>) =>
  test.pipe(
    Effect.scoped,
    Random.withSeed(process.env["SEED"] ?? "1"),
    Effect.provide([DistriNode.layer, Logger.layer([])])
  ) as Effect.Effect<A, E>

it.live("[AC8] [FI4] routes, pages and files reach what their actor may", () =>
  onMachine(compare(3, 1))
)

it.live("[AC8] so they do on three nodes", () => onMachine(compare(8, 3)))

withSharedServer()("[AC8] so they do on PostgreSQL", function* ({ url }) {
  yield* onMachine(compare(3, 1, { engine: PostgresEngine.layer({ url }) }))
})
