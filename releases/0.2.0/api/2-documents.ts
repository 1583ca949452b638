/** Search by words, `$folded`, `$sparse`, `findOneAnd…`, a large mutation, and "load more". */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  CursorInvalid,
  db,
  DuplicateKey,
  Mutation,
  paged,
  Query
} from "distri"
import { type Cloud, connect } from "distri/promises"
import { TestCloud } from "distri/simulation"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { has } from "./support.ts"

class Articles extends Collection.make("articles", {
  document: Schema.Struct({ _id: Schema.String, title: Schema.String, body: Schema.String }),
  indexes: [{ name: "search", keys: ["title.$words", "body.$words"] }]
}) {}

class Contacts extends Collection.make("contacts", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    phone: Schema.optionalKey(Schema.String)
  }),
  indexes: [
    { name: "name", keys: ["name.$folded"], unique: true },
    { name: "phone", keys: ["phone.$sparse"], unique: true }
  ]
}) {}

class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({ _id: Schema.String, rank: Schema.Int, tries: Schema.Int }),
  indexes: [{ name: "rank", keys: ["rank"] }]
}) {}

const Texts = Schema.Array(Schema.String)
const MaybeTask = Schema.NullOr(Tasks.document)

class Search extends Query.make("Search", { payload: Schema.String, success: Texts }) {}
class Names extends Query.make("Names", { success: Texts }) {}
class Named extends Query.make("Named", { payload: Schema.String, success: Texts }) {}
class AddTasks extends Mutation.make("AddTasks", { payload: Schema.Array(Schema.Int) }) {}
class TakeLast extends Mutation.make("TakeLast", { success: MaybeTask }) {}

class TryTwice extends Mutation.make("TryTwice", {
  payload: Schema.Int,
  success: Schema.Array(MaybeTask)
}) {}

class TaskList extends Query.make("TaskList", {
  payload: Schema.Struct({ below: Schema.Int, cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Tasks.document),
    next: Schema.optionalKey(Schema.String)
  }),
  error: CursorInvalid
}) {}

const Api = RpcGroup.make(Search, Names, Named, AddTasks, TakeLast, TryTwice, TaskList)

const handlers = Layer.mergeAll(
  Search.toLayer(function* (text) {
    const found = yield* db(Articles).find({
      filter: { $search: { text, fields: ["title", "body"] } },
      sort: [["$score", -1]]
    })
    return found.map(({ _id }) => _id)
  }),
  Names.toLayer(function* () {
    const found = yield* db(Contacts).find({ sort: [["name.$folded", 1]] })
    return found.map(({ name }) => name)
  }),
  Named.toLayer((name) => db(Contacts).distinct("name", { name: { $folded: name } })),
  AddTasks.toLayer(function* (ranks) {
    for (const rank of ranks) yield* db(Tasks).add({ rank, tries: 0 })
  }),
  TakeLast.toLayer(() =>
    Effect.map(db(Tasks).findOneAndDelete({}, { sort: [["rank", -1]] }), Option.getOrNull)
  ),
  TryTwice.toLayer(function* (rank) {
    const changes = { inc: { tries: 1 } }
    const before = yield* db(Tasks).findOneAndUpdate({ rank }, changes)
    const after = yield* db(Tasks).findOneAndUpdate({ rank }, changes, { returning: "after" })
    return [Option.getOrNull(before), Option.getOrNull(after)]
  }),
  TaskList.toLayer(({ below, cursor }) =>
    db(Tasks).page({ filter: { rank: { $lt: below } }, sort: [["rank", 1]], limit: 2, cursor })
  )
)

const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { ...options, collections: [Articles, Contacts, Tasks] }).pipe(
    Layer.provide(handlers)
  )

const searchByWords = async (cloud: Cloud) => {
  await cloud.collection(Articles).addAll([
    { _id: "a", title: "Printer jam", body: "Crème brûlée" },
    { _id: "b", title: "Print jam", body: "Slow Wi-Fi" },
    { _id: "c", title: "東京タワー", body: "" }
  ])
  has(await cloud.call(Search, "print"), ["b", "a"])
  has(await cloud.call(Search, "CREME, jam"), ["a"])
  has(await cloud.call(Search, "jam brul"), ["a"])
  has(await cloud.call(Search, "brul jam"), [])
  has(await cloud.call(Search, "wifi"), ["b"])
  has(await cloud.call(Search, "京タ"), ["c"])
  has(await cloud.call(Search, "?!"), [])
}

const foldedAndSparse = async (cloud: Cloud) => {
  const contacts = cloud.collection(Contacts)
  await contacts.add({ name: "Zoe" })
  await contacts.add({ name: "Émile" })
  await contacts.add({ name: "ada", phone: "1" })
  await assert.rejects(contacts.add({ name: "EMILE" }), DuplicateKey)
  await assert.rejects(contacts.add({ name: "Bob", phone: "1" }), DuplicateKey)
  has(await cloud.call(Names), ["ada", "Émile", "Zoe"])
  has(await cloud.call(Named, "emile"), ["Émile"])
}

const findAndChange = async (cloud: Cloud) => {
  has(await cloud.call(TakeLast), null)
  const ranks = Array.from({ length: 1500 }, (_, index) => 10 * (index + 1))
  await cloud.call(AddTasks, ranks)
  has(await cloud.call(TakeLast), { rank: 15_000 })
  has(await cloud.call(TakeLast), { rank: 14_990 })
  has(await cloud.call(TryTwice, 10), [{ tries: 0 }, { tries: 2 }])
  has(await cloud.call(TryTwice, 11), [null, null])
}

/** Loads all pages. A task that then comes into the first one must push no other out. */
const loadMore = async (cloud: Cloud) => {
  let hasAdded = false
  for await (const { value } of cloud.live(paged(TaskList), { below: 60 })) {
    const ranks = value.documents.map(({ rank }) => rank)
    if (value.hasMore) {
      value.loadMore()
    } else if (!hasAdded) {
      has(ranks, [10, 20, 30, 40, 50])
      await cloud.call(AddTasks, [15])
      hasAdded = true
    } else if (ranks.includes(15)) {
      return has(ranks, [10, 15, 20, 30, 40, 50])
    }
  }
  assert.fail("the live list has ended")
}

const cloud = await connect({ layer: TestCloud.layer(app) })
await searchByWords(cloud)
await foldedAndSparse(cloud)
await findAndChange(cloud)
await loadMore(cloud)
await cloud.close()
console.log("ok search, folded and sparse indexes, findOneAnd, load more")
