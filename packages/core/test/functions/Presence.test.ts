import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Result, Schema, Scope, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { address, NodeServices, startClient, startNode } from "../../../harness/cloud.ts"
import { long } from "../../../harness/tags.ts"
import { db, type FullClient, joinRoom, type Others, Presence, User } from "../../src/index.ts"
import { inOrgs, refusalOf, Seats, Sessions, test, Tickets } from "./tenants.ts"

const { Int, String: Text, Struct } = Schema
class Me extends User.make("Viewer", Struct({ id: Text, sessionId: Text })) {}
const options = { user: Me, show: ["id"], room: Text, state: Text } as const
class Viewers extends Presence.make("Viewers", options) {}

const moment = Effect.sleep(400)

long(test)(
  "[RM1] each tab sees the others of its room through any node, and the log gets nothing",
  function* () {
    const { join, version } = yield* start([Viewers, Viewers, Viewers])
    const before = yield* version
    const [ada, again, bob] = [yield* join("ada", 0), yield* join("ada", 1), yield* join("bob", 2)]
    const apart = yield* join("bob", 0, { room: "1" })
    again.set("typ")
    again.set((last: string) => `${last}ing`)
    yield* moment
    const seen = [ada, bob, apart].map(({ sees }) => sees())
    assert.deepEqual(seen, ["ada:typing bob:", "ada: ada:typing", ""])
    yield* Effect.andThen(again.leave, moment)
    const count = bob.results.length
    yield* Effect.sleep("25 seconds")
    assert.deepEqual([bob.sees(), bob.results.length, yield* version], ["ada:", count, before])
  }
)

test("[RM2] a stranger never appears, and a removal or a logout ends an entry at once", function* (takeLog) {
  const { client, join } = yield* start()
  const [ada, bob, eve] = [yield* join("ada"), yield* join("bob"), yield* join("eve")]
  const move = (org: string) => client.collection(Seats).update("bob", { set: { orgs: [org] } })
  yield* moment
  for (const [change, expected] of [
    [move("b"), ["", "NotAuthorized"]],
    [Effect.andThen(move("a"), Effect.sleep(5000)), ["bob:", "ada:"]],
    [client.collection(Sessions).delete("secret of bob"), ["", "NotAuthorized"]]
  ] as const) {
    yield* change
    yield* Effect.sleep(100)
    assert.deepEqual([ada.sees(), bob.sees()], [...expected])
  }
  assert.isTrue(eve.results.every(Result.isFailure))
  assert.notMatch(JSON.stringify(ada.results) + takeLog(), /"eve"|failed/)
})

test("[RM3] only shown fields are sent, and only its own user replaces an entry", function* () {
  const { open } = yield* start([Presence.make("Viewers", { ...options, show: [] })])
  const first = yield* Effect.forkChild(Stream.runCollect(open("ada", 0)))
  yield* Effect.andThen(Effect.forkChild(Stream.runDrain(open("bob", 1))), moment)
  assert.isUndefined(first.pollUnsafe())
  yield* Effect.forkChild(Stream.runDrain(open("ada", 1)))
  const sent = (yield* Fiber.join(first)).flatMap(({ changed }) => changed.map(({ json }) => json))
  assert.deepEqual(sent, ['{"user":{},"state":""}'])
})

test("[RM4] frequent states are merged, and who reads nothing delays nobody and is put out", function* () {
  const { join, open } = yield* start()
  const [ada, bob] = [yield* join("ada"), yield* join("bob")]
  yield* Effect.forkChild(Stream.runForEach(open("ada", 0), () => Effect.never))
  for (let n = 1; n <= 120; n++)
    yield* Effect.andThen(
      Effect.sync(() => bob.set(`${n}`)),
      Effect.sleep(16)
    )
  yield* Effect.sleep(100)
  assert.equal(ada.sees(), "ada: bob:120")
  assert.closeTo(ada.results.length, 36, 6)
  yield* Effect.sleep("14 seconds")
  assert.equal(ada.sees(), "bob:120")
})

test("[RM4] a state beyond the limit, or of another type, keeps only its sender out", function* () {
  const { join } = yield* start()
  const [ada, bob] = [yield* join("ada"), yield* join("bob")]
  for (const state of ["x".repeat(2000), 7]) {
    bob.set(state as string)
    yield* moment
    assert.deepEqual([ada.sees(), bob.sees()], ["", "InvalidPayload"])
    bob.set("short")
    yield* Effect.sleep("2 seconds")
    assert.equal(ada.sees(), "bob:short")
  }
})

long(test)(
  "[RM4] of 103 who join at once through two nodes, 100 stay, and the rest follow as others leave",
  function* () {
    const { join } = yield* start([Viewers, Viewers])
    const all = yield* Effect.all(Array.from({ length: 103 }, (_, at) => join("ada", at % 2)))
    const inside = () => all.filter(({ sees }) => sees() !== "RoomFull")
    yield* Effect.sleep("1 second")
    assert.deepEqual(
      inside().map(({ sees }) => sees().split(" ").length),
      Array(100).fill(99)
    )
    for (const { leave } of inside().slice(0, 3)) yield* leave
    yield* Effect.sleep("3 seconds")
    assert.lengthOf(inside(), 103)
  }
)

long(test)(
  "[RM6] in a deploy, each sees the entries that fit its schema, whichever node holds the room",
  function* () {
    const Next = Presence.make("Viewers", { ...options, state: Schema.Union([Text, Int]) })
    const { join } = yield* start([Viewers, Next, undefined])
    for (const room of rooms) {
      const next = { room, presence: Next as never }
      const [old, ada, bob] = [
        yield* join("ada", 0, { room }),
        yield* join("ada", 1, next),
        yield* join("bob", 1, next)
      ]
      yield* moment
      bob.set(7 as never)
      yield* moment
      assert.deepEqual([old.sees(), ada.sees()], ["ada:", "ada: bob:7"])
    }
  }
)

long(test)("[RM5] nobody notices that rooms move to an added node", function* () {
  const { add, join } = yield* start([Viewers, Viewers])
  const joinAll = (id: string, at: number) =>
    Effect.forEach(rooms, (room) => join(id, at, { room }))
  const pages = [...(yield* joinAll("ada", 0)), ...(yield* joinAll("ada", 1))]
  const count = Effect.sync(() => pages.flatMap(({ results }) => results).length)
  const before = yield* Effect.andThen(moment, count)
  yield* add(Viewers, 2)
  assert.equal(yield* Effect.delay(count, "3 seconds"), before)
  yield* Effect.andThen(joinAll("bob", 2), moment)
  for (const { sees } of pages) assert.equal(sees(), "ada: bob:")
})

test("[RM2] a node does not start without the guard", function* () {
  const node = Effect.provideService(startNode(7401), NodeServices, RpcGroup.make(Viewers) as never)
  assert.include(yield* refusalOf(node), "Viewers.toLayer((room)")
})

it.each([
  [{ user: Me.optional }, /needs a user/],
  [{ show: undefined }, /show lists/],
  [{ show: ["sessionId"] }, /out of \["id"\]/],
  [{ state: { typing: Text } }, /must be schemas/],
  [{ guard: 1 }, /pass it to toLayer/],
  [{}, /takes a guard/]
])("[RM2] [RM3] a mistake in the definition is refused: %#", (change, message) =>
  assert.throws(
    () => Presence.make("V", { ...options, ...(change as {}) }).toLayer(undefined as never),
    message
  )
)

const rooms = Array.from("01234567")
const as = (id: string) => ({ id, sessionId: `secret of ${id}` })
const policy = Layer.merge(
  Me.toLayer(({ sessionId }) => db(Sessions).get(sessionId)),
  Tickets.rules(Me, { read: inOrgs })
)

/** One node for each of `presences`. Ada and Bob may read the tickets, and Eve may not. */
const start = Effect.fnUntraced(function* (presences: Array<Presence.Any | undefined> = [Viewers]) {
  const ports = presences.map((_, at) => 7401 + at)
  const add = Effect.fnUntraced(function* (presence: Presence.Any | undefined, at: number) {
    const guard = ((presence ?? Viewers) as typeof Viewers).toLayer((id) => db(Tickets).get(id))
    const group = RpcGroup.make(...(presence ? [presence] : []))
    yield* Effect.provideContext(
      startNode(7401 + at, ports, {
        collections: [Sessions, Seats, Tickets],
        database: () => true
      }),
      Context.add(yield* Layer.build(Layer.merge(policy, guard)), NodeServices, group as never)
    )
  })
  yield* Effect.forEach(presences, add, { concurrency: "unbounded" })
  const client = yield* startClient(ports, ports.length)
  yield* client.collection(Tickets).addAll(rooms.map((_id) => ({ _id, code: _id, org: "a", n: 0 })))
  for (const [_id, org] of Object.entries({ ada: "a", bob: "a", eve: "b" })) {
    yield* client.collection(Sessions).add({ _id: as(_id).sessionId })
    yield* client.collection(Seats).add({ _id, orgs: [org] })
  }
  const join = Effect.fnUntraced(function* (
    id: string,
    at = 0,
    { presence = Viewers, room = "0" } = {}
  ) {
    const results: Array<Others<typeof Viewers>> = []
    const scope = yield* Scope.fork(yield* Effect.scope)
    const stream: FullClient["stream"] = (service, payload, given) =>
      client.stream(service, payload, { ...given, node: address(7401 + at) })
    const joining = joinRoom({ stream }, presence, room, "", (others) => results.push(others))
    const set = yield* joining.pipe(Me.as(as(id)), Scope.provide(scope))
    const sees = () =>
      Result.match(results.at(-1)!, {
        onFailure: ({ _tag }) => _tag,
        onSuccess: (all) =>
          all
            .map(({ state, user }) => `${user.id}:${state}`)
            .toSorted()
            .join(" ")
      })
    return { results, sees, set, leave: Scope.close(scope, Exit.void) }
  })
  /** The bare stream, which answers no ping. */
  const open = (id: string, attempt: number) => {
    const states = Stream.concat(Stream.make(""), Stream.never)
    const frames = client.stream(Viewers, { room: "0", tab: 0, attempt, states })
    return Stream.provideService(frames, Me, as(id))
  }
  const version = Effect.map(client.collection(Seats).read(), (page) => page.version)
  return { add, client, join, open, version }
})
