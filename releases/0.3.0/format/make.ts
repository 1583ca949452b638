/**
 * make.ts OUT: makes the archives and expected.json. It runs once, in a project that has the
 * package of the release that they stand for.
 *
 * Each node is a child process, so that it can be killed with SIGKILL. The first one also writes
 * the history, and sends what it has stored to this process.
 */
import { type Address, Backup, CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Stream } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import * as path from "node:path"
import { asOperator, node } from "./app/node.ts"
import * as History from "./history.ts"
import { distri, freeAddresses, manifest, postgresServer, temporaryFolder } from "./machine.ts"
import { deliverUnreliablyTo, type Mailbox } from "./parts/accounts.ts"
import { nodeNames, onPostgres, schema, threeNodes } from "./places.ts"
import { checkUnfinished } from "./unfinished.ts"

/** What a child process is told. It has either `addresses` or the `url` of PostgreSQL. */
interface Task {
  readonly folder: string
  readonly index: number
  readonly addresses?: ReadonlyArray<Address.Address>
  readonly url?: string
}

const pack = (folder: string, archive: string) => {
  const anonymous = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
  execFileSync("tar", ["-C", folder, ...anonymous, "-I", "gzip -9n", "-cf", archive, "."])
}

const runNode = ({ folder, index, addresses, url }: Task) => {
  const place = addresses === undefined ? onPostgres(url!) : threeNodes(folder, addresses)[index]!
  const mailbox: Mailbox = []
  const program = Effect.gen(function* () {
    if (index === 0) process.send!(yield* History.write(mailbox))
    return yield* (yield* CloudNode).halted
  })
  const settings = { folder, isMaking: true, migrates: false, mail: deliverUnreliablyTo(mailbox) }
  return Effect.provide(asOperator(program), node(place, settings))
}

/** Runs a node for each task until the history is written, and kills them all at once. */
const writeAndKill = (tasks: ReadonlyArray<Task>) =>
  Effect.promise(async (): Promise<History.Stored> => {
    const children = tasks.map((task) =>
      fork(import.meta.filename, ["--node", JSON.stringify(task)])
    )
    const exits = children.map((child) => once(child, "exit"))
    const [message] = await Promise.race([once(children[0]!, "message"), ...exits])
    for (const child of children) child.kill("SIGKILL")
    await Promise.all(exits)
    assert.ok(message?.runs, "a node has ended before the history was written")
    return message
  })

const makeThree = Effect.fnUntraced(function* (archive: string) {
  const folder = yield* temporaryFolder
  const addresses = yield* freeAddresses(nodeNames.length)
  const stored = yield* writeAndKill(nodeNames.map((_, index) => ({ folder, index, addresses })))
  pack(folder, archive)

  for (const name of nodeNames) {
    console.log(`the folder of ${name} has`)
    const { backup } = yield* Backup.openFolder(path.join(folder, name))
    checkUnfinished(yield* backup, stored)
  }
  return stored
}, Effect.scoped)

const makePostgres = Effect.fnUntraced(function* (archive: string) {
  const folder = yield* temporaryFolder
  const { url, dump } = yield* postgresServer
  const stored = yield* writeAndKill([{ folder, index: 0, url }])

  // An older psql does not know `\restrict`.
  const text = dump(schema).replaceAll(/^\\(un)?restrict .*\n/gm, "")
  fs.writeFileSync(path.join(folder, "dump.sql"), text)
  pack(folder, archive)

  console.log("PostgreSQL has")
  const copy = path.join(folder, "copy")
  yield* distri("engine", "copy", "--from", `${url}?schema=${schema}`, "--to", copy)
  const file = path.join(copy, "restore.backup")
  checkUnfinished(yield* Backup.read(Stream.make(fs.readFileSync(file)), file), stored)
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
  console.log(`ok made by ${expected.release}; the last email is due in a minute`)
}, Effect.provide(DistriNode.layer))

const [first, task] = process.argv.slice(2)
assert.ok(first, "usage: node make.ts OUT")
if (first === "--node") DistriNode.runMain(runNode(JSON.parse(task!)))
else await Effect.runPromise(make(first))
