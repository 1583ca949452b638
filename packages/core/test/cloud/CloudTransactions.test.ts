import { assert, describe } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { Reserve } from "@distri/database/protocol/WriteServices"
import { Isolation } from "@distri/rpc/calls/isolation"
import type { Transaction } from "@distri/database/collection/Transaction"
import type { Client } from "../../src/Client.ts"
import { CloudNode } from "../../src/CloudNode.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { simulated } from "../../../harness/simulated.ts"
import {
  address,
  Base,
  NodeOverrides,
  Services,
  startClient,
  startNode
} from "../../../harness/cloud.ts"
import { long, onEngines } from "../../../harness/tags.ts"

class Products extends Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, stock: Schema.Natural })
}) {}

const ports = [7501, 7502, 7503]
const together = { concurrency: "unbounded" } as const
const takeOne = { inc: { stock: -1 } }
const inStock = { stock: { $gte: 1 } }

const startShop = Effect.fnUntraced(function* (options: ReadonlyArray<Partial<CloudNodeOptions>>) {
  yield* Effect.forEach(ports, (port, at) => startNode(port, ports, options[at]), together)
  const client = yield* startClient(ports)
  const products = client.collection(Products)
  yield* products.create
  yield* products.add({ _id: "lamp", stock: 10 })
  const stock = Effect.map(products.get("lamp"), (found) => Option.getOrThrow(found).document.stock)
  return { client, products, stock }
})
type Shop = Effect.Success<ReturnType<typeof startShop>>

const inShop = (
  name: string,
  test: (
    shop: Shop
  ) => Effect.fn.Return<void, unknown, Effect.Services<ReturnType<typeof startShop>>>,
  options: Array<Partial<CloudNodeOptions>> = []
) =>
  simulated(name, () =>
    Effect.flatMap(startShop(options), Effect.fnUntraced(test)).pipe(
      Effect.scoped,
      Effect.provide(Base)
    )
  )

/** Longer than any test may run. */
const noTimeout = 600_000

/** Registers a test of turns twice: with a timeout of 3 s, and without a timeout, which also suits real servers. */
const withTurns = (
  name: string,
  test: (shop: Shop, timeout: number) => ReturnType<Parameters<typeof inShop>[1]>
) => {
  long(inShop)(name, (shop) => test(shop, 3000))
  onEngines(long(inShop))(`${name}, without a timeout`, (shop) => test(shop, noTimeout))
}

const stockIn = (tx: Transaction) =>
  Effect.map(tx.collection(Products).get("lamp"), (lamp) => Option.getOrThrow(lamp).stock)

/** Runs a write during a transaction, as if another caller made it. */
const outside = Effect.provideService(Isolation, { kind: undefined })

type Transactor = Pick<Client["Service"], "transaction">

/** Reads the stock, runs `between`, and writes the stock plus `amount`. */
const restock = (
  client: Transactor,
  amount: number,
  between: Effect.Effect<unknown, unknown> = Effect.void,
  timeout = 3000
) =>
  client.transaction(
    function* (tx) {
      const stock = (yield* stockIn(tx)) + amount
      yield* outside(between)
      yield* tx.collection(Products).replace({ _id: "lamp", stock })
    },
    { timeout }
  )

/** Runs a slow transaction while each of `rivals` repeats a fast one. Its first attempt waits for one of their commits. */
const restockSlowly = (client: Transactor, rivals: ReadonlyArray<Transactor>, timeout: number) => {
  const hasRivalCommitted = Latch.makeUnsafe()
  return Effect.raceAllFirst([
    ...rivals.map((rival) =>
      Effect.forever(
        Effect.andThen(restock(rival, 1, Effect.void, timeout), hasRivalCommitted.open)
      )
    ),
    restock(client, 100_000, Effect.delay(hasRivalCommitted.await, "400 millis"), timeout)
  ])
}

const tagOf = (effect: Effect.Effect<unknown, any>) =>
  Effect.match(effect, { onSuccess: () => "ok", onFailure: ({ _tag }) => _tag })

describe("guarded writes", () => {
  withTurns(
    "[WR2] [WR3] [WR5] 64 buyers get 10 lamps, in each of the ways",
    function* ({ client, products, stock }, timeout) {
      const ways = [
        ["InvalidDocument", products.update("lamp", takeOne)],
        ["ConditionFailed", products.update("lamp", takeOne, { if: inStock })],
        [
          "NoSuchElementError",
          Effect.flatMap(products.findOneAndUpdate(inStock, takeOne), Effect.fromOption)
        ],
        ["InvalidDocument", restock(client, -1, Effect.void, timeout)]
      ] as const
      for (const [soldOut, buy] of ways) {
        yield* products.replace({ _id: "lamp", stock: 10 })
        const outcomes = yield* Effect.all(
          Array.from({ length: 64 }, () => tagOf(buy)),
          together
        )
        assert.sameMembers(outcomes, [...Array(10).fill("ok"), ...Array(54).fill(soldOut)])
        assert.strictEqual(yield* stock, 0)
      }
    }
  )

  onEngines(inShop)(
    "[WR4] return their documents by type, under a key, and as JSON",
    function* ({ client, products }) {
      const keyed = products.update("lamp", takeOne, { returning: "before", idempotencyKey: "k" })
      assert.deepStrictEqual(
        [(yield* keyed).document?.stock, (yield* keyed).document?.stock],
        [10, 10]
      )
      const operation = {
        _tag: "UpdateDocument",
        collection: "products",
        id: "lamp",
        currentDate: { at: true },
        if: inStock,
        returning: "after"
      } as const
      const reply = yield* client.sendData(
        new TextEncoder().encode(JSON.stringify(operation)),
        "Execute"
      )
      assert.match(new TextDecoder().decode(reply), /"stock":9,"at":\{"\$date":\d+\}/)
      const operations = [yield* products.operations.delete("lamp", { if: { stock: 0 } })]
      const refused = yield* Effect.flip(client.documents.execute({ _tag: "Batch", operations }))
      assert.nestedInclude(refused, { "reason._tag": "ConditionFailed" })
    }
  )

  onEngines(long(inShop))("take a duration of zero in every spelling", function* ({ client }) {
    const untyped: any = client.collection(Products)
    for (const at of [0, 0n, "0 seconds", [0, 0], { seconds: 0 }])
      yield* untyped.update("lamp", { currentDate: { at } }) as Effect.Effect<unknown, unknown>
    const stored = Option.getOrThrow(yield* client.documents.get("products", "lamp"))
    assert.typeOf(stored.document["at"], "date")
  })
})

describe("transactions", () => {
  onEngines(inShop)(
    "[WR8] read one version with their own writes, and write nothing if they fail",
    function* ({ client, products, stock }) {
      const seen = yield* Effect.flip(
        client.transaction(function* (tx) {
          const before = yield* stockIn(tx)
          yield* outside(products.update("lamp", { set: { stock: 99 } }))
          yield* tx.collection(Products).update("lamp", takeOne)
          yield* tx.collection(Products).add({ stock: 1 })
          const sorted = yield* tx.collection(Products).find({ sort: [["stock", 1]] })
          return yield* Effect.fail([
            before,
            ...sorted.map((each) => each.stock),
            yield* tx.count("products")
          ])
        })
      )
      assert.deepStrictEqual([seen, yield* stock, yield* products.count()], [[10, 1, 9, 2], 99, 1])
    }
  )

  onEngines(long(inShop))(
    "[WR8] do not both act on a range that each saw empty",
    function* ({ client, products }) {
      const addIfNone = client.transaction(function* (tx) {
        const empty = yield* tx.collection(Products).find({ filter: { stock: 0 } })
        if (empty.length === 0) yield* tx.collection(Products).add({ stock: 0 })
      })
      yield* Effect.all([addIfNone, addIfNone, addIfNone], together)
      assert.strictEqual(yield* products.count({ stock: 0 }), 1)
    }
  )

  withTurns("[WR9] a slow one commits among fast ones", function* ({ client, stock }, timeout) {
    yield* restockSlowly(client, [client, client, client], timeout)
    assert.isAbove(yield* stock, 100_010)
  })

  withTurns(
    "[WR9] transactions inside a node that does not lead take turns too",
    function* ({ client, stock }, timeout) {
      const node = yield* Layer.build(
        CloudNode.layer(Services, {
          listen: address(7504),
          seeds: [address(7501)],
          ...(yield* NodeOverrides)
        })
      )
      yield* restockSlowly(client, [Context.get(node, Database)], timeout)
      assert.isAbove(yield* stock, 100_010)
    }
  )

  onEngines(inShop)("[WR8] cannot go on after a failed read", function* ({ client }) {
    assert.strictEqual(
      yield* tagOf(client.transaction((tx) => Effect.exit(tx.count("missing")))),
      "CollectionNotFound"
    )
  })

  inShop(
    "refuse the spellings of other databases, as plain writes do",
    function* ({ client, products, stock }) {
      const untyped: any = products
      const mistakes = [
        [
          untyped.deleteOne({}, { if: { stock: 0 } }),
          'InvalidCommand: deleteOne has no option "if"'
        ],
        [
          untyped.updateOne({}, takeOne, { orderBy: "stock", idempotencyKey: "k" }),
          'has no option "orderBy"; did you mean "sort"?'
        ],
        [untyped.update("lamp", { ...takeOne, $set: { stock: 1 } }), '"$set"; did you mean "set"?'],
        [untyped.update("lamp", { unset: { stock: "" } }), "expected a list of paths"],
        [untyped.update("lamp", { set: null }), "expected an object"],
        [untyped.updateOne({}, takeOne, { sort: { stock: 1 } }), "expected a list, as in"],
        [untyped.update("lamp", { currentDate: { at: { minute: 5 } } }), "expected true, or"],
        [
          untyped.updateAll({}, { set: { stock: 1 } }, { upsert: true, limit: 0 }),
          "although others match"
        ],
        [
          client.transaction((tx) => tx.collection(Products).find({ stock: 0 } as never)),
          "find takes { filter"
        ]
      ] as Array<[Effect.Effect<unknown, unknown>, string]>
      for (const [write, message] of mistakes)
        assert.include(String(yield* Effect.flip(write)), message)
      assert.strictEqual(yield* stock, 10)
    }
  )

  long(inShop)("[WR9] go on when the lease of a lost one ends", function* ({ client, stock }) {
    yield* client.call(Reserve, { transaction: "lost", keys: ["products/"], leaseMs: 5000 })
    assert.deepStrictEqual(
      [yield* tagOf(restock(client, 1, Effect.void, 3000)), yield* tagOf(restock(client, 1))],
      ["TransactionTimedOut", "ok"]
    )
    assert.strictEqual(yield* stock, 11)
  })

  onEngines(inShop)(
    "[WR9] commit after a lost one, and report a duplicate key",
    function* ({ client, stock }) {
      yield* client.call(Reserve, { transaction: "lost", keys: ["products/"], leaseMs: 500 })
      yield* restock(client, 1, Effect.void, noTimeout)
      const duplicate = client.transaction((tx) =>
        tx.collection(Products).add({ _id: "lamp", stock: 1 })
      )
      assert.deepEqual([yield* tagOf(duplicate), yield* stock], ["DuplicateKey", 11])
    }
  )

  long(inShop)("fail with the cause", function* ({ client, products, stock }) {
    const interfere = Effect.delay(products.update("lamp", { inc: { stock: 1 } }), "200 millis")
    const error = String(yield* Effect.flip(restock(client, 1, interfere, 3000)))
    const conflicts = Number(/changed what it read (\d+) times/.exec(error)?.[1])
    assert.isAtLeast(conflicts, 10, error)
    // The timeout can interrupt the last attempt before its conflict.
    const interferences = (yield* stock) - 10
    assert.oneOf(conflicts, [interferences, interferences - 1])
    const duplicate = client.transaction((tx) =>
      tx.collection(Products).add({ _id: "lamp", stock: 1 })
    )
    assert.strictEqual(yield* tagOf(duplicate), "DuplicateKey")
    const hidden = client.transaction((tx) => tx.count("distri--refusals"))
    assert.include(String(yield* Effect.flip(hidden)), "reserved for Distri")
  })
})
