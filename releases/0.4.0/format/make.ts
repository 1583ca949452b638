/**
 * make.ts OUT: writes cloud.tar.gz and expected.json, and verifies the archive. It reads the
 * internals of 0.4.0, so it runs only with that package, and a later release need not compile it.
 */
import { Backup, Client, Database } from "distri"
import { Tree } from "distri/store"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync, spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri, manifest } from "../api/command.ts"
import { has, patiently, reaches, run, temporaryFolder } from "../api/support.ts"
import { onNode, StartJobs } from "./app.ts"
import { type Expected, member, oldMember, orders, projectIds, withProjects } from "./data.ts"
import { add, archived, at, describeMembers, restore, storedIn, unpack } from "./operator.ts"

type State = Backup.Backup["state"]

const find = (state: State, collection: string): Array<any> => {
  const found = Tree.get(state.collections, collection)
  return found ? Array.from(Tree.entries(found.documents), ([, { document }]) => document) : []
}

const jobs = "distri--cluster-jobs"
const worker = { claim: String, process: String }

/** Writes a history's own orders, and returns the version of the first. */
const writeOrders = Effect.fnUntraced(function* (history: "first" | "second") {
  const { version } = yield* add("orders", orders[history][0])
  yield* Effect.sleep("100 millis")
  yield* add("orders", orders[history][1])
  yield* archived
  return version
})

const writeFirst = Effect.gen(function* () {
  // The full backup comes first, so that only the log contains the documents.
  yield* archived
  for (const [collection, documents] of Object.entries(withProjects(projectIds)))
    for (const document of documents) yield* add(collection, document)
  for (const id of ["ada", "bob"]) yield* add("members", oldMember(id))
  const { version: fork } = yield* add("orders", orders.shared)
  yield* archived
  return { fork, between: yield* writeOrders("first") }
})

/** Kills its own process after a delete has committed, and before its notice is settled. */
const writeSecond = Effect.fnUntraced(function* (resultFile: string) {
  const { call, documents } = yield* Client
  const host = (yield* Database).host!
  const deleteProject = (id: string) =>
    documents.execute({ _tag: "DeleteDocument", collection: "projects", id })

  yield* archived
  const between = yield* writeOrders("second")
  yield* reaches(
    Effect.map(describeMembers, (members) =>
      members?.indexes.some(({ name }) => name === "distri--next-address")
    ),
    true
  )
  yield* add("members", member("cyd"))
  yield* call(StartJobs, undefined, patiently)
  yield* reaches(storedIn("traces"), [{}, {}, {}])
  yield* reaches(
    Effect.sync(() => find(host.current(), jobs)),
    [{ worker }, { worker }, { worker }]
  )

  const { version: deleteVersion } = yield* deleteProject("archived")
  yield* reaches(storedIn("entries"), withProjects(["kept", "killed"]).entries)
  yield* reaches(
    Effect.sync(() => find(host.current(), "distri--cascades-v1")),
    []
  )
  yield* archived
  fs.writeFileSync(resultFile, JSON.stringify({ between, deleteVersion }))

  host.onState(() => {
    if (find(host.current(), "projects").length === 1) process.kill(process.pid, "SIGKILL")
  })
  yield* deleteProject("killed")
})

/** Asserts that a database contains each kind of unfinished work. */
const verify = ({ collections, state }: Backup.Backup, deleted: string, expected: Expected) => {
  has(find(state, "distri--deletes-v1"), [
    { collection: "projects", kind: "delete", values: [deleted] }
  ])
  // Nothing but the notice says that the tasks must be deleted.
  has(find(state, "distri--cascades-v1"), [])
  has(
    find(state, "projects").filter(({ _id }) => _id === deleted),
    []
  )
  has(find(state, "tasks").filter(({ projectId }) => projectId === deleted).length, 3)

  const { expires, indexes } = collections.find(({ name }) => name === "members")!.definition
  has(expires, "until")
  has(Object.fromEntries(indexes!.map(({ keys, name }) => [name, keys])), {
    address: ["team", "mail.$sparse"],
    "distri--next-address": ["team", "email.$sparse"],
    "distri--next--expiry": ["expiresAt"]
  })
  has(find(state, "members"), [oldMember("ada"), oldMember("bob"), member("cyd")])

  has(find(state, jobs), Array(3).fill({ state: "pending", worker }))
  // The key of an anonymous job is its id, and has no field of its own.
  has(
    find(state, jobs)
      .flatMap(({ idempotencyKey }) => idempotencyKey ?? [])
      .toSorted(),
    expected.jobs
      .filter(({ name }) => name !== "anonymous")
      .map(({ idempotencyKey }) => idempotencyKey)
      .toSorted()
  )
  has(find(state, "traces"), Array(3).fill({ lines: [String] }))
  console.log(
    `version ${state.index} has a delete notice, two interim indexes and three running jobs`
  )
}

/** Asserts that only a replay of the log reaches the version `between`. */
const describeHistory = Effect.fnUntraced(function* (folder: string, listed: any, between: number) {
  const { from, history: id, to } = listed.restorable
  assert.ok(from.version < between && between < to.version)
  const { time } = yield* restore(folder, at(id, between))
  return {
    id,
    between: { version: between, time: new Date(Math.ceil(time)).toISOString() },
    lastVersion: to.version
  }
})

const make = Effect.fnUntraced(function* (out: string) {
  const folder = temporaryFolder()
  const [data, resultFile] = [path.join(folder, "data"), path.join(folder, "result.json")]
  const first = yield* onNode(folder, "first", writeFirst)
  fs.rmSync(data, { recursive: true })
  yield* restore(folder, ["--at", `v${first.fork}`], data)
  const child = spawnSync(process.execPath, [import.meta.filename, folder, resultFile], {
    stdio: "inherit"
  })
  has(child.signal, "SIGKILL")
  const second = JSON.parse(fs.readFileSync(resultFile, "utf8"))
  fs.rmSync(path.join(data, "restore.backup"))

  const archive = path.resolve(out, "cloud.tar.gz")
  const anonymous = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
  fs.mkdirSync(out, { recursive: true })
  execFileSync("tar", [
    "-C",
    folder,
    ...anonymous,
    "-I",
    "gzip -9n",
    "-cf",
    archive,
    "data",
    "storage"
  ])

  const copy = unpack(archive, "data", "storage")
  const killed = yield* (yield* Backup.openFolder(path.join(copy, "data"))).backup
  const backups = yield* Effect.promise(() => distri(["restore", path.join(copy, "storage")]))
  has(backups.length, 2)
  backups.sort((a, b) => a.restorable.from.version - b.restorable.from.version)
  const expected: Expected = {
    release: manifest.version,
    first: yield* describeHistory(copy, backups[0], first.between),
    second: yield* describeHistory(copy, backups[1], second.between),
    deleteVersion: second.deleteVersion,
    jobs: find(killed.state, "traces").map(({ _id, lines }) => ({
      name: _id,
      idempotencyKey: lines[0].slice("begin ".length)
    }))
  }
  assert.notEqual(expected.first.id, expected.second.id)
  assert.ok(killed.version > expected.second.lastVersion, "the data folder is behind its backup")
  verify(killed, "killed", expected)
  verify(yield* restore(copy, at(expected.second.id, expected.deleteVersion)), "archived", expected)
  fs.writeFileSync(path.join(out, "expected.json"), `${JSON.stringify(expected, null, 2)}\n`)
  console.log(`ok made by ${expected.release}`)
})

const [folder, resultFile] = process.argv.slice(2)
assert.ok(folder, "usage: node make.ts OUT")
if (resultFile === undefined) await run(make(folder))
else await run(onNode(folder, "second", writeSecond(resultFile)))
