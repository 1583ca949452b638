/** The writes of a typed client to documents that lack a field with a default for decoding. */
import { assert } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { simulated } from "../../../harness/simulated.ts"
import { Collection } from "../../src/index.ts"
import { writer } from "./nodes.ts"
import { doc } from "./releases.ts"

const or = (schema: Schema.Codec<any>, value: unknown) =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(value)))
const n = or(Schema.Int, 10)
const Accounts: Collection.Any = Collection.make("accounts", {
  document: doc({
    n,
    tags: or(Schema.Array(Schema.Int), [1, 2]),
    pair: or(Schema.Struct({ a: Schema.Int, b: Schema.Int }), { a: 1, b: 2 }),
    list: Schema.Array(Schema.Struct({ n }))
  })
})

const open = Effect.gen(function* () {
  const { database } = yield* writer()
  const accounts: any = Collection.over(database.documents, Accounts)
  yield* accounts.create as Effect.Effect<void>
  const reset = database.documents.execute({
    _tag: "UpdateDocument",
    collection: "accounts",
    id: "x",
    replace: { list: [{}] },
    upsert: true
  })
  const read = Effect.map(accounts.get("x"), (it: any) => Option.getOrThrow<any>(it).document)
  return { accounts, database, read, reset }
})

const cases: Array<[changes: any, expected: object]> = [
  [{ inc: { n: -1 } }, { n: 9 }],
  [{ mul: { n: 2 } }, { n: 20 }],
  [{ min: { n: 11 } }, { n: 10 }],
  [{ max: { n: 9 } }, { n: 10 }],
  [{ push: { tags: 3 } }, { tags: [1, 2, 3] }],
  [{ addToSet: { tags: 2 } }, { tags: [1, 2] }],
  [{ pull: { tags: 1 } }, { tags: [2] }],
  [{ pop: { tags: 1 } }, { tags: [1] }],
  [{ set: { "pair.a": 5 } }, { pair: { a: 5, b: 2 } }],
  [{ rename: { n: "pair.a" } }, { pair: { a: 10, b: 2 } }],
  [{ inc: { "list.0.n": 1 } }, { list: [{ n: 11 }] }]
]

simulated(
  "[DB77] operators and conditions see a default",
  () =>
    Effect.gen(function* () {
      const { accounts, database, read, reset } = yield* open
      for (const [changes, expected] of cases) {
        const operations = [yield* accounts.operations.update("x", changes)]
        for (const write of [
          accounts.update("x", changes),
          accounts.updateOne({}, changes),
          database.documents.execute({ _tag: "Batch", operations }),
          database.transaction((tx) => tx.collection(Accounts).update("x", changes))
        ]) {
          yield* reset
          yield* write
          assert.deepInclude(yield* read, expected)
        }
      }
      const options = { if: { n: 10 } }
      for (const write of [
        accounts.update("x", { set: { n: 1 } }, options),
        accounts.replace(yield* read, options),
        accounts.delete("x", options)
      ]) {
        yield* reset
        yield* write
      }
    }) as never
)

simulated(
  "[DB77] concurrent increments all count, and do not conflict once the field is stored",
  () =>
    Effect.gen(function* () {
      const { accounts, database, read, reset } = yield* open
      const [changes, together] = [{ inc: { n: 1 } } as never, { concurrency: 10 }]
      yield* reset
      yield* Effect.replicateEffect(accounts.update("x", changes), 10, together)
      let runs = 0
      const raise = database.transaction((tx) => {
        runs += 1
        return tx.collection(Accounts).update("x", changes)
      })
      yield* Effect.replicateEffect(raise, 10, together)
      assert.deepEqual([(yield* read).n, runs], [30, 10])
    }) as never
)

simulated(
  "[DB77] ifRev and keys hold, and a field that was just removed refuses the write",
  () =>
    Effect.gen(function* () {
      const { accounts, database, read, reset } = yield* open
      const changes = { inc: { n: 1 } }
      const { version: ifRev } = yield* reset
      const once = accounts.update("x", changes, { ifRev })
      yield* once
      assert.include(yield* Effect.flip(once), { _tag: "RevisionMismatch" })
      assert.equal((yield* read).n, 11)

      yield* reset
      yield* Effect.replicateEffect(accounts.update("x", changes, { idempotencyKey: "a" }), 2)
      const untyped = { _tag: "UpdateDocument", collection: "accounts", id: "x" } as const
      yield* database.documents.execute({ ...untyped, ...changes }, { idempotencyKey: "b" })
      yield* accounts.update("x", changes, { idempotencyKey: "b" })

      const operations = [
        { ...untyped, unset: ["n"] },
        yield* accounts.operations.update("x", changes)
      ]
      const refused = yield* Effect.flip(database.documents.execute({ _tag: "Batch", operations }))
      assert.include(refused.message, "a field with a default was just removed")
      assert.equal((yield* read).n, 12)
    }) as never
)

simulated(
  "[DB77] an unset stores the default, which a write by filter then finds",
  () =>
    Effect.gen(function* () {
      const { accounts, database, read, reset } = yield* open
      yield* reset
      yield* accounts.update("x", { set: { n: 50 } })
      const operations = [
        yield* accounts.operations.update("x", { unset: ["n", "list.1.n"] }),
        yield* accounts.operations.updateAll({}, { inc: { n: -1 } })
      ]
      yield* database.documents.execute({ _tag: "Batch", operations })
      assert.deepInclude(yield* read, { n: 9, list: [{ n: 10 }] })
    }) as never
)
