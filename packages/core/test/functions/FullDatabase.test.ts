/** What a database at its limit accepts, and what it tells of the rest. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { onPostgres } from "../../../harness/tags.ts"
import { Collection, Database, db } from "../../src/index.ts"
import { redirect } from "@distri/rpc/request/RequestContext"
import { bodyOf, type Cloud, Items, items, Run, tagOf, test } from "./mutations.ts"

const text = "x".repeat(1000)
const item = (id: number | string) => ({ _id: `${id}`, count: 0, text })
const fill = ({ stored }: Cloud, count = 20) =>
  stored.addAll(Array.from({ length: count }, (_, id) => item(id)))

const document = Schema.Struct({ _id: Schema.String, text: Schema.String })
const Sessions = Collection.make("auth-session", { document })
const Users = Collection.make("auth-user", { document })

onPostgres(test)(
  "[FL1] at maxDocuments, a mutation may add bytes, but no documents in total",
  function* (cloud) {
    yield* fill(cloud)
    const merge = (...ids: Array<string>) =>
      cloud.run(function* () {
        yield* items.delete(ids[0]!)
        for (const id of ids.slice(1)) yield* items.add({ ...item(id), text: text.repeat(3) })
      })
    assert.deepEqual([yield* merge("0", "a"), yield* merge("1", "b", "c")], [null, "ServiceFailed"])
  },
  { databaseLimits: { maxDocuments: 20 } }
)

onPostgres(test)(
  "[FL1] at maxBytes, a mutation may add documents, but no bytes in total",
  function* (cloud) {
    yield* fill(cloud)
    const split = (id: string, size: number) =>
      cloud.run(function* () {
        yield* items.delete(id)
        for (const part of "ab") yield* items.add({ ...item(id + part), text: "x".repeat(size) })
      })
    assert.deepEqual([yield* split("0", 400), yield* split("1", 600)], [null, "ServiceFailed"])
  },
  { databaseLimits: { maxBytes: 10_000 } }
)

for (const databaseLimits of [{ maxDocuments: 10 }, { maxBytes: 10_000 }])
  onPostgres(test)(
    `[FL1] with ${JSON.stringify(databaseLimits)}, a direct write counts by its net effect`,
    function* (cloud) {
      yield* fill(cloud)
      const { client, stored } = cloud
      const swap = (id: string, ...added: Array<string>) =>
        client.transaction(function* (tx) {
          yield* tx.collection(Items).delete(id)
          for (const each of added) yield* tx.collection(Items).add(item(each))
        })
      // As a program does at its start.
      yield* stored.create
      yield* stored.update("0", { unset: ["text"] })
      yield* stored.update("1", { inc: { count: 1 } })
      yield* stored.updateAll({ count: 1 }, { set: { text: "short" } })
      yield* swap("2", "a")
      assert.equal(yield* tagOf(swap("3", "b", "c")), "DatabaseFull")
      assert.equal(yield* tagOf(stored.update("none", { inc: { count: 1 } })), "DocumentNotFound")
      assert.equal(yield* stored.count(), 20)
    },
    { databaseLimits }
  )

// With 40, one large write has left the database far above its limit.
for (const filled of [20, 40])
  test(
    `[FL2] with ${filled} of 20 documents, sessions may take a tenth more, and users nothing`,
    function* (cloud) {
      yield* Effect.forEach([Sessions, Users], (each) => cloud.client.collection(each).create)
      yield* fill(cloud, filled)
      const add = (to: typeof Sessions | typeof Users) =>
        cloud.run(bodyOf(Effect.asVoid(db(to as typeof Users).add({ text }))))
      assert.equal(yield* add(Users), "ServiceFailed")
      const both = Effect.andThen(db(Sessions).add({ text }), items.add(item("a")))
      assert.equal(yield* cloud.run(bodyOf(both)), "ServiceFailed")
      yield* Effect.replicateEffect(add(Sessions), 5)
      assert.equal(yield* cloud.client.collection(Sessions).count(), 2)
    },
    { databaseLimits: { maxDocuments: 20 } }
  )

test(
  "[FL4] a refused call has the code DatabaseFull, and logs one line a minute without a stack",
  function* (cloud) {
    yield* fill(cloud)
    const payload = cloud.payloadOf(bodyOf(items.add(item("a"))))
    const refuseMany = Effect.gen(function* () {
      for (const idempotencyKey of ["a", "a", "b"]) {
        const error = yield* Effect.flip(cloud.client.call(Run, payload, { idempotencyKey }))
        assert.equal(error._tag === "ServiceFailed" && error.code, "DatabaseFull")
      }
      const lines = cloud.takeLog().split("\n")
      assert.isEmpty(lines.filter((line) => /^\s+at /.test(line)))
      return lines.filter((line) => /^Run failed .*: the database is full/.test(line)).length
    })
    assert.deepEqual([yield* refuseMany, yield* refuseMany], [1, 0])
    yield* Effect.sleep("1 minute")
    assert.equal(yield* refuseMany, 1)
  },
  { databaseLimits: { maxDocuments: 20 } }
)

const Small = Collection.make("small", { document, documentsMax: 1 })

for (const size of [1, 3])
  onPostgres(test)(
    `[FN70] with ${size} nodes, a key that was refused for lack of room works once there is room`,
    function* (cloud) {
      const small = cloud.client.collection(Small)
      yield* Effect.andThen(small.create, small.add({ _id: "first", text }))
      const add = bodyOf(Effect.as(items.add(item("a")), "added"))
      const addSmall = bodyOf(Effect.as(db(Small).add({ text }), "added"))
      const deliver = Effect.all([
        cloud.run(add, { idempotencyKey: "a" }),
        cloud.run(addSmall, { idempotencyKey: "b" })
      ])
      yield* fill(cloud)
      assert.deepEqual(yield* deliver, ["ServiceFailed", "ServiceFailed"])
      yield* Effect.andThen(cloud.stored.deleteAll({}), small.delete("first"))
      assert.deepEqual(yield* deliver, ["added", "added"])
      yield* fill(cloud)
      assert.deepEqual(yield* deliver, ["added", "added"])
    },
    { size, databaseLimits: { maxDocuments: 20 } }
  )

test(
  "[FN70] a lack of room after an attempt that may commit is an unknown outcome, with its reason",
  function* (cloud) {
    yield* fill(cloud)
    let runs = 0
    const payload = cloud.payloadOf(function* () {
      if (++runs === 1) return yield* redirect("the disk is full", { started: true })
      yield* items.add(item("a"))
    })
    const error = yield* Effect.flip(cloud.client.call(Run, payload, { idempotencyKey: "a" }))
    assert.match(String(error), /UnknownOutcome: .* could not finish .*the disk is full/)
    assert.isAbove(runs, 1)
  },
  { databaseLimits: { maxDocuments: 20 } }
)

for (const size of [1, 3])
  onPostgres(test)(
    `[FN70] with ${size} nodes, a direct write to a full collection leaves its key unused`,
    function* ({ client }) {
      const small = client.collection(Small)
      yield* Effect.andThen(small.create, small.add({ _id: "first", text }))
      const add = {
        _tag: "AddDocument",
        collection: "small",
        document: { _id: "second", text }
      } as const
      const batch = { _tag: "Batch", operations: [add] } as const
      for (const [operation, tag] of [
        [add, "CollectionFull"],
        [batch, "BatchRefused"]
      ] as const) {
        const write = client.documents.execute(operation, { idempotencyKey: tag })
        assert.equal((yield* Effect.flip(write))._tag, tag)
        yield* small.deleteAll({})
        // The repeat meets a collection that its first attempt has filled.
        assert.deepEqual(yield* write, yield* write)
        yield* Effect.andThen(small.delete("second"), small.add({ _id: "first", text }))
      }
    },
    { size }
  )

for (const size of [1, 3])
  onPostgres(test)(
    `[FN70] with ${size} nodes, the direct writes that lose a race for room work once there is room`,
    function* ({ client, run }) {
      const small = client.collection(Small)
      yield* small.create
      const writes = ["a", "b", "c"].map((_id) =>
        client.documents.execute(
          { _tag: "AddDocument", collection: "small", document: { _id, text } },
          { idempotencyKey: _id }
        )
      )
      const repeatAll = Effect.all(writes.map(Effect.isSuccess), { concurrency: 3 })
      const countWritten = Effect.map(repeatAll, (all) => all.filter(Boolean).length)
      assert.deepEqual([yield* countWritten, yield* countWritten], [1, 1])
      // Until a key has to be freed, the cloud can roll back.
      assert.equal(yield* run(bodyOf(Database.useSync(({ host }) => host!.current().language))), 5)
      yield* small.deleteAll({})
      assert.equal(yield* countWritten, 2)
      yield* client.documents.execute({ _tag: "AlterCollection", collection: "small", indexes: [] })
      assert.deepEqual([yield* countWritten, yield* small.count()], [3, 2])
    },
    { size }
  )
