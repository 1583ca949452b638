/**
 * Writes the archives `folder`, `postgres` and `move`, and `expected.json`. It is the model for the next release's
 * record; `releases/README.md` says how to run it with a release's own package.
 *
 *   node record.ts OUT
 *
 * Each node is a child process, so that it can be killed with SIGKILL.
 */
import { DistriNode } from "distri/node"
import { PostgresEngine } from "distri/postgres"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { launch, withChannel } from "../../../packages/harness/launch.ts"
import { newFolder } from "../../../packages/harness/newFolder.ts"
import * as Postgres from "../../../packages/harness/postgres/Postgres.ts"
import { addresses, alone, onCloud } from "../shared/cloud.ts"
import { commandFile } from "../shared/command.ts"
import { log, schema, wiki } from "./app.ts"
import * as History from "./history.ts"

/** `where` is a data folder, or the URL of PostgreSQL. */
const runNode = (where: string) => {
  const place = where.startsWith("postgres:")
    ? { engine: PostgresEngine.layer({ url: where, schema }) }
    : { data: where, log }
  const program = Effect.gen(function* () {
    process.send!({ stored: yield* History.write, address: (yield* addresses)[0] })
    return yield* Effect.never
  })
  return onCloud(wiki({ isRecording: true }), alone(place), program)
}

const writeAndKill = (where: string, beforeKill = async (_address: string) => {}) =>
  Effect.promise(async () => {
    const node = launch(process.execPath, [import.meta.filename, "--node", where], {
      stdio: withChannel
    })
    try {
      const { address, stored } = (await node.nextMessage()) as {
        address: string
        stored: History.Stored
      }
      await beforeKill(address)
      return { ...stored, killedAtMs: Date.now() }
    } finally {
      await node.stop()
    }
  })

const dump = Effect.fnUntraced(function* (url: string, folder: string) {
  const { stdout } = yield* Postgres.runProgram("pg_dump", `--schema=${schema}`, "--no-owner", url)
  // Older versions of psql reject these lines.
  fs.writeFileSync(path.join(folder, "dump.sql"), stdout.replaceAll(/^\\(un)?restrict .*\n/gm, ""))
})

const folder = (into: string) => writeAndKill(path.join(into, "data"))

const postgres = Effect.fnUntraced(function* (into: string) {
  const { url } = yield* Postgres.start()
  const stored = yield* writeAndKill(url)
  yield* dump(url, into)
  return stored
})

/** Kills `distri engine move` when it begins to copy, and then the node. */
const move = Effect.fnUntraced(function* (into: string) {
  const { sql, url } = yield* Postgres.start()
  const stored = yield* writeAndKill(path.join(into, "data"), async (address) => {
    const args = ["engine", "move", "--to", `${url}?schema=${schema}`, "--address", address]
    const command = launch(process.execPath, [commandFile, ...args], { stdio: "pipe" })
    await command.printed(/copying to/)
    await command.stop()
  })
  const [server] = yield* sql(
    `select system_identifier::text as id, to_regclass('${schema}.cloud')::text as copy from pg_control_system()`
  )
  assert.equal(server!["copy"], null, "the copy was committed before the kill; try again")
  yield* dump(url, into)
  return { ...stored, systemIdentifier: server!["id"] }
})

const record = Effect.fnUntraced(function* (out: string) {
  fs.mkdirSync(out, { recursive: true })
  const expected: Record<string, unknown> = {}
  for (const [name, write] of Object.entries({ folder, postgres, move })) {
    const into = yield* newFolder
    expected[name] = yield* Effect.scoped(write(into))
    const anonymous = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
    const archive = path.resolve(out, `${name}.tar.gz`)
    execFileSync("tar", ["-C", into, ...anonymous, "-I", "gzip -9n", "-cf", archive, "."])
  }
  fs.writeFileSync(path.join(out, "expected.json"), `${JSON.stringify(expected, null, 2)}\n`)
})

// A failed job stores its stack, which has the paths of this machine.
Error.stackTraceLimit = 0
process.env["DISTRI_SECRET"] = "Zk3vQ8pX1mB7rT5yH2nC9wL4dF6sJ0aE"

const [first, where] = process.argv.slice(2)
assert.ok(first, "usage: node record.ts OUT")
const program = first === "--node" ? runNode(where!) : Effect.scoped(record(first))
await Effect.runPromise(Effect.provide(program, DistriNode.layer))
