/** A program changes in place whatever it gets and gives. */
import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as Stream from "effect/Stream"
import { date, isDate } from "@distri/store/value/Compare"
import { CloudNode, Collection, Database, db, Mutation, Query, User } from "../../src/index.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { type Body, Look, many, test } from "./mutations.ts"

const Thing = Schema.Struct({
  _id: Schema.String,
  day: Schema.Date,
  bytes: Schema.Uint8Array,
  list: Schema.Array(Schema.Int),
  any: Schema.optionalKey(Schema.Any)
})
class Things extends Collection.make("things", {
  document: Thing,
  indexes: [{ name: "day", keys: ["day"] }],
  open: true
}) {}
const things = db(Things)

const thing = (_id = "a") => ({
  _id,
  day: date(1000),
  bytes: Uint8Array.of(1),
  list: [1],
  any: { deep: [{ day: date(1000) }] }
})

const scramble = <A>(value: A): A => {
  if (isDate(value)) value.setTime(value.getTime() + 1)
  else if (value instanceof Uint8Array) value.fill(9)
  else if (typeof value === "object" && value !== null) {
    for (const [name, field] of Object.entries(value))
      if (typeof scramble(field) === "number") Reflect.set(value, name, field + 1)
    if (Array.isArray(value)) value.push(7)
  }
  return value
}

const after = <A>(value: A, use: (value: A) => Effect.Effect<unknown, unknown, unknown>) =>
  Effect.map(use(value), () => scramble(value))

function* scrambling<A>(value: A) {
  yield value
  scramble(value)
}

const groups = { groupBy: "day", fields: { last: { $max: "any" } } } as never

const fields = () => ({ day: date(1000), list: [1] })

test("[FN20] a handler changes a document of a plain schema that it has added, with or without an id", function* (cloud) {
  const { _id, day, list } = Thing.fields
  const Plain = Collection.make("plain", { document: Schema.Struct({ _id, day, list }) })
  yield* cloud.run(function* () {
    for (const given of [fields(), { ...fields(), _id: "z" }]) {
      const id = yield* db(Plain).add(given)
      scramble(given)
      assert.deepStrictEqual(yield* db(Plain).getOrFail(id), { ...fields(), _id: id })
    }
  })
  yield* cloud.run(function* () {
    assert.strictEqual(yield* db(Plain).count(fields()), 2)
  })
})

onPostgres(test)("[FN20] a handler changes what db has returned", function* (cloud) {
  const stored = cloud.client.collection(Things)
  yield* Effect.andThen(stored.create, stored.add(thing()))
  const body: Body = function* () {
    scramble([yield* things.get("a"), yield* things.getOrFail("a"), yield* things.find()])
    scramble([yield* things.page(), yield* things.distinct("day"), yield* things.aggregate(groups)])
    assert.deepStrictEqual(yield* things.getOrFail("a"), thing())
  }
  assert.isNull(yield* cloud.run(body))
  assert.isNull(yield* cloud.client.call(Look, cloud.payloadOf(body)))
  const live = yield* Stream.runHead(cloud.client.live!(Look, cloud.payloadOf(body)))
  assert.isNull(Option.getOrThrow(live).value)
})

onPostgres(test)("[FN20] a mutation changes what it has given to db", function* (cloud) {
  const stored = cloud.client.collection(Things)
  yield* stored.create
  const outcome = yield* cloud.run(function* () {
    yield* after(thing("a"), things.add)
    yield* things.addAll(scrambling(thing("b")))
    yield* after(thing("c"), (it) => things.replace(it, { upsert: true }))
    yield* after(thing(), ({ _id, ...set }) => things.update("d", { set }, { upsert: true }))
    yield* after({ day: date(1000) }, (filter) => things.updateAll(filter, { set: filter }))
    // The commit validates these reads, and would find another result for another filter.
    yield* after({ filter: { day: date(1000) } }, things.find)
    yield* after({ day: date(1000) }, things.count)
  })
  assert.isNull(outcome)
  const { found } = yield* stored.read({})
  assert.deepStrictEqual(
    found.map(({ document }) => document),
    ["a", "b", "c", "d"].map((id) => thing(id))
  )
})

test("[FN20] the reply is what the mutation returned, whatever becomes of that object", function* (cloud) {
  const shared: Array<number> = []
  const body: Body = function* () {
    shared.push(yield* Effect.succeed(shared.length))
    return shared
  }
  yield* cloud.run(body)
  assert.deepStrictEqual(yield* many(2, cloud.run(body)), [
    [0, 1],
    [0, 1, 2]
  ])
})

class Member extends Schema.Class<Member>("Member")({ id: Schema.String, since: Schema.Date }) {}
class Me extends User.make("Me", Member) {}
const Plain = Schema.Struct({ day: Schema.Date, list: Schema.Array(Schema.Int) })
const Wrapped = Schema.Option(Plain)
const plain = () => ({ day: date(1000), list: [1] })
const member = () => new Member({ id: "ada", since: date(1000) })

for (const [name, schema, wrap] of [
  ["plain", Plain, (value: unknown) => value],
  ["class", Wrapped, Option.some]
] as const)
  simulated(
    `[FN20] each run gets the user and a ${name} payload as they were sent`,
    () =>
      Effect.gen(function* () {
        const definition = { payload: schema, success: Plain, user: Me }
        const [Change, Show] = [Mutation.make("Change", definition), Query.make("Show", definition)]
        let runs = 0
        const look = function* (payload: unknown) {
          runs++
          assert.deepStrictEqual([payload, yield* Me], [wrap(plain()), member()])
          scramble([payload, yield* Me])
          return true
        }
        const handlers = Layer.merge(
          Change.toLayer(function* (payload) {
            yield* look(payload)
            yield* things.add(thing())
            return plain()
          }),
          Show.toLayer(look, (payload) =>
            Effect.sync(
              () => (Option.isOption(payload) ? Option.getOrThrow(payload) : payload) as never
            )
          )
        )
        const node = CloudNode.layer(RpcGroup.make(Change, Show), { listen: address(7401) })
        yield* Layer.build(Layer.provide(node, handlers))
        const client = yield* startClient([7401], 1)
        const payload = wrap(plain()) as never
        yield* Effect.gen(function* () {
          // The first write to a collection runs twice.
          assert.deepStrictEqual([yield* client.call(Change, payload), runs], [plain(), 2])
          assert.deepStrictEqual(yield* client.call(Show, payload), plain())
          const subscribe = client.subscribe!(Show, payload, () => {})
          const [first, second] = [yield* subscribe, yield* subscribe]
          yield* client.synced!
          scramble(Result.getOrThrow(first.current()!).value)
          assert.deepStrictEqual(Result.getOrThrow(second.current()!).value, plain())
        }).pipe(Effect.provideService(Me, member()))
      }).pipe(Effect.scoped, Effect.provide(Base)) as Effect.Effect<void>
  )

const Escaped = Schema.String.pipe(
  Schema.decode(
    SchemaTransformation.transform({ decode: (text) => `<${text}>`, encode: (text) => text })
  )
)
class Note extends Schema.Class<Note>("Note")({ text: Escaped }) {}

simulated(
  "[FN20] a payload is decoded once, also for a second run and a live query",
  () =>
    Effect.gen(function* () {
      const definition = { payload: Note, success: Schema.String }
      const [Keep, Show] = [Mutation.make("Keep", definition), Query.make("Show", definition)]
      const handlers = Layer.merge(
        Keep.toLayer(({ text }) => Effect.as(things.add(thing()), text)),
        Show.toLayer(({ text }) => Effect.succeed(text))
      )
      const node = CloudNode.layer(RpcGroup.make(Keep, Show), { listen: address(7401) })
      yield* Layer.build(Layer.provide(node, handlers))
      const [client, note] = [yield* startClient([7401], 1), new Note({ text: "a" })]
      const live = Option.getOrThrow(yield* Stream.runHead(client.live!(Show, note)))
      assert.deepStrictEqual([yield* client.call(Keep, note), live.value], ["<a>", "<a>"])
    }).pipe(Effect.scoped, Effect.provide(Base)) as Effect.Effect<void>
)

for (const through of ["Database", "a client"])
  onPostgres(simulated)(
    `[DB49] a program changes what ${through} gets and gives`,
    () =>
      Effect.gen(function* () {
        const options = { listen: address(7401), collections: [Things] }
        const node = yield* Layer.build(CloudNode.layer(RpcGroup.make(), options))
        const database = Context.get(node, Database)
        const client = yield* startClient([7401], 1)
        const { documents, transaction } = (
          through === "Database" ? database : client
        ) as typeof database
        const stored = Collection.over(documents, Things)

        // This write waits for its session.
        const first = thing()
        const adding = yield* Effect.forkChild(stored.add(first), { startImmediately: true })
        scramble(first)
        yield* Fiber.join(adding)
        yield* transaction(function* (tx) {
          const second = thing("b")
          yield* tx.collection(Things).add(second)
          scramble([second, yield* tx.collection(Things).get("a")])
          scramble(yield* tx.find({ collection: "things", filter: {} }))
        })

        const filter = { day: date(1000) }
        const results = yield* Stream.toQueue(stored.live({ filter }), { capacity: 10 })
        const events = yield* Stream.toQueue(stored.watch({ filter, from: "start" }), {
          capacity: 10
        })
        const before = yield* Queue.take(results)
        scramble([before.found[0]!.document, yield* Queue.takeN(events, 3), filter])
        yield* stored.addAll(scrambling(thing("c")))
        const { found } = yield* Queue.take(results)
        assert.deepStrictEqual(found[0]!.document, thing())
        assert.strictEqual(found[1], before.found[1], "an untouched document stays the same object")
        assert.deepInclude(scramble(yield* Queue.take(events)), { kind: "entered", id: "c" })

        scramble([yield* stored.get("a"), yield* stored.read({}), yield* stored.distinct("day")])
        scramble([yield* stored.aggregate(groups), yield* database.getAll("things", ["a"])])
        scramble(yield* stored.update("a", { set: { list: [1] } }, { returning: "after" }))
        scramble(yield* documents.describe!("things"))
        const all = yield* client.collection(Things).read({})
        assert.deepStrictEqual(
          all.found.map(({ document }) => document),
          ["a", "b", "c"].map((id) => thing(id))
        )
        assert.deepStrictEqual((yield* client.documents.describe!("things"))!.indexes[0]!.keys, [
          "day"
        ])
      }).pipe(Effect.scoped, Effect.provide(Base)) as Effect.Effect<void>
  )

const Free = Schema.MutableJson.pipe(Schema.withDecodingDefaultKey(Effect.succeed({ list: [1] })))
const constant = { list: [1] }
const Old = Schema.Struct({ _id: Schema.String, free: Free })
const Current = Schema.Struct({ _id: Schema.String, settings: Schema.MutableJson })

for (const [source, options] of Object.entries({
  "a default": { document: Schema.Struct({ _id: Schema.String, settings: Free }) },
  "an upgrade": {
    document: Current,
    upgrades: [Collection.upgrade(Old, () => ({ settings: constant }))]
  },
  "a default that an upgrade changes": {
    document: Current,
    upgrades: [
      Collection.upgrade(Old, ({ free }: any) => ({ settings: { list: free.list.splice(0) } }))
    ]
  },
  "a plain function as an upgrade": {
    document: Current,
    upgrades: [
      (stored: any) => {
        scramble(stored.day)
        return Effect.succeed({ _id: stored._id, settings: constant })
      }
    ]
  }
}))
  test(`[FN65] a handler changes a value from ${source}`, function* (cloud) {
    const Teams: any = Collection.make("teams", options as never)
    const { documents } = cloud.client
    yield* cloud.client.collection(Teams).create
    for (const _id of ["red", "blue"]) {
      const document = { _id, day: date(1000) }
      yield* documents.execute({ _tag: "AddDocument", collection: "teams", document })
    }
    const body: Body = function* () {
      for (const id of ["red", "blue", "red"]) {
        const team: any = yield* db(Teams).getOrFail(id)
        assert.deepStrictEqual(team.settings, { list: [1] })
        scramble(team)
      }
      assert.lengthOf(yield* db(Teams).find({ filter: { "settings.list": 1 } } as never), 2)
    }
    assert.isNull(yield* cloud.run(body))
    assert.isNull(yield* cloud.client.call(Look, cloud.payloadOf(body)))
    const { found } = yield* documents.read({ collection: "teams" })
    assert.deepStrictEqual(
      found.map(({ document }) => document["day"]),
      [date(1000), date(1000)]
    )
  })
