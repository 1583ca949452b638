/** Who may use what: rules, `asSystem`, `Me.as`, a lookup, and the guard of a presence. */
import {
  asSystem,
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  joinRoom,
  Mutation,
  type Others,
  Presence,
  Query,
  User
} from "distri"
import { TestCloud } from "distri/simulation"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { fails, has, reaches, run } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, name: Schema.String })) {}

class Sessions extends Collection.make("sessions", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

class Seats extends Collection.make("seats", {
  document: Schema.Struct({ _id: Schema.String, org: Schema.String, isAgent: Schema.Boolean })
}) {}

class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String, org: Schema.String })
}) {}

class Notices extends Collection.make("notices", {
  document: Schema.Struct({ _id: Schema.String, isPublic: Schema.Boolean })
}) {}

const Ids = Schema.Array(Schema.String)
class ListTickets extends Query.make("ListTickets", { user: Me, success: Ids }) {}
class ListNotices extends Query.make("ListNotices", { user: Me.optional, success: Ids }) {}
class CountAll extends Query.make("CountAll", { success: Schema.Int }) {}
class Open extends Mutation.make("Open", { user: Me, payload: Schema.Array(Tickets.document) }) {}
class Move extends Mutation.make("Move", { user: Me, payload: Tickets.document }) {}
class Announce extends Mutation.make("Announce", { user: Me, payload: Notices.document }) {}

class Viewers extends Presence.make("Viewers", {
  user: Me,
  show: ["name"],
  room: Schema.String,
  state: Schema.Struct({ typing: Schema.Boolean })
}) {}

const Api = RpcGroup.make(ListTickets, ListNotices, CountAll, Open, Move, Announce, Viewers)

const ticketRules = Tickets.rules(Me, {
  *read({ id }) {
    return { org: { $in: yield* db(Seats).distinct("org", { _id: id }) } }
  },
  *write({ id }) {
    return { org: { $in: yield* db(Seats).distinct("org", { _id: id, isAgent: true }) } }
  }
})

const noticeRules = Notices.rules(Me.optional, {
  *read(user) {
    return Option.isSome(user) ? {} : { isPublic: true }
  }
})

const handlers = Layer.mergeAll(
  Me.toLayer(({ id }) => db(Sessions).getOrFail(id)),
  ListTickets.toLayer(() => db(Tickets).distinct("_id", {})),
  ListNotices.toLayer(() => db(Notices).distinct("_id", {})),
  CountAll.toLayer(() => asSystem(db(Tickets).count({}))),
  Open.toLayer(function* (tickets) {
    for (const ticket of tickets) yield* db(Tickets).add(ticket)
  }),
  Move.toLayer(function* ({ _id, org }) {
    yield* db(Tickets).update(_id, { set: { org } })
  }),
  Announce.toLayer(function* (notice) {
    yield* db(Notices).add(notice)
  }),
  Viewers.toLayer((ticket) => db(Tickets).get(ticket))
)

const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { ...options, collections: [Sessions, Seats, Tickets, Notices] }).pipe(
    Layer.provide([ticketRules, noticeRules, handlers])
  )

const asAda = Me.as({ id: "ada", name: "Ada" })
const asBob = Me.as({ id: "bob", name: "Bob" })
const asEve = Me.as({ id: "eve", name: "Eve" })

const arrange = Effect.gen(function* () {
  const sessions = yield* TestCloud.collection(Sessions)
  const seats = yield* TestCloud.collection(Seats)
  const notices = yield* TestCloud.collection(Notices)
  yield* sessions.addAll([{ _id: "ada" }, { _id: "bob" }, { _id: "eve" }])
  yield* seats.add({ _id: "ada", org: "north", isAgent: true })
  yield* seats.add({ _id: "bob", org: "north", isAgent: false })
  yield* seats.add({ _id: "eve", org: "south", isAgent: true })
  yield* notices.add({ _id: "hours", isPublic: true })
  yield* notices.add({ _id: "wages", isPublic: false })
})

const tenantsAreApart = Effect.gen(function* () {
  const { call } = yield* Client
  yield* asAda(call(Open, [{ _id: "lamp", org: "north" }]))
  yield* asEve(call(Open, [{ _id: "desk", org: "south" }]))
  has(yield* asBob(call(ListTickets, undefined)), ["lamp"])
  has(yield* asEve(call(ListTickets, undefined)), ["desk"])

  const own = { _id: "door", org: "south" }
  const foreign = { _id: "roof", org: "north" }
  yield* fails("NotAuthorized", asEve(call(Open, [own, foreign])))
  yield* fails("NotAuthorized", asBob(call(Open, [foreign])))
  yield* fails("NotAuthorized", asAda(call(Move, { _id: "lamp", org: "south" })))
  assert.equal(yield* call(CountAll, undefined), 2)
})

const visitorsHaveRulesToo = Effect.gen(function* () {
  const { call } = yield* Client
  has(yield* call(ListNotices, undefined), ["hours"])
  has(yield* asAda(call(ListNotices, undefined)), ["hours", "wages"])
  // Without a rule for `write`, nobody writes.
  yield* fails("NotAuthorized", asAda(call(Announce, { _id: "party", isPublic: true })))
})

/** Joins the room of the ticket "lamp". */
const view = Effect.gen(function* () {
  let latest: Others<typeof Viewers> | undefined
  const onChange = (others: Others<typeof Viewers>) => void (latest = others)
  const setState = yield* joinRoom(yield* Client, Viewers, "lamp", { typing: false }, onChange)
  return { setState, others: Effect.sync(() => latest) }
})

const aLostSeatActsAtOnce = Effect.gen(function* () {
  const client = yield* Client
  const seats = yield* TestCloud.collection(Seats)
  const ada = yield* asAda(view)
  const bob = yield* asBob(view)
  const eve = yield* asEve(view)
  bob.setState({ typing: true })
  const typingBob = { key: String, user: { name: "Bob", id: undefined }, state: { typing: true } }
  yield* reaches(ada.others, { success: [typingBob] })
  yield* reaches(eve.others, { failure: { _tag: "NotAuthorized" } })

  const shown: Array<unknown> = []
  yield* client.live(ListTickets, undefined).pipe(
    Stream.runForEach(({ value }) => Effect.sync(() => shown.push(value))),
    asBob,
    Effect.forkScoped
  )
  yield* reaches(Effect.succeed(shown), [["lamp"]])
  yield* seats.delete("bob")
  yield* reaches(Effect.succeed(shown), [["lamp"], []])
  yield* reaches(ada.others, { success: [] })
})

const aLookupEndsASession = Effect.gen(function* () {
  const client = yield* Client
  const sessions = yield* TestCloud.collection(Sessions)
  const follow = Stream.runForEach(client.live(ListTickets, undefined), () =>
    Effect.orDie(sessions.delete("eve"))
  )
  yield* fails("NotAuthorized", asEve(follow))
  yield* fails("NotAuthorized", asEve(client.call(ListTickets, undefined)))
  has(yield* asAda(client.call(ListTickets, undefined)), ["lamp"])
})

const program = Effect.gen(function* () {
  yield* arrange
  yield* tenantsAreApart
  yield* visitorsHaveRulesToo
  yield* Effect.scoped(aLostSeatActsAtOnce)
  yield* aLookupEndsASession
})

await run(Effect.provide(program, TestCloud.layer(app)))
console.log("ok rules, a lookup, presence")
