/** The new commands and flags, with `--json`, against a real node. */
import { Client, CloudNode, Collection, Mutation, Vector } from "distri"
import { App } from "distri/app"
import { Queue } from "distri/cluster"
import { Effect, Schema } from "effect"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri } from "./command.ts"
import { has, listen, patiently, reaches, run, temporaryFolder } from "./support.ts"

class Products extends Collection.make("products", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    cents: Schema.Int,
    note: Schema.optionalKey(Schema.String),
    embedding: Schema.optionalKey(Vector.schema(2))
  }),
  open: true
}) {}

class Mails extends Queue.make("mails", Schema.String, { group: (team) => team }) {}
class Send extends Mutation.make("Send", { payload: Schema.String }) {}

const sent: Array<string> = []

const app = App.make({
  api: [Send],
  collections: [Products],
  handlers: [Send.toLayer((team) => Effect.asVoid(Mails.offer(team)))],
  workers: [Mails.consume((team) => Effect.sync(() => void sent.push(team)))]
})

const folder = temporaryFolder()
const backup = path.join(folder, "shop.backup")

const command = (...args: ReadonlyArray<string>) =>
  CloudNode.use(({ address }) => Effect.promise(() => distri([...args, "--address", address])))

const update = (name: string, text: string, ...flags: ReadonlyArray<string>) => {
  const file = path.join(folder, name)
  fs.writeFileSync(file, text)
  return command("db", "import", "products", file, "--on-conflict", "update", ...flags)
}

const stored = Effect.gen(function* () {
  const products = (yield* Client).collection(Products)
  const { found } = yield* products.read({ sort: [["_id", 1]] }, patiently)
  return found.map(({ document }) => document)
})

const milk = { _id: "milk", name: "Milk", cents: 90, note: "cold" }
const tea = { _id: "tea", name: "Tea", cents: 300, note: "green" }
const rice = { _id: "rice", name: "Rice", cents: 200 }
const embedding = Vector.from([0.5, -0.25])

const imports = Effect.gen(function* () {
  has(yield* update("prices.csv", "SKU,cents,note\nmilk,90,cold\ntea,350,\n", "--id", "sku"), [
    { collection: "products", added: 0, updated: 1, unchanged: 1 }
  ])
  yield* update("names.csv", "_id,name,cents\nmilk,Oat milk,\nrice,Rice,200\n", "--ignore-blanks")
  yield* update("vectors.jsonl", '{"_id":"rice","embedding":[0.5,-0.25]}\n')
  has(yield* stored, [
    { ...milk, name: "Oat milk" },
    { ...rice, embedding },
    { ...tea, cents: 350, note: undefined }
  ])
})

/** Undoes the import's changes to two fields, and keeps its other changes. */
const restores = Effect.gen(function* () {
  const restore = ["restore", backup, "--collection", "products", "--field", "cents,note"]
  const before = yield* stored
  has(yield* command(...restore, "--dry-run"), [{ collection: "products", update: 1, same: 1 }])
  has(yield* stored, before)
  yield* command(...restore, "--yes")
  has(yield* stored, [{ ...milk, name: "Oat milk" }, { ...rice, embedding }, tea])
})

const pauses = Effect.gen(function* () {
  const { call } = yield* Client
  has(yield* command("queues", "pause", "mails"), [
    { action: "pause", queue: "mails", isChanged: true }
  ])
  for (const team of ["red", "blue"]) yield* call(Send, team, patiently)
  has(yield* command("queues", "pause", "mails", "--group", "red"), [{ group: "red" }])
  has(sent, [])
  yield* command("queues", "resume", "mails")
  yield* reaches(Effect.succeed(sent), ["blue"])
  const pending = yield* command("queues", "list", "mails", "--state", "pending")
  has(
    pending.filter(({ group }) => group === "red"),
    [{ waitsFor: "paused" }]
  )
  yield* command("queues", "resume", "mails", "--group", "red")
  yield* reaches(Effect.succeed(sent), ["blue", "red"])
})

const program = Effect.gen(function* () {
  yield* (yield* Client).collection(Products).addAll([milk, tea], patiently)
  yield* command("backup", backup)
  yield* imports
  yield* restores
  yield* pauses
})

await run(
  CloudNode.use(({ address }) =>
    Effect.provide(program, Client.layer({ seeds: [address], operator: true }))
  ).pipe(Effect.provide(app.node({ listen })))
)
console.log("ok cli: import --on-conflict update, restore --field and --dry-run, queues pause")
