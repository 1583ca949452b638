/**
 * make.ts OUT: makes the archives and expected.json. It runs once, in a project that has the
 * package of the release that they stand for.
 *
 * Each node is a child process, so that it can be killed with SIGKILL. The first one also writes
 * the history, and sends what it has stored to this process.
 */
import { type Address, Backup, CloudNode, Database } from "distri"
import { DistriNode } from "distri/node"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import * as path from "node:path"
import { asOperator, node } from "./app/node.ts"
import { napMs } from "./app/runs.ts"
import * as History from "./history.ts"
import { freeAddresses, manifest, postgresServer, temporaryFolder } from "./machine.ts"
import * as Backups from "./parts/backups.ts"
import { same } from "./parts/calls.ts"
import * as Runs from "./parts/runs.ts"
import { nodeNames, onPostgres, schema, threeNodes, useCloudKey, useNoKey } from "./places.ts"

/** What a child process is told. It has either `addresses` or the `url` of PostgreSQL. */
interface Task {
  readonly folder: string
  readonly index: number
  readonly addresses?: ReadonlyArray<Address.Address>
  readonly url?: string
}

const filesIn = (folder: string, pattern: string) =>
  fs.globSync(pattern, { cwd: folder }).toSorted()

/** Changes a large document until no node has a segment left with the entries written so far. */
const pushIntoSnapshots = Effect.fnUntraced(function* (folder: string) {
  const { execute } = (yield* Database).documents
  const collection = "padding"
  const old = filesIn(folder, "*/*.wal")
  yield* execute({ _tag: "CreateCollection", collection })
  for (let count = 0; old.some((file) => fs.existsSync(path.join(folder, file))); count++) {
    assert.ok(count < 2000, "no snapshot was taken")
    const set = { count, text: "p".repeat(200_000) }
    yield* execute({ _tag: "UpdateDocument", collection, id: "padding", set, upsert: true })
  }
  yield* execute({ _tag: "DeleteCollection", collection })
})

/** Each round is followed by a scheduled backup. */
const writeHistory = Effect.fnUntraced(function* ({ folder, addresses }: Task) {
  const nodes = addresses ?? [(yield* CloudNode).address]
  const nextBackup = Effect.suspend(() => Backups.takenAfter(Date.now() + 1000, nodes))

  const first = yield* History.write(1)
  if (addresses !== undefined) yield* pushIntoSnapshots(folder)
  yield* nextBackup
  const snapshots = filesIn(folder, "*/*.snap*")

  const second = yield* History.write(2)
  const left = yield* History.leave([first, second])
  yield* nextBackup
  for (const { runs } of left.rounds) yield* Runs.checkLeft(runs)
  assert.ok(addresses === undefined || snapshots.length >= nodeNames.length)
  same("the snapshots, which must lack round 2", filesIn(folder, "*/*.snap*"), snapshots)
  return left
})

const runNode = (task: Task) => {
  const { folder, index, addresses, url } = task
  const place = addresses === undefined ? onPostgres(url!) : threeNodes(folder, addresses)[index]!
  const program = Effect.gen(function* () {
    if (index === 0) process.send!(yield* asOperator(writeHistory(task)))
    return yield* (yield* CloudNode).halted
  })
  return Effect.provide(program, node({ folder, place, isMaking: true }))
}

/** Runs a node for each task until the history is written, and kills them all at once. */
const writeAndKill = Effect.fnUntraced(function* (tasks: ReadonlyArray<Task>) {
  const startedAtMs = Date.now()
  const left = yield* Effect.promise(async () => {
    const children = tasks.map((task) =>
      fork(import.meta.filename, ["--node", JSON.stringify(task)])
    )
    const exits = children.map((child) => once(child, "exit"))
    const [message] = await Promise.race([once(children[0]!, "message"), ...exits])
    for (const child of children) child.kill("SIGKILL")
    await Promise.all(exits)
    assert.ok(message?.rounds, "a node has ended before the history was written")
    return message
  })
  const killedAtMs = Date.now()
  assert.ok(killedAtMs - startedAtMs < napMs, "some runs may have woken; try again")

  const backups = yield* Backups.list(tasks[0]!.folder)
  assert.equal(backups.length, 2)
  return { ...left, backups, killedAtMs } as History.Stored
})

/** No file has the receipt of a sealed outcome, though some have those of the others. */
const checkSealed = (folder: string, { rounds }: History.Stored) => {
  const contents = fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => fs.readFileSync(path.join(entry.parentPath, entry.name)))
  const shows = (text: string) => contents.some((bytes) => bytes.includes(text))
  for (const { outcomes } of rounds) {
    for (const { receipt } of Object.values(outcomes.open)) assert.ok(shows(receipt))
    for (const { receipt } of Object.values(outcomes.sealed)) assert.ok(!shows(receipt))
  }
}

const pack = (folder: string, archive: string) => {
  const anonymous = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
  execFileSync("tar", ["-C", folder, ...anonymous, "-I", "gzip -9n", "-cf", archive, "."])
}

const makeThree = Effect.fnUntraced(function* (archive: string) {
  useCloudKey()
  const folder = yield* temporaryFolder
  const addresses = yield* freeAddresses(nodeNames.length)
  const stored = yield* writeAndKill(nodeNames.map((_, index) => ({ folder, index, addresses })))
  checkSealed(folder, stored)
  pack(folder, archive)

  for (const name of nodeNames) {
    const { backup } = yield* Backup.openFolder(path.join(folder, name))
    same(`the language of ${name}`, (yield* backup).state.language, 4)
  }
  return stored
}, Effect.scoped)

const makePostgres = Effect.fnUntraced(function* (archive: string) {
  useNoKey()
  const folder = yield* temporaryFolder
  const { url, sql, dump } = yield* postgresServer
  const stored = yield* writeAndKill([{ folder, index: 0, url }])
  same("the format", sql(`select format from ${schema}.cloud`), "2")
  same("the language", sql(`select max(language) from ${schema}.commits`), "4")

  // An older psql does not know `\restrict`.
  const text = dump(schema).replaceAll(/^\\(un)?restrict .*\n/gm, "")
  fs.writeFileSync(path.join(folder, "dump.sql"), text)
  checkSealed(folder, stored)
  pack(folder, archive)
  return stored
}, Effect.scoped)

const make = Effect.fnUntraced(function* (out: string) {
  fs.mkdirSync(out, { recursive: true })
  const expected = {
    release: manifest.version,
    three: yield* makeThree(path.resolve(out, "three.tar.gz")),
    postgres: yield* makePostgres(path.resolve(out, "postgres.tar.gz"))
  }
  fs.writeFileSync(path.join(out, "expected.json"), `${JSON.stringify(expected, null, 2)}\n`)
  console.log(`ok made by ${expected.release}; it opens in ${napMs / 1000} s, when the naps end`)
}, Effect.provide(DistriNode.layer))

const [first, task] = process.argv.slice(2)
assert.ok(first, "usage: node make.ts OUT")
if (first === "--node") DistriNode.runMain(runNode(JSON.parse(task!)))
else await Effect.runPromise(make(first))
