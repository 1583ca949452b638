/** No user gets the result of another, and no page takes the share of another. */
import {
  Client,
  CloudNode,
  Collection,
  db,
  type FullClient,
  MemoryTransport,
  Mutation,
  Query,
  Service,
  User
} from "@distri/core"
import { LiveService, type Subscribe } from "@distri/functions/protocol/LiveService"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Option, Queue, Result, Schema, Stream } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { bearer, eventually, startGateway, test } from "./support.ts"

const { Int, String: Text } = Schema

class Me extends User.make("Me", Schema.Struct({ id: Text, role: Text })) {}
class NoSeat extends Schema.TaggedError<NoSeat>()("NoSeat", {}) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Text, text: Text }),
  open: true
}) {}

const mine = { user: Me, success: Text, error: NoSeat }
class Who extends Query.make("Who", mine) {}
/** The note `room`, for users who have a note of their own. */
class Room extends Query.make("Room", mine) {}
/** Has no guard but that of the query which it runs. */
class Home extends Query.make("Home", mine) {}
class Ticket extends Mutation.make("Ticket", { success: Int }) {}
class Sign extends Mutation.make("Sign", { user: Me, success: Text }) {}
class Order extends Service.make("Order", { user: Me, success: Text, repeat: "keyed" }) {}
class Cart extends Mutation.make("Cart", { user: Me.optional, success: Int }) {}
class Hook extends Mutation.make("Hook", { user: Me.optional }) {}
const Api = RpcGroup.make(Who, Room, Home, Ticket, Sign, Order, Cart, Hook)

const start = Effect.gen(function* () {
  let count = 0
  const who = Me.useSync(({ id, role }) => `${id} the ${role}`)
  const handlers = Layer.mergeAll(
    Who.toLayer(() => who),
    Room.toLayer(
      function* () {
        if (Option.isNone(yield* db(Notes).get((yield* Me).id))) return yield* new NoSeat()
        return true
      },
      () => Effect.map(db(Notes).getOrFail("room"), ({ text }) => text)
    ),
    Home.toLayer(function* () {
      return `${yield* Who.run()}: ${yield* Room.run()}`
    }),
    Ticket.toLayer(() => Effect.sync(() => ++count)),
    Cart.toLayer(() => Effect.sync(() => ++count)),
    Hook.toLayer(() => Effect.sync(() => void ++count)),
    Sign.toLayer(() => Effect.map(who, (name) => `${name} ${++count}`)),
    Order.toLayer(() => Client.use(({ call }) => Effect.orDie(call(Sign, undefined))))
  )
  const Node = CloudNode.layer(Api, {
    listen: "127.0.0.1:0",
    collections: [Notes],
    database: () => true
  })
  const { address } = Context.get(yield* Layer.build(Layer.provide(Node, handlers)), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const gateway = yield* startGateway(client, {
    services: Api,
    authenticate: ({ token = "" }) => {
      const [id = "", role = "guest"] = token.split(".")
      return Effect.succeed(id ? { id, role } : undefined)
    }
  })
  const notes = client.collection(Notes)
  return {
    ...gateway,
    address,
    notes,
    set: (id: string, text: string) => notes.update(id, { set: { text } }, { upsert: true }),
    pageOf: (token: string) => gateway.connect(token) as Effect.Effect<FullClient>
  }
})

/** Collects the values and error tags of a subscription. */
const follow = (page: FullClient, query: typeof Room | typeof Home) =>
  Effect.suspend(() => {
    const seen: Array<string> = []
    const subscribed = page.subscribe(query, undefined, (result) =>
      seen.push(Result.isSuccess(result) ? result.success.value : result.failure._tag)
    )
    return Effect.as(subscribed, seen)
  })

/** A stream of live queries whose requests the page writes itself. `answers` has the latest for each id. */
const openStream = Effect.fnUntraced(function* (page: FullClient) {
  const requests = yield* Queue.unbounded<Parameters<typeof toRequest>>()
  const answers = new Map<number, any>()
  const sent = Stream.map(Stream.fromQueue(requests), (args) => toRequest(...args))
  yield* page.stream(LiveService, sent).pipe(
    Stream.runForEach(({ updates }) =>
      Effect.sync(() => {
        for (const { ids, outcome } of updates)
          for (const id of ids) answers.set(id, JSON.parse(outcome.json))
      })
    ),
    Effect.forkScoped
  )
  /** Waits for the answers to `subscribe`, and returns them. */
  const send = (...args: Parameters<typeof toRequest>) =>
    Queue.offer(requests, args).pipe(
      Effect.andThen(eventually(() => args[0].every(({ id }) => answers.has(id)))),
      Effect.map(() => args[0].map(({ id }) => answers.get(id)))
    )
  return { answers, send }
})

type Asked = Pick<Subscribe, "id" | "query" | "user">
const toRequest = (asked: ReadonlyArray<Asked>, unsubscribe: ReadonlyArray<number> = []) => ({
  subscribe: asked.map((each) => ({ ...each, group: 1, payload: "null" })),
  unsubscribe,
  sync: []
})
const range = (length: number) => Array.from({ length }, (_, id) => id)
const askWho = (id: number) => [{ id, query: "Who" }]

test("[FN9] a lost seat ends the results of its user only, also in a nested query and on a new stream", function* () {
  const { address, notes, pageOf, set } = yield* start
  yield* Effect.all([set("ada", ""), set("bob", ""), set("room", "hello")])
  const pages = yield* Effect.forEach(["ada.admin", "ada", "bob"], pageOf)
  const synced = Effect.forEach(pages, (page) => page.synced)
  const seen = yield* Effect.forEach(pages, (page) =>
    Effect.all([follow(page, Room), follow(page, Home)])
  )
  yield* synced
  yield* (yield* MemoryTransport.MemoryNetwork).cut(address)
  yield* Effect.all([notes.delete("bob"), set("room", "secret"), synced])
  assert.deepEqual(seen.flat(), [
    ["hello", "secret"],
    ["ada the admin: hello", "ada the admin: secret"],
    ["hello", "secret"],
    ["ada the guest: hello", "ada the guest: secret"],
    ["hello", "NoSeat"],
    ["bob the guest: hello", "NoSeat"]
  ])
})

test("[FN11] the ids, the group and the user that a page sends touch no other page", function* () {
  const { pageOf, set } = yield* start
  yield* Effect.all([set("ada", ""), set("room", "hello")])
  const ada = yield* openStream(yield* pageOf("ada"))
  const eve = yield* openStream(yield* pageOf("eve"))
  const user = JSON.stringify({ id: "ada", role: "guest" })
  const asked = ["Who", "Room", "Home"].map((query, id) => ({ id, query, user }))
  yield* ada.send(asked)
  const denied = ["eve the guest", { _tag: "NoSeat" }, { _tag: "NoSeat" }]
  assert.deepEqual(yield* eve.send(asked), denied)
  yield* eve.send(askWho(9), range(9))
  yield* set("room", "secret")
  yield* eventually(() => ada.answers.get(1) === "secret")
  assert.notInclude(JSON.stringify([...eve.answers]), "secret")
})

test("the limit on the subscriptions of a page covers all its streams, and no other page", function* () {
  const { pageOf } = yield* start
  const page = yield* pageOf("eve")
  const [first, second] = yield* Effect.all([openStream(page), openStream(page)])
  yield* first.send(range(256).flatMap(askWho))
  assert.propertyVal((yield* second.send(askWho(0)))[0], "_tag", "NotAuthorized")
  const other = yield* openStream(yield* pageOf("eve"))
  assert.deepEqual(yield* other.send(askWho(0)), ["eve the guest"])
  yield* first.send(askWho(256), [0, 1])
  assert.deepEqual(yield* second.send(askWho(1)), ["eve the guest"])
})

test("[FN3][GW5] users who send one key get their own outcomes, over HTTP and WebSocket", function* () {
  const { pageOf, send } = yield* start
  const expected = [
    [Ticket, 1, 2],
    [Sign, "ada the guest 3", "bob the guest 4"],
    [Order, "ada the guest 5", "bob the guest 6"]
  ] as const
  for (const [service, ...outcomes] of expected)
    for (const [at, token] of ["ada", "bob"].entries()) {
      const idempotencyKey = service._tag
      const headers = { ...bearer(token), "idempotency-key": idempotencyKey }
      const { json } = yield* send(`POST /call/${service._tag}`, undefined, headers)
      const again = yield* (yield* pageOf(token)).call(service, undefined, { idempotencyKey })
      assert.deepEqual([json, again], [outcomes[at], outcomes[at]])
    }
})

test("[GW5] guests get no result under a key that they could share, and their retries run once", function* () {
  const { connect, refuses, send } = yield* start
  const page = (yield* connect()) as unknown as FullClient
  for (const idempotencyKey of ["1", "distri-slot/s/1000000000000"]) {
    const headers = { "idempotency-key": idempotencyKey }
    yield* refuses(400, "use a random one", "POST /call/Cart", undefined, headers)
    const refusal = yield* Effect.flip(page.call(Cart, undefined, { idempotencyKey }))
    assert.equal(refusal._tag, "InvalidPayload")
  }
  const random = { "idempotency-key": "6f1c0a52-93be-4d07-8a41" }
  for (const _ of [1, 2]) {
    assert.equal((yield* send("POST /call/Cart", undefined, random)).json, 1)
    assert.equal(
      (yield* send("POST /call/Hook", undefined, { "idempotency-key": "1" })).status,
      204
    )
  }
  assert.equal(yield* page.call(Cart, undefined), 3)
})
