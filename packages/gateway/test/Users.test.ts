/** Users, headers and middleware through a gateway: over HTTP, Server-Sent Events and the WebSocket. */
import { Client, CloudNode, Collection, db, Query, Service, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, Schema, Stream } from "effect"
import { RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"
import { long } from "../../harness/tags.ts"
import { Gateway as Gateways } from "../src/index.ts"
import { bearer, byToken, startGateway, test, testBoth } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Banned extends Schema.TaggedError<Banned>()("Banned", {}, { httpApiStatus: 451 }) {}
class NoEve extends RpcMiddleware.Service<NoEve, { requires: typeof Me.Identifier }>()("NoEve", {
  error: Banned
}) {}

const mine = { success: Schema.String, user: Me }
class Who extends Service.make("Who", mine) {}
class Ids extends Service.make("Ids", { ...mine, stream: true }) {}
class Mine extends Query.make("Mine", mine) {}
const Plain = RpcGroup.make(Who, Ids, Mine)
const Api = Plain.middleware(NoEve)

const startNode = Effect.gen(function* () {
  /** The headers of each request that has reached the middleware. */
  const seen: Array<object> = []
  const myId = Me.useSync(({ id }) => id)
  const node = CloudNode.layer(Api, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([
      Who.toLayer(() => myId),
      Ids.toLayer(() => Stream.fromEffect(myId)),
      Mine.toLayer(() => myId),
      Layer.succeed(NoEve, (effect, { headers }) => {
        seen.push(Object.fromEntries(Object.entries(headers)))
        return Effect.flatMap(myId, (id) => (id === "eve" ? new Banned() : effect))
      })
    ])
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return { client, seen }
})

type Gateway = Effect.Success<ReturnType<typeof startGateway>>

const overHttp = Effect.fnUntraced(function* ({ events, send }: Gateway, headers: {}) {
  return [
    (yield* send("POST /call/Who", undefined, headers)).json,
    (yield* yield* events("POST /call/Ids", undefined, headers)).data,
    (yield* yield* events("GET /live/Mine", undefined, headers)).data.value
  ]
})

const first = <A, E>(stream: Stream.Stream<A, E>) =>
  Effect.map(Stream.runCollect(Stream.take(stream, 1)), ([item]) => item!)

/** The result or the error's tag, for a call, a stream and a subscription. */
const overSocket = Effect.fnUntraced(function* ({ connect }: Gateway, token?: string) {
  const { call, live, stream } = yield* Effect.provideService(Client, Client, yield* connect(token))
  const attempts: ReadonlyArray<Effect.Effect<string, { readonly _tag: string }>> = [
    call(Who.middleware(NoEve), undefined),
    first(stream(Ids.middleware(NoEve), undefined)),
    Effect.map(first(live(Mine.middleware(NoEve), undefined)), ({ value }) => value)
  ]
  return yield* Effect.forEach(
    attempts,
    Effect.catch(({ _tag }) => Effect.succeed(_tag))
  )
})

const thrice = <A>(value: A) => [value, value, value]
const routes = ["POST /call/Who", "POST /call/Ids", "GET /live/Mine"]

test("[FN11] the gateway sends the user that it has authenticated, and never the one that a page claims", function* () {
  const { client } = yield* startNode
  const gateway = yield* startGateway(client, { ...byToken, services: Api })
  assert.deepEqual(
    yield* overHttp(gateway, { ...bearer("ada"), user: '{"id":"bob"}' }),
    thrice("ada")
  )
  assert.deepEqual(yield* overSocket(gateway, "ada").pipe(Me.as({ id: "bob" })), thrice("ada"))
})

test("[FN11] without a login, or with a user of another schema, the answer is 403", function* () {
  const { client } = yield* startNode
  const open = yield* startGateway(client, { services: Api }).pipe(Me.as({ id: "the program" }))
  for (const route of routes) yield* open.refuses(403, "needs a user", route)
  assert.deepEqual(yield* overSocket(open).pipe(Me.as({ id: "bob" })), thrice("NotAuthorized"))

  class Staff extends User.make("Me", Schema.Struct({ id: Schema.String, org: Schema.String })) {}
  const services = [Service.make("Who", { ...mine, user: Staff })]
  const strict = yield* startGateway(client, { ...byToken, services })
  yield* strict.refuses(403, "does not fit the schema", "POST /call/Who", undefined, bearer("ada"))
})

test("[FN11] only the listed headers reach middleware, and by default none", function* () {
  const { client, seen } = yield* startNode
  const claimed = { "x-tenant": "acme", "x-other": "1", cookie: "a=b" }
  for (const [forwardHeaders, expected] of [
    [[], {}],
    [["X-Tenant", "constructor"], { "x-tenant": "acme" }]
  ] as const) {
    const gateway = yield* startGateway(client, { ...byToken, services: Api, forwardHeaders })
    yield* overHttp(gateway, { ...bearer("ada"), ...claimed })
    yield* RpcClient.withHeaders(overSocket(gateway, "ada"), claimed)
    assert.deepEqual(seen.splice(0), [...thrice(expected), ...thrice(expected)])
  }
  const exit = yield* Effect.exit(startGateway(client, { forwardHeaders: ["x-*"] }))
  assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "whole names of headers")
})

test("[FN11] a page cannot replace a header of its connection", function* () {
  const { client, seen } = yield* startNode
  const gateway = yield* startGateway(client, {
    ...byToken,
    services: Api,
    forwardHeaders: ["host"]
  })
  yield* RpcClient.withHeaders(overSocket(gateway, "ada"), { host: "forged" })
  assert.deepEqual(seen, thrice({ host: new URL(gateway.url).host }))
})

long(test)(
  "[FN12] middleware runs on the node, and its error has its status and is in OpenAPI",
  function* () {
    const { client } = yield* startNode
    const gateway = yield* startGateway(client, {
      ...byToken,
      services: Api,
      forwardHeaders: ["x-tenant"]
    })
    for (const route of routes)
      yield* gateway.refuses(451, "Banned", route, undefined, bearer("eve"))
    assert.deepEqual(yield* overSocket(gateway, "eve"), thrice("Banned"))
    const { paths } = (yield* gateway.send("GET /openapi.json")).json
    for (const { parameters, responses } of [paths["/call/Who"].post, paths["/live/Mine"].get]) {
      assert.deepEqual(Object.keys(responses).slice(-4), ["401", "403", "451", "default"])
      assert.deepEqual(responses[403].content, responses.default.content)
      assert.equal(parameters.at(-1).name, "x-tenant")
    }

    const unaware = yield* startGateway(client, { ...byToken, services: Plain })
    for (const route of routes)
      yield* unaware.refuses(422, "Banned", route, undefined, bearer("eve"))
    assert.deepEqual(yield* overSocket(unaware, "eve"), [
      "NotAuthorized",
      "NotAuthorized",
      "Banned"
    ])
  }
)

test("[AC1] [AC8] an ended session is 401, a rule's no is 403, and no route skips the rules", function* () {
  class Member extends User.make("Member", Me.schema) {}
  class Count extends Query.make("Count", { success: Schema.Int, user: Member }) {}
  const Notes = Collection.make("notes", { document: Schema.Struct({ _id: Schema.String }) })
  const services = RpcGroup.make(Count)
  const node = CloudNode.layer(services, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([
      Count.toLayer(() => db(Notes).count()),
      Member.toLayer(({ id }) => Effect.succeed(id !== "eve")),
      Notes.rules(Member, {
        *read({ id }) {
          return id === "ada" ? {} : yield* new Banned()
        }
      })
    ])
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const { send } = yield* startGateway(client, { ...byToken, services })
  for (const [id, status] of Object.entries({ ada: 200, bob: 403, eve: 401 }))
    assert.equal((yield* send("POST /call/Count", undefined, bearer(id))).status, status)
  const exit = yield* Effect.exit(startGateway(client, { ...byToken, collections: [Notes] }))
  assert.include(
    Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "",
    "notes, since that would skip its rules"
  )
})

const staffWith = (fields: Schema.Struct.Fields) => {
  const schema = Schema.Struct({ id: Schema.String, ...fields }) as never as typeof Me.schema
  const Staff = User.make("Staff", schema)
  const options = { success: Schema.String, user: Staff }
  const services = [
    Service.make("Report", options),
    Service.make("Rows", { ...options, stream: true }),
    Query.make("Totals", options),
    Service.make("Import", { ...options, payload: Service.file(), http: "POST /import" })
  ] as const
  return { Staff, services }
}

test("[GW79] a gateway does not start with a service for another type of user that has no lookup", function* () {
  const { client } = yield* startNode
  for (const fields of [{}, { kind: Schema.Literal("staff") }]) {
    const { Staff, services } = staffWith(fields)
    for (const service of [...services, Service.make("Any", { user: Staff.optional })])
      for (const [given, words] of [
        [{ services: [Who, service] }, "user: Me"],
        [{ services: [service], user: Me }, "Staff.toLayer("]
      ] as const) {
        const options = { ...byToken, ...given }
        const cause = yield* Effect.flip(Effect.sandbox(startGateway(client, options)))
        assert.include(Cause.pretty(cause), words)
        assert.throws(() => Gateways.mount(options), words)
      }
  }
})

const answer = () => Effect.succeed("secret")

testBoth("[GW79] a lookup says who has the other type, on each way in", function* (how) {
  const { Staff, services } = staffWith({})
  const [Report, Rows, Totals, Import] = services
  const node = CloudNode.layer(RpcGroup.make(...services), { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([Report.toLayer(answer), Totals.toLayer(answer), Import.toLayer(answer)]),
    Layer.provide(Rows.toLayer(() => Stream.make("secret"))),
    Layer.provide(Staff.toLayer(({ id }) => Effect.succeed(id === "ada")))
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const { connect, open } = yield* startGateway(client, { ...how, ...byToken, services, user: Me })
  for (const [id, status] of Object.entries({ ada: 200, eve: 401 })) {
    for (const line of [
      "POST /call/Report",
      "POST /call/Rows",
      "GET /live/Totals",
      "POST /import"
    ]) {
      const response = open(line, line.endsWith("import") ? "a file" : "", bearer(id))
      assert.equal((yield* Effect.scoped(response)).statusCode, status, line)
    }
    const page = yield* connect(id)
    assert.equal(yield* Effect.isSuccess(page.call(Report, undefined)), status === 200)
  }
})
