/** Collections in which documents of an earlier schema remain. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Option, Schema, Stream } from "effect"
import { long, onPostgres } from "../../../harness/tags.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import { Collection, db } from "../../src/index.ts"
import { type Body, bodyOf, type Cloud, look, Look, test } from "./mutations.ts"

const shared = { _id: Schema.String, shop: Schema.String, tags: Schema.Array(Schema.String) }
const InEuros = Schema.Struct({ ...shared, euros: Schema.Int, label: Schema.String })
const Price = Schema.Struct({
  ...shared,
  cents: Schema.Int,
  currency: Schema.String,
  title: Schema.String,
  rank: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(2)))
})
const fromEuros = Collection.upgrade(InEuros, ({ euros, label, ...rest }) => ({
  ...rest,
  cents: 100 * euros,
  currency: "EUR",
  title: label
}))
const indexes = [
  { name: "cents", keys: ["cents"] },
  { name: "shop", keys: ["shop", "rank"] },
  { name: "words", keys: ["title.$words"] }
] as const
const pricesNamed = (name: string) =>
  Collection.make(name, { document: Price, indexes, upgrades: [fromEuros] })
const [Prices, Migrated] = [pricesNamed("prices"), pricesNamed("migrated")]
type Prices = typeof Prices

const old = (_id: string, euros: number, shop = "a") => ({ _id, shop, tags: [], euros, label: _id })
const current = (_id: string, cents: number, shop = "a") => {
  return { _id, shop, tags: [], cents, currency: "USD", title: _id, rank: 1 }
}

/** Stores the documents as they are, as an earlier release would. */
const store = Effect.fnUntraced(function* (
  { client }: Cloud,
  definition: Collection.Any,
  documents: ReadonlyArray<{}>
) {
  const { collection } = definition
  yield* client.collection(definition).create
  for (let at = 0; at < documents.length; at += 100) {
    const operations = documents
      .slice(at, at + 100)
      .map((document) => ({ _tag: "AddDocument", collection, document }) as const)
    yield* client.documents.execute({ _tag: "Batch", operations })
  }
})

const sum = (prices: Prices) => db(prices).aggregate({ fields: { cents: { $sum: "cents" } } })

onPostgres(test)(
  "[DB70] an aggregation counts the documents of an earlier schema",
  function* (cloud) {
    yield* store(cloud, Prices, [old("x", 2), current("y", 100)])
    assert.deepEqual(yield* look(cloud, bodyOf(sum(Prices))), [{ _id: null, cents: 300 }])
    assert.deepEqual(yield* cloud.run(bodyOf(sum(Prices))), [{ _id: null, cents: 300 }])
    const { found } = yield* cloud.client.documents.read({ collection: "prices" })
    assert.deepEqual(found[0]!.document, old("x", 2), "a read rewrites nothing")
  }
)

const words = ["red", "green", "lamp", "chair"]

const drawDocument = (random: Random, at: number) => {
  const text = `${random.pick(words)} ${random.pick(words)}`
  const both = { _id: `p${at}`, shop: random.pick(["a", "b"]), tags: [random.pick(words)] }
  if (random.chance(0.5)) return { ...both, euros: random.below(5), label: text }
  const rank = random.chance(0.5) ? { rank: random.below(4) } : {}
  const currency = random.pick(["EUR", "USD"])
  return { ...both, cents: 50 * random.below(9), currency, title: text, ...rank }
}

const drawFilter = (random: Random, depth = 0): object => {
  const inner = () => drawFilter(random, depth + 1)
  const leaves = [
    () => ({ shop: random.pick(["a", "b"]) }),
    () => ({ tags: random.pick(words) }),
    () => ({ cents: { [random.pick(["$gt", "$lte", "$ne"])]: 100 * random.below(5) } }),
    () => ({ currency: random.pick(["EUR", "USD", { $ne: "EUR" }, { $in: ["USD"] }]) }),
    () => ({ rank: random.pick<unknown>([1, 2, { $gte: 2 }, { $exists: false }]) }),
    () => ({ title: { $contains: random.pick(words) } })
  ]
  const branches = [
    () => ({ ...inner(), ...inner() }),
    () => ({ [random.pick(["$and", "$or", "$nor"])]: [inner(), inner()] })
  ]
  return random.pick(depth < 2 && random.chance(0.5) ? branches : leaves)()
}

const paths = ["cents", "currency", "rank", "shop", "title"]

/** Each kind of read, with drawn arguments, on `reads`: those of `db`, or of a client. */
const drawRead = (random: Random) => {
  const filter = drawFilter(random)
  const sort = [[random.pick(paths), random.pick([1, -1])]]
  const window = { limit: random.integer(1, 12), skip: random.below(3) }
  const search = { shop: "a", $search: { text: random.pick(words), fields: ["title"] } }
  const [path, groupBy] = [random.pick(paths), random.pick(paths)]
  const fields = { n: { $count: {} }, cents: { $sum: "cents" }, rank: { $max: "rank" } }
  return random.pick<(reads: any) => Effect.Effect<unknown, unknown, any>>([
    ({ find }) => find({ filter }),
    ({ find }) => find({ filter, sort, ...window }),
    ({ find }) => find({ filter: search, sort: [["$score", -1]], ...window }),
    ({ count }) => count(filter),
    ({ distinct }) => distinct(path, filter),
    ({ aggregate }) => aggregate({ filter, groupBy, fields }),
    Effect.fnUntraced(function* ({ page }) {
      const first = yield* page({ filter, sort, limit: 4, total: true })
      return [
        first.documents,
        first.total,
        (yield* page({ filter, sort, cursor: first.next })).documents
      ]
    })
  ])
}

const drawWrite = (random: Random, at: number) => {
  const [filter, sort] = [drawFilter(random), [[random.pick(paths), random.pick([1, -1])]]]
  const changes = { push: { tags: "seen" } }
  return random.pick<(writes: any) => Effect.Effect<unknown, any, any>>([
    ({ updateAll }) => updateAll({ $and: [filter], _id: { $lt: "p2" } }, changes),
    ({ findOneAndUpdate }) => findOneAndUpdate(filter, changes, { sort }),
    ({ deleteAll }) => deleteAll(filter, { sort, limit: 2 }),
    ({ update }) => update(`p${at}`, changes, { if: filter }),
    (writes) => writes.delete(`p${at}`, { if: filter })
  ])
}

const ofClient = ({ aggregate, count, distinct, read }: any) => {
  const page = ({ filter, sort, ...options }: any) =>
    Effect.map(read({ filter, sort }, options), ({ found, next, total }: any) => {
      return { documents: found.map(({ document }: any) => document), next, total }
    })
  return {
    count,
    distinct,
    page,
    find: (query: object) => Effect.map(page(query), ({ documents }) => documents),
    aggregate: (query: object) => Effect.map(aggregate(query), ({ groups }: any) => groups)
  }
}

const fillTwins = Effect.fnUntraced(function* (cloud: Cloud, random: Random) {
  const documents = Array.from({ length: 50 }, (_, at) => drawDocument(random, at))
  for (const each of [Prices, Migrated]) yield* store(cloud, each, documents)
  yield* Stream.runDrain(cloud.client.collection(Migrated).migrate)
})

const asText = (step: Effect.Effect<unknown, any, any>): Body =>
  bodyOf(
    Effect.match(step, { onSuccess: (it) => JSON.stringify(it), onFailure: ({ _tag }) => _tag })
  )

const seeds = Array.from({ length: Number(process.env["RUNS"] ?? 2) }, (_, at) => at + 1)

for (const seed of seeds) {
  onPostgres(long(test))(
    `[DB70] each read and write of db is as on a migrated collection, seed ${seed}`,
    function* (cloud) {
      const random = new Random(seed, "outdated")
      yield* fillTwins(cloud, random)
      for (let at = 0; at < 60; at += 1) {
        const isWrite = at % 4 === 3
        const use = isWrite ? drawWrite(random, at) : drawRead(random)
        const run = (prices: Prices) =>
          at % 2 === 0 ? look(cloud, asText(use(db(prices)))) : cloud.run(asText(use(db(prices))))
        const expected = yield* run(Migrated)
        assert.notEqual(expected, "ServiceFailed", cloud.takeLog())
        assert.equal(yield* run(Prices), expected, `step ${at}: ${use} ${cloud.takeLog()}`)
      }
      const all = (prices: Prices) => look(cloud, asText(db(prices).find()))
      assert.equal(yield* all(Prices), yield* all(Migrated))
    }
  )

  onPostgres(long(test))(
    `[DB71] each read of a client is as on a migrated collection, or names the cure, seed ${seed}`,
    function* (cloud) {
      const random = new Random(seed, "outdated")
      yield* fillTwins(cloud, random)
      const outcomes = new Set<string>()
      for (let at = 0; at < 60; at += 1) {
        const use = drawRead(random)
        const run = (prices: Prices) => use(ofClient(cloud.client.collection(prices)))
        const [expected, actual] = [yield* run(Migrated), yield* Effect.result(run(Prices))]
        outcomes.add(actual._tag)
        if (actual._tag === "Success") assert.deepEqual(actual.success, expected, String(use))
        else assert.include(String(actual.failure), `run "distri migrate"`)
      }
      assert.sameMembers([...outcomes], ["Success", "Failure"])
    }
  )
}

const flag = Schema.Boolean.pipe(Schema.withDecodingDefaultKey(Effect.succeed(false)))
const Named = Schema.Struct({ _id: Schema.String, name: Schema.String })
const renaming = Collection.upgrade(Named, ({ name }) => ({ title: name, rare: name === "rare" }))

/** Only the last document is misread. */
for (const [kind, count, options, usual, last, filter] of [
  [
    "another default",
    100,
    { document: Schema.Struct({ _id: Schema.String, a: flag, b: flag }) },
    { b: true },
    { a: true },
    { b: false }
  ],
  [
    "an earlier schema that no filter finds",
    1000,
    {
      document: Schema.Struct({ _id: Schema.String, title: Schema.String, rare: Schema.Boolean }),
      upgrades: [renaming, Effect.succeed]
    },
    { title: "", rare: false },
    { name: "rare" },
    { rare: true }
  ]
] as const)
  test(`[DB71] a client finds a document with ${kind} behind ${count} others`, function* (cloud) {
    const Things: Collection.Any = Collection.make("things", options as never)
    const others = Array.from({ length: count }, (_, at) => ({ _id: `a${at}`, ...usual }))
    yield* store(cloud, Things, [...others, { _id: "z", ...last }])
    const things = cloud.client.collection(Things)
    const counting = things.count(filter as never)
    assert.include((yield* Effect.flip(counting)).message, `run "distri migrate"`)
    yield* Stream.runDrain(things.migrate)
    assert.equal(yield* counting, 1)
    yield* store(cloud, Things, [{ _id: "zz", ...last }])
    const inTransaction = cloud.client.transaction((tx) => tx.collection(Things).count(filter))
    for (const again of [counting, inTransaction] as Array<Effect.Effect<number, Error>>)
      assert.include((yield* Effect.flip(again)).message, `run "distri migrate"`)
    yield* Stream.runDrain(things.migrate)
    assert.equal(yield* counting, 2)
  })

onPostgres(test)(
  "[DB71] a client's write by filter, watch and transaction are refused too",
  function* (cloud) {
    yield* store(cloud, Prices, [old("x", 2)])
    const [prices, filter] = [cloud.client.collection(Prices), { currency: "EUR" }]
    const uses: Array<Effect.Effect<unknown, Error>> = [
      prices.deleteAll(filter),
      Stream.runHead(prices.watch({ filter })),
      Stream.runHead(prices.live({ filter })),
      cloud.client.transaction((tx) => tx.collection(Prices).count(filter)),
      cloud.client.transaction((tx) => tx.collection(Prices).find({ filter }))
    ]
    for (const use of uses) assert.include((yield* Effect.flip(use)).message, `their "currency"`)
    assert.equal(yield* prices.count({ currency: "USD" }), 0, "no form of x matches")
    yield* Stream.runDrain(prices.migrate)
    assert.equal(yield* prices.count(filter), 1)
  }
)

onPostgres(test)(
  "[DB70] a live query follows what an earlier release writes after the migration",
  function* (cloud) {
    yield* store(cloud, Prices, [current("y", 500)])
    const expensive = cloud.payloadOf(bodyOf(db(Prices).count({ cents: { $gt: 100 } })))
    const reaching = (count: number) =>
      Stream.runHead(
        Stream.filter(cloud.client.live!(Look, expensive), ({ value }) => value === count)
      )
    const seen = yield* Effect.forkChild(reaching(3))
    yield* reaching(1)
    yield* store(cloud, Prices, [old("x", 2)])
    yield* reaching(2)
    yield* store(cloud, Prices, [old("z", 3)])
    yield* Fiber.join(seen)
  }
)

const WithLogin = Schema.Struct({ _id: Schema.String, email: Schema.String, login: Schema.String })
class People extends Collection.make("people", {
  document: WithLogin,
  indexes: [{ name: "login", keys: ["login"], unique: true }],
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id: Schema.String, email: Schema.String }), (it) => ({
      ...it,
      login: it.email.toLowerCase()
    }))
  ]
}) {}

onPostgres(test)("[DB70] a unique key is taken by a document that will have it", function* (cloud) {
  yield* store(cloud, People, [{ _id: "ada", email: "Ada@x" }])
  const add = (login: string) => cloud.run(bodyOf(db(People).add({ _id: login, email: "", login })))
  assert.equal(yield* add("ada@x"), "DuplicateKey")
  assert.equal(yield* add("bob@x"), "bob@x")
  const rename = (id: string) =>
    cloud.run(bodyOf(db(People).update(id, { set: { login: "ada@x" } })))
  assert.equal(yield* rename("bob@x"), "DuplicateKey")
  assert.isNull(yield* rename("ada"))
  const last = yield* Stream.runLast(cloud.client.collection(People).migrate)
  assert.equal(Option.getOrThrow<any>(last).undecodable, 0)
})

long(test)(
  "[DB70] beyond 10,000 documents a query is right, and a mutation names the cure",
  function* (cloud) {
    const all = Array.from({ length: 10_050 }, (_, at) => old(`p${at}`, 1, at < 10 ? "b" : "a"))
    yield* store(cloud, Prices, all)
    const count = (filter: Collection.Filter<Prices>) => bodyOf(db(Prices).count(filter))
    assert.equal(yield* look(cloud, count({ cents: 100 })), 10_050)
    assert.include(cloud.takeLog(), `Look examines 10050 documents of "prices"`)
    assert.equal(yield* cloud.run(count({ cents: 100 })), "ServiceFailed")
    assert.include(cloud.takeLog(), `narrow it by another field, run "distri migrate"`)
    assert.equal(yield* cloud.run(count({ cents: 100, shop: "b" })), 10)
    assert.equal(yield* cloud.run(count({ currency: "USD" })), 0, "no form of them matches")
    yield* Stream.runDrain(cloud.client.collection(Prices).migrate)
    assert.equal(yield* cloud.run(count({ cents: 100 })), 10_050)
  }
)
