/** Restores both histories in the log archive of 0.4.0, and finishes the work in its data folder. */
import { Client } from "distri"
import { Effect } from "effect"
import { type Checks, expectedOf, nothingIsQuarantined, unpack } from "../shared/archive.ts"
import { fails, has, patiently, reaches, same } from "../shared/assertions.ts"
import { alone, archived, onCloud } from "../shared/cloud.ts"
import { distri, restore } from "../shared/command.ts"
import { add, documentsIn, storedIn } from "../shared/documents.ts"
import { cloudOn } from "./app.ts"
import { member, oldMember, orders, projectIds, withProjects } from "./documents.ts"

const release = "0.4.0"

interface History {
  readonly id: string
  /** The write of the first of its own orders. */
  readonly between: { readonly version: number; readonly time: string }
  readonly lastVersion: number
}

const { deleteVersion, first, jobs, second } = expectedOf<{
  readonly first: History
  readonly second: History
  /** The version of the second history that deletes the project `archived`. */
  readonly deleteVersion: number
  readonly jobs: ReadonlyArray<{ readonly name: string; readonly idempotencyKey: string }>
}>(release)

const traces = (...steps: ReadonlyArray<string>) =>
  jobs.map(({ idempotencyKey, name }) => ({
    _id: name,
    lines: steps.map((step) => `${step} ${idempotencyKey}`)
  }))

const at = (history: string, version: number) => ["--history", history, "--at", `v${version}`]

/** Asserts the documents of each collection after a restore, and returns the restored version. */
const restores = Effect.fnUntraced(function* (
  storage: string,
  flags: ReadonlyArray<string>,
  collections: object
) {
  const { backup } = yield* restore(storage, flags)
  for (const [name, documents] of Object.entries(collections))
    has(name, yield* documentsIn(backup, name), documents)
  return backup.version
})

/** No node runs on this copy of the storage, so retention cannot change it. */
const histories = Effect.gen(function* () {
  const storage = (yield* unpack(release, "cloud"))("storage")
  const members = [oldMember("ada"), oldMember("bob")]
  const withOrders = (...own: ReadonlyArray<object>) => ({
    ...withProjects(projectIds),
    members,
    orders: [orders.shared, ...own],
    traces: []
  })
  const latest = {
    ...withOrders(...orders.second),
    ...withProjects(["kept", "killed"]),
    members: [...members, member("cyd")],
    traces: traces("begin")
  }
  const ofFirst = ["--history", first.id]
  same("the last version", yield* restores(storage, [], latest), second.lastVersion)
  const version = yield* restores(storage, ofFirst, withOrders(...orders.first))
  same("the last version of the first history", version, first.lastVersion)
  // A time selects the history that was live then.
  yield* restores(storage, ["--at", first.between.time], withOrders(orders.first[0]))
  yield* restores(storage, at(second.id, second.between.version), withOrders(orders.second[0]))

  const ofOrders = ["--collection", "orders", "--per", "version"]
  const changes = yield* distri(["restore", storage, "--changes", ...ofFirst, ...ofOrders])
  const oneAdded = { collection: "orders", added: 1, updated: 0, deleted: 0 }
  has("the changes", changes, [oneAdded, oneAdded, oneAdded])
})

const finished = (projects: ReadonlyArray<string>) => ({
  ...withProjects(projects),
  members: ["ada", "bob", "cyd"].map((id) => ({
    ...member(id),
    mail: undefined,
    until: undefined
  })),
  traces: traces("begin", "end"),
  orders: [orders.shared, ...orders.second, orders.later]
})

const hasFinished = Effect.fnUntraced(function* (projects: ReadonlyArray<string>) {
  for (const [name, documents] of Object.entries(finished(projects)))
    yield* reaches(name, storedIn(name), documents)
  const { documents } = yield* Client
  yield* reaches("the definition of members", documents.describe!("members", patiently), {
    indexes: [{ name: "address", keys: ["team", "email"], unique: true }],
    expires: "expiresAt"
  })
  yield* fails("DuplicateKey", add("members", { ...member("ada"), _id: "twin" }))
})

const finishesWork = Effect.fnUntraced(function* (projects: ReadonlyArray<string>) {
  has("the projects", yield* storedIn("projects"), withProjects(projects).projects)
  yield* add("orders", orders.later)
  yield* hasFinished(projects)
})

/** The killed node restarts, and continues the log archive. */
const restarted = Effect.gen(function* () {
  const file = yield* unpack(release, "cloud")
  const [cloud, places] = [cloudOn(file("storage")), alone({ data: file("data") })]
  yield* onCloud(cloud, places, Effect.andThen(finishesWork(["kept"]), archived))
  yield* restores(file("storage"), [], finished(["kept"]))
  yield* onCloud(cloud, places, hasFinished(["kept"]))
  nothingIsQuarantined(file)
})

/** A new cloud starts from the moment between a delete and its cascade. */
const restored = Effect.gen(function* () {
  const storage = (yield* unpack(release, "cloud"))("storage")
  const { backup, data } = yield* restore(storage, at(second.id, deleteVersion))
  same("the restored version", backup.version, deleteVersion)
  yield* onCloud(cloudOn(storage), alone({ data }), finishesWork(["kept", "killed"]))
  yield* onCloud(cloudOn(storage), alone({ data }), hasFinished(["kept", "killed"]))
})

export const checks: Checks<typeof release> = { histories, restarted, restored }
