/** The operator's new commands and flags, against an `App` with accounts and an upgrade. */
import { Client, CloudNode, Collection, db, Query } from "distri"
import { App } from "distri/app"
import { BetterAuth } from "distri/better-auth"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import * as path from "node:path"
import { distri } from "./command.ts"
import * as Desk from "./desk.ts"
import { fails, has, listen, run, temporaryFolder } from "./support.ts"

const InEuros = Schema.Struct({ _id: Schema.String, euros: Schema.Int })

class Prices extends Collection.make("prices", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  upgrades: [Collection.upgrade(InEuros, ({ euros }) => ({ cents: euros * 100 }))],
  open: true
}) {}

class CountFrom extends Query.make("CountFrom", { payload: Schema.Int, success: Schema.Int }) {}
class Crash extends Query.make("Crash", {}) {}

const auth = BetterAuth.make(Desk.Me, { emailAndPassword: { enabled: true } })

const app = App.make({
  api: [Desk, CountFrom, Crash],
  collections: [Desk, Prices],
  handlers: [
    Desk,
    CountFrom.toLayer((cents) => db(Prices).count({ cents: { $gte: cents } })),
    Crash.toLayer(() => Effect.die(new Error("out of paper")))
  ],
  accounts: auth,
  node: { migrateAfter: false }
})

const command = (args: ReadonlyArray<string>, status = 0) =>
  CloudNode.use(({ address }) =>
    Effect.promise(() => distri([...args, "--address", address], { status }))
  )

const migrates = Effect.gen(function* () {
  const { call, collection } = yield* Client
  yield* command(["db", "add", "prices", '{"_id":"tea","cents":"many"}'], 1)
  yield* command(["db", "add", "prices", '{"_id":"tea","euros":3}', "--unchecked"])
  yield* collection(Prices).add({ _id: "milk", cents: 90 })
  has(yield* call(CountFrom, 100), 1)

  const isOfPrices = (line: { readonly collection: string }) => line.collection === "prices"
  has((yield* command(["migrate"])).find(isOfPrices), { rewritten: 1, failures: 0 })
  has(yield* command(["db", "cascades"]), [])
})

const restoresByFilter = Effect.gen(function* () {
  const prices = (yield* Client).collection(Prices)
  const file = path.join(temporaryFolder(), "desk.backup")
  yield* command(["backup", file])
  for (const id of ["tea", "milk"]) yield* prices.delete(id)

  const restore = ["restore", file, "--collection", "prices", "--filter", '{"cents":300}']
  yield* command([...restore, "--yes"])
  has(yield* prices.distinct("_id", {}), ["tea"])
})

const managesUsers = Effect.gen(function* () {
  const { call } = yield* Client
  const email = "ada@example.com"
  const ada = yield* auth.addUser({ name: "Ada", email })
  const mine = call(Desk.Mine, undefined).pipe(Desk.Me.as(ada))
  yield* command(["call", "Write", '{"text":"tea"}', "--as", email])
  has(yield* mine, [{ ownerId: ada.id, text: "tea" }])

  has(yield* command(["users", "ban", email]), [{ id: ada.id, isBanned: true }])
  yield* fails("NotAuthorized", mine)
})

const findsFailures = Effect.gen(function* () {
  const { call } = yield* Client
  yield* fails("ServiceFailed", call(Crash, undefined))
  const [failure] = yield* command(["logs", "--kind", "defect", "--service", "Crash"])
  has(failure, { kind: "defect", service: "Crash", reference: String })
  assert.match(failure.message, /out of paper/)
})

const program = Effect.all([migrates, restoresByFilter, managesUsers, findsFailures])

await run(
  CloudNode.use(({ address }) =>
    Effect.provide(program, Client.layer({ seeds: [address], operator: true }))
  ).pipe(Effect.provide(app.node({ listen })))
)

console.log("ok cli: migrate, checked writes, restore --filter, users, call --as, logs")
