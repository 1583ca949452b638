/** Opens the clouds that 0.6.0 has written in the log languages 1 to 3, which no later release writes. */
import { Client, CloudNode } from "distri"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { bank } from "../0.1.0/bank.ts"
import * as Rounds from "../0.1.0/rounds.ts"
import { finishWork, type LeftWork } from "../0.1.0/workflows.ts"
import * as Outcomes from "../0.2.0/outcomes.ts"
import { expectedOf, nothingIsQuarantined, unpack } from "../shared/archive.ts"
import { fails, patiently, same } from "../shared/assertions.ts"
import { alone, call, inFolders, onCloud, type Place, withoutServices } from "../shared/cloud.ts"
import { add, compareByClient, storedIn, type StoredCollections } from "../shared/documents.ts"
import { restoreDump } from "../shared/postgres.ts"
import { ReadTrace, readTrace, traceOf, Traces } from "../shared/traces.ts"
import { log } from "./app.ts"

const release = "0.6.0"
const cluster = "fixture"

const expected = expectedOf<{
  readonly plain: { readonly collections: StoredCollections; readonly keyVersion: number }
  readonly full: { readonly collections: StoredCollections; readonly maxBytes: number }
  readonly bank: Rounds.Stored
  readonly shop: Outcomes.Stored
  readonly runs: LeftWork
  readonly postgres: LeftWork & { readonly killedAtMs: number }
}>(release, "expected-languages")

export const language1 = Effect.gen(function* () {
  const { collections, keyVersion } = expected.plain
  const file = yield* unpack(release, "language-1")
  const isWhole = Effect.gen(function* () {
    const keyed = {
      _tag: "UpdateDocument",
      collection: "people",
      id: "1",
      inc: { age: 1 }
    } as const
    const options = { ...patiently, idempotencyKey: "birthday" }
    const { version } = yield* (yield* Client).documents.execute(keyed, options)
    same("the version of the keyed write", version, keyVersion)
    yield* compareByClient(collections)
    yield* fails("DuplicateKey", add("people", { email: "1@example.com" }))
  })
  // Language 1 has no `push`.
  const push = { _tag: "UpdateDocument", collection: "lists", id: "1", push: { items: 2 } } as const
  const write = Client.use(({ documents }) => documents.execute(push, patiently))

  const [cloud, places] = [withoutServices(cluster), alone({ data: file("plain"), log })]
  yield* onCloud(cloud, places, Effect.andThen(isWhole, write))
  const lists = yield* onCloud(cloud, places, Effect.andThen(isWhole, storedIn("lists")))
  same("the lists", lists, [{ _id: "1", items: [1, 2] }])
  nothingIsQuarantined(file)
})

/** A database at its size limit serves reads and deletes, and takes a write when there is room. */
export const full = Effect.gen(function* () {
  const { collections, maxBytes } = expected.full
  const file = yield* unpack(release, "language-1")
  const node = (place: Place) =>
    CloudNode.layer(RpcGroup.make(), { ...place, cluster, databaseLimits: { maxBytes } })
  const firstStart = Effect.gen(function* () {
    yield* compareByClient(collections)
    yield* fails("DatabaseFull", add("ballast", { _id: "new" }))
    const deletion = { _tag: "DeleteDocument", collection: "ballast", id: "000" } as const
    yield* (yield* Client).documents.execute(deletion, patiently)
    yield* add("ballast", { _id: "new" })
  })
  const places = alone({ data: file("full"), log })
  yield* onCloud({ cluster, node }, places, firstStart)
  const kept = collections["ballast"]!.documents.slice(1).map(({ document }) => document)
  const ballast = yield* onCloud({ cluster, node }, places, storedIn("ballast"))
  same("the documents", ballast, [...kept, { _id: "new" }])
  nothingIsQuarantined(file)
})

const shop = {
  cluster,
  node: (place: Place) => {
    const api = RpcGroup.make(Outcomes.Buy, Outcomes.BuySecretly, Outcomes.Unlock, ReadTrace)
    return CloudNode.layer(api, { ...place, cluster, collections: [Traces] }).pipe(
      Layer.provide([Outcomes.outcomeHandlers, readTrace])
    )
  }
}

/** Replays the outcomes of mutations that ran in language 2. */
export const language2 = Effect.gen(function* () {
  const file = yield* unpack(release, "keys", "language-2")
  const ofBank = alone({ data: file("bank"), log })
  const stored = { ...expected.bank, registered: ["current", "stuck"] } as const
  const goOn = Effect.andThen(Rounds.isUnchanged(stored), Rounds.takesNewWrite(stored))
  yield* onCloud(bank(file), ofBank, goOn)
  yield* onCloud(bank(file), ofBank, Rounds.isStillWhole(stored))

  const ofShop = alone({ data: file("shop"), log })
  const replays = Outcomes.check(expected.shop, 1, { id: "ada", sessionId: "1" })
  const buy = call(Outcomes.Buy, { item: "new", values: [] })
  yield* onCloud(shop, ofShop, Effect.andThen(replays, buy))
  const purchases = yield* onCloud(shop, ofShop, Effect.andThen(replays, traceOf("purchases")))
  same("the purchases", purchases, ["bread", "gift", "door", "new"])
  nothingIsQuarantined(file)
})

/** Three nodes finish the runs of the workflow engine of language 3. */
export const workflows = Effect.gen(function* () {
  const file = yield* unpack(release, "keys", "language-3")
  yield* finishWork(file("keys/cloud.key"), inFolders(file("three"), log), expected.runs)
  nothingIsQuarantined(file)
})

export const postgresWorkflows = Effect.gen(function* () {
  const file = yield* unpack(release, "keys", "language-3")
  const { places } = yield* restoreDump(file("dump.sql"), "flows", expected.postgres.killedAtMs)
  yield* finishWork(file("keys/cloud.key"), places(), expected.postgres)
})
