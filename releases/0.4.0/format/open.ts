/** Checks that this release restores both histories of cloud.tar.gz, and finishes the work in it. */
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri } from "../api/command.ts"
import { fails, has, reaches, run } from "../api/support.ts"
import { onNode } from "./app.ts"
import { type Expected, member, oldMember, orders, projectIds, withProjects } from "./data.ts"
import {
  add,
  archived,
  at,
  describeMembers,
  documentsOf,
  restore,
  storedIn,
  unpack
} from "./operator.ts"

const archive = path.join(import.meta.dirname, "cloud.tar.gz")
const { deleteVersion, first, jobs, second }: Expected = JSON.parse(
  fs.readFileSync(path.join(import.meta.dirname, "expected.json"), "utf8")
)

const traces = (...steps: ReadonlyArray<string>) =>
  jobs.map(({ idempotencyKey, name }) => ({
    _id: name,
    lines: steps.map((step) => `${step} ${idempotencyKey}`)
  }))

/** Asserts the documents of each collection after a restore, and returns the restored version. */
const restores = Effect.fnUntraced(function* (
  folder: string,
  flags: ReadonlyArray<string>,
  collections: object
) {
  const backup = yield* restore(folder, flags)
  for (const [name, documents] of Object.entries(collections))
    has(yield* documentsOf(backup, name), documents)
  return backup.version
})

/** No node runs on this copy of the storage, so retention cannot change it. */
const histories = Effect.gen(function* () {
  const folder = unpack(archive, "storage")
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
  has(yield* restores(folder, [], latest), second.lastVersion)
  has(
    yield* restores(folder, ["--history", first.id], withOrders(...orders.first)),
    first.lastVersion
  )
  // A time selects the history that was live then.
  yield* restores(folder, ["--at", first.between.time], withOrders(orders.first[0]))
  yield* restores(folder, at(second.id, second.between.version), withOrders(orders.second[0]))

  const changes = yield* Effect.promise(() =>
    distri([
      "restore",
      path.join(folder, "storage"),
      "--changes",
      "--history",
      first.id,
      "--collection",
      "orders",
      "--per",
      "version"
    ])
  )
  has(changes, Array(3).fill({ collection: "orders", added: 1, updated: 0, deleted: 0 }))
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

const finishesWork = Effect.fnUntraced(function* (projects: ReadonlyArray<string>) {
  has(yield* storedIn("projects"), withProjects(projects).projects)
  yield* add("orders", orders.later)
  for (const [name, documents] of Object.entries(finished(projects)))
    yield* reaches(storedIn(name), documents)
  yield* reaches(describeMembers, {
    indexes: [{ name: "address", keys: ["team", "email"], unique: true }],
    expires: "expiresAt"
  })
  yield* fails("DuplicateKey", add("members", { ...member("ada"), _id: "twin" }))
})

/** The killed node restarts, and continues the log archive. */
const restarted = Effect.gen(function* () {
  const folder = unpack(archive, "data", "storage")
  yield* onNode(folder, "later", Effect.andThen(finishesWork(["kept"]), archived))
  assert.deepEqual(fs.globSync("data/**/*damaged*", { cwd: folder }), [])
  yield* restores(folder, [], finished(["kept"]))
})

/** A new cloud starts from the moment between a delete and its cascade. */
const restored = Effect.gen(function* () {
  const folder = unpack(archive, "storage")
  has(yield* restore(folder, at(second.id, deleteVersion), path.join(folder, "data")), {
    version: deleteVersion
  })
  yield* onNode(folder, "later", finishesWork(["kept", "killed"]))
})

const checks = { histories, restarted, restored }
for (const [name, check] of Object.entries(checks)) {
  console.log(`checking ${name}`)
  await run<void, unknown>(check)
}
console.log(`ok ${Object.keys(checks).join(" ")}: all unfinished work has finished once`)
