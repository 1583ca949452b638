/** Live queries through a gateway, over Server-Sent Events and WebSocket. */
import {
  Client,
  CloudNode,
  Collection,
  db,
  type FullClient,
  MemoryTransport,
  Prometheus,
  Query,
  type Service,
  User
} from "@distri/core"
import { LiveService } from "@distri/functions/protocol/LiveService"
import { assert } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Option, Result, Schema, Stream } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { long } from "../../harness/tags.ts"
import * as GatewayClient from "../src/GatewayClient.ts"
import { bearer, eventually, poll, startGateway, test } from "./support.ts"

const { Int, String: Text } = Schema

class Me extends User.make("Me", Schema.Struct({ id: Text, role: Text })) {}
class NoSeat extends Schema.TaggedError<NoSeat>()("NoSeat", {}) {}
class Counts extends Collection.make("counts", {
  document: Schema.Struct({ _id: Text, n: Int }),
  open: true
}) {}

/** The count `room`, for users who have a count of their own. */
class Room extends Query.make("Room", { user: Me, success: Int, error: NoSeat }) {}
class Who extends Query.make("Who", { user: Me, success: Text }) {}
/** Waits for the gate. */
class Slow extends Query.make("Slow", { payload: Int, success: Int }) {}
class Card extends Query.make("Card", { success: Schema.Struct({ name: Text, pin: Int }) }) {}
class PublicCard extends Query.make("Card", { success: Schema.Struct({ name: Text }) }) {}
class Hidden extends Query.make("Hidden", { success: Text }) {}
class Absent extends Query.make("Absent", { success: Text }) {}

const room = Effect.map(db(Counts).get("room"), (found) => Option.getOrUndefined(found)?.n ?? 0)

const start = Effect.fnUntraced(function* (options: Parameters<typeof startGateway>[1] = {}) {
  const gate = Latch.makeUnsafe(true)
  const handlers = Layer.mergeAll(
    Room.toLayer(
      function* () {
        if (Option.isNone(yield* db(Counts).get((yield* Me).id))) return yield* new NoSeat()
        return true
      },
      () => room
    ),
    Who.toLayer(() => Me.useSync(({ id, role }) => `${id} the ${role}`)),
    Slow.toLayer(() => Effect.andThen(gate.await, room)),
    Card.toLayer(() => Effect.succeed({ name: "ada", pin: 1234 })),
    Hidden.toLayer(() => Effect.succeed("a secret"))
  )
  const Node = CloudNode.layer(RpcGroup.make(Room, Who, Slow, Card, Hidden), {
    listen: "127.0.0.1:0",
    collections: [Counts],
    database: () => true
  })
  const { address } = Context.get(yield* Layer.build(Layer.provide(Node, handlers)), CloudNode)
  const client = yield* Effect.provide(
    Client,
    yield* Layer.build(Client.layer({ seeds: [address] }))
  )
  /** A user without a role cannot log in, and a banned one may do nothing. */
  const roles = new Map([
    ["ada", "admin"],
    ["bob", "guest"]
  ])
  const gateway = yield* startGateway(client, {
    services: [Room, Who, Slow, PublicCard, Absent],
    authenticate: ({ token: id = "" }) =>
      Effect.succeed(roles.has(id) ? { id, role: roles.get(id) } : undefined),
    authorize: (user) => (user as typeof Me.Service).role !== "banned",
    ...options
  })
  const set = (id: string, n: number) =>
    client.collection(Counts).update(id, { set: { n } }, { upsert: true })
  const pageOf = (token: string) =>
    Effect.flatMap(Layer.build(GatewayClient.layer({ url: gateway.url, token })), (context) =>
      Effect.provide(Client, context)
    )
  const eventsOf = (name: string, token: string) =>
    gateway.events(`GET /live/${name}`, undefined, bearer(token))
  return { ...gateway, address, client, eventsOf, gate, pageOf, roles, set }
})

/** Collects the values and error tags of a subscription. */
const follow = <Q extends Query.Any>(page: FullClient, query: Q, payload: Service.Payload<Q>) =>
  Effect.suspend(() => {
    const seen: Array<unknown> = []
    const subscribed = page.subscribe(query, payload, (result) =>
      seen.push(Result.isSuccess(result) ? result.success.value : (result.failure as NoSeat)._tag)
    )
    return Effect.as(subscribed, seen)
  })

const gauge = (name: string) =>
  Effect.map(Prometheus.text, (text) =>
    Number(new RegExp(`^distri_live_${name}.* (\\d+)$`, "m").exec(text)![1])
  )

test("[FN9] an event stream has each result, and ends with the guard's error", function* () {
  const { client, eventsOf, refuses, send, set } = yield* start()
  const ada = bearer("ada")
  yield* refuses(401, "log in", "GET /live/Room")
  yield* refuses(422, "NoSeat", "GET /live/Room", undefined, ada)
  yield* refuses(400, "InvalidPayload", "GET /live/Slow?payload=true", undefined, ada)
  yield* refuses(502, "no node offers it", "GET /live/Absent", undefined, ada)
  yield* refuses(404, "no route", "GET /live/Hidden", undefined, ada)
  yield* set("ada", 0)
  const next = yield* eventsOf("Room", "ada")
  const first = (yield* next).data
  yield* set("room", 1)
  assert.deepEqual([first.value, (yield* next).data], [0, { value: 1, version: first.version + 1 }])
  yield* client.collection(Counts).delete("ada")
  const { data, event } = yield* next
  assert.deepEqual([event, data.status, data.error], ["problem", 422, { _tag: "NoSeat" }])
  const { paths } = (yield* send("GET /openapi.json")).json
  assert.includeMembers(Object.keys(paths["/live/Room"].get.responses), ["200", "422"])
})

test("[FN11] without a login there is no user", function* () {
  const { refuses } = yield* start({ authenticate: "anyone" })
  yield* refuses(403, "user", "GET /live/Who")
})

long(test)(
  "[FN9] pages share one stream and one run, and each gets only its own results",
  function* () {
    const { eventsOf, pageOf, set } = yield* start()
    yield* set("ada", 0)
    const [ada, bob] = yield* Effect.all([pageOf("ada"), pageOf("bob")])
    const seen = yield* Effect.forEach([ada, bob], (page) =>
      Effect.all([follow(page, Room, undefined), follow(page, Who, undefined)])
    )
    yield* Effect.scoped(
      Effect.gen(function* () {
        assert.equal((yield* yield* eventsOf("Room", "ada")).data.value, 0)
        assert.equal((yield* yield* eventsOf("Who", "bob")).data.value, "bob the guest")
        yield* Effect.all([ada.synced, bob.synced])
        assert.deepEqual(
          yield* Effect.forEach(["streams", "subscriptions", "views"], gauge),
          [1, 6, 5]
        )
      })
    )
    assert.deepEqual(seen, [
      [[0], ["ada the admin"]],
      [["NoSeat"], ["bob the guest"]]
    ])
    yield* poll(gauge("subscriptions"), (count) => count === 4)
  }
)

test("[FN11] a page sets neither its user nor its group, also beyond its limit", function* () {
  const { pageOf } = yield* start()
  const user = JSON.stringify({ id: "ada", role: "admin" })
  const subscribe = Array.from({ length: 258 }, (_, id) => ({
    id,
    group: id,
    query: id === 0 ? "Hidden" : "Who",
    payload: "null",
    user
  }))
  const requests = Stream.concat(
    Stream.make({ subscribe, unsubscribe: [], sync: [] }),
    Stream.never
  )
  const answers = yield* (yield* pageOf("bob")).stream(LiveService, requests).pipe(
    Stream.flatMap(({ updates }) =>
      Stream.fromIterable(
        updates.flatMap(({ ids, outcome }) =>
          ids.map((id) => [id, JSON.parse(outcome.json)] as const)
        )
      )
    ),
    Stream.take(258),
    Stream.runCollect
  )
  const [hidden, ...others] = answers.toSorted(([a], [b]) => a - b).map(([, json]) => json)
  assert.equal(hidden._tag, "ServiceNotFound")
  assert.include(others.pop().reason, "a page may have 256 live queries")
  assert.deepEqual(new Set(others), new Set(["bob the guest"]))
})

test("a page gets only the fields of the gateway's schema", function* () {
  const { eventsOf, pageOf } = yield* start()
  assert.deepEqual((yield* yield* eventsOf("Card", "bob")).data.value, { name: "ada" })
  const page = yield* pageOf("bob")
  const seen = yield* Effect.all([
    follow(page, Card, undefined),
    follow(page, Absent, undefined),
    follow(page, Hidden, undefined)
  ])
  yield* page.synced
  assert.deepEqual(seen.flat(), ["VersionMismatch", "ServiceNotFound", "ServiceNotFound"])
})

test("[FN14][FN15] one page's slow query delays no other page, and its own synced", function* () {
  const { gate, pageOf, set } = yield* start()
  yield* Effect.all([set("ada", 0), set("bob", 0)])
  const [ada, bob] = yield* Effect.all([pageOf("ada"), pageOf("bob")])
  const seen = yield* Effect.all([
    follow(ada, Room, undefined),
    follow(ada, Slow, 0),
    follow(bob, Room, undefined)
  ])
  yield* Effect.all([ada.synced, bob.synced])
  yield* Effect.andThen(gate.close, set("room", 1))
  const waiting = yield* Effect.forkChild(ada.synced)
  yield* bob.synced
  assert.deepEqual([seen, waiting.pollUnsafe()], [[[0], [0], [0, 1]], undefined])
  yield* Effect.andThen(gate.open, ada.synced)
  assert.deepEqual(seen, [
    [0, 1],
    [0, 1],
    [0, 1]
  ])
})

long(test)("[GW1] a new role, a ban and a logout reach event streams and WebSockets", function* () {
  const { eventsOf, pageOf, roles } = yield* start({ shorten: "1 minute" })
  const [ada, bob] = yield* Effect.all([eventsOf("Who", "ada"), eventsOf("Who", "bob")])
  const seen = yield* follow(yield* pageOf("ada"), Who, undefined)
  const shows = (value: string) => eventually(() => seen.at(-1) === value)
  yield* Effect.all([ada, bob, shows("ada the admin")])
  roles.set("ada", "guest")
  assert.equal((yield* ada).data.value, "ada the guest")
  yield* shows("ada the guest")
  roles.set("ada", "banned")
  assert.equal((yield* ada).data.status, 403)
  yield* shows("NotAuthorized")
  roles.set("ada", "admin")
  yield* shows("ada the admin")
  roles.clear()
  assert.equal((yield* bob).data.status, 401)
  yield* shows("NotAuthorized")
  yield* poll(gauge("subscriptions"), (count) => count === 0)
})

test("an event stream counts towards streamsMax, has heartbeats, and ends in a drain", function* () {
  const { eventsOf, refuses, stop } = yield* start({
    limits: { streamsMax: 1 },
    shorten: "15 seconds"
  })
  const next = yield* eventsOf("Who", "ada")
  yield* poll(next, ({ data }) => data !== null)
  yield* refuses(503, "streamsMax", "GET /live/Who", undefined, bearer("bob"))
  assert.equal((yield* next).comment, "")
  yield* stop
  assert.equal((yield* poll(next, ({ data }) => data !== null)).data.status, 503)
})

test("[FN15] synced of a page works across the loss of the gateway's stream", function* () {
  const { address, pageOf, set } = yield* start()
  const page = yield* pageOf("ada")
  const seen = yield* follow(page, Slow, 0)
  yield* page.synced
  yield* (yield* MemoryTransport.MemoryNetwork).cut(address)
  yield* Effect.andThen(set("room", 1), page.synced)
  assert.deepEqual(seen, [0, 1])
})
