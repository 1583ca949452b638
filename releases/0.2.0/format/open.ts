/**
 * open.ts [NAME...]: unpacks the archives beside this file into temporary folders, starts clouds on
 * them, and compares those with expected.json. It exits with 0 and a last line "ok ..." if this
 * release finds all that 0.2.0 has stored, and finishes its work.
 */
import { type Address, Backup, CloudNode, type CloudNodeOptions } from "distri"
import { DistriNode } from "distri/node"
import { Cause, Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { asOperator, node, type OnNode } from "./app/node.ts"
import * as History from "./history.ts"
import { distri, freeAddresses, postgresBin, postgresServer, temporaryFolder } from "./machine.ts"
import * as Backups from "./parts/backups.ts"
import { same } from "./parts/calls.ts"
import * as Documents from "./parts/documents.ts"
import { nodeNames, oneNode, onPostgres, schema, threeNodes } from "./places.ts"
import { useCloudKey, useNoKey } from "./places.ts"

const expected: Record<"three" | "postgres", History.Stored> = JSON.parse(
  fs.readFileSync(path.join(import.meta.dirname, "expected.json"), "utf8")
)

const unpack = Effect.fnUntraced(function* (name: keyof typeof expected) {
  const folder = yield* temporaryFolder
  const archive = path.join(import.meta.dirname, `${name}.tar.gz`)
  execFileSync("tar", ["--no-same-owner", "-xzf", archive, "-C", folder])
  return folder
})

/** Starts the nodes, runs the program on the first, and stops them all at once. */
const onCloud = Effect.fnUntraced(function* <A, E>(
  folder: string,
  places: ReadonlyArray<CloudNodeOptions<unknown>>,
  program: (addresses: ReadonlyArray<Address.Address>) => Effect.Effect<A, E, OnNode>
) {
  // One after the other, the last node would wait for a majority that is gone.
  const together = yield* Scope.fork(yield* Effect.scope, "parallel")
  const nodes = yield* Effect.forEach(
    places,
    (place) => Layer.buildWithScope(node({ folder, place, isMaking: false }), together),
    { concurrency: "unbounded" }
  )
  const addresses = nodes.map((context) => Context.get(context, CloudNode).address)
  return yield* Effect.provideContext(asOperator(program(addresses)), nodes[0]!)
}, Effect.scoped)

/** A cloud that goes on in its own storage also makes up for the backup that it has missed. */
const resume = (stored: History.Stored) =>
  Effect.fnUntraced(function* (addresses: ReadonlyArray<Address.Address>) {
    const count = yield* History.check(stored)
    yield* History.goOn(stored)
    yield* Backups.takenAfter(stored.killedAtMs + 30_000, addresses)
    return count
  })

const three = Effect.gen(function* () {
  const stored = expected.three

  // Each folder by itself has round 1 in its snapshot, and round 2 in its log.
  const copy = yield* unpack("three")
  for (const name of nodeNames) {
    yield* Backup.openFolder(path.join(copy, name)).pipe(
      Effect.flatMap(({ backup }) => backup),
      Effect.flatMap((backup) => Documents.checkBackup(backup, stored.documents)),
      Effect.scoped,
      Effect.provide(DistriNode.layer)
    )
  }

  const folder = yield* unpack("three")
  const addresses = yield* freeAddresses(nodeNames.length)
  const count = yield* onCloud(folder, threeNodes(folder, addresses), resume(stored))

  // A node that sets its data aside gets it from the others, and would pass every other check.
  same("the files that are set aside", fs.globSync("**/*damaged*", { cwd: folder }), [])
  return count
})

const backup = Effect.gen(function* () {
  const stored = expected.three
  const folder = yield* unpack("three")
  yield* Backups.check(folder, stored.backups)

  const data = path.join(folder, "restored")
  yield* distri("restore", path.join(folder, "storage"), "--data", data)
  const count = yield* onCloud(folder, [oneNode(data)], () =>
    Effect.tap(History.check(stored), History.goOn(stored))
  )
  yield* onCloud(folder, [oneNode(data)], () => History.checkFinished(stored))
  return count
})

const postgres = Effect.gen(function* () {
  const stored = expected.postgres
  const folder = yield* unpack("postgres")
  yield* Backups.check(folder, stored.backups)
  const newest = yield* Backups.read(folder, stored.backups.at(-1)!.file)
  yield* Documents.checkBackup(newest, stored.documents)

  const { url, sql } = yield* postgresServer
  sql(fs.readFileSync(path.join(folder, "dump.sql"), "utf8"))
  // Here an idempotency key lasts for a day of the calendar, so each gets its age at the kill.
  const nowMs = "(extract(epoch from now()) * 1000)::bigint"
  sql(`update ${schema}.keys set time_ms = time_ms + ${nowMs} - ${stored.killedAtMs}`)

  const count = yield* onCloud(folder, [onPostgres(url)], resume(stored))
  yield* onCloud(folder, [onPostgres(url)], () => History.checkFinished(stored))
  return count
})

/** Each returns the number of documents that it has compared. */
const checks: Record<string, Effect.Effect<number, unknown, Scope.Scope>> = {
  three,
  backup,
  postgres
}

const wanted = process.argv.slice(2)
for (const name of wanted) assert.ok(name in checks, `there is no archive ${name}`)
// Without names, a machine that lacks PostgreSQL leaves it out, and the last line shows that.
const possible = Object.keys(checks).filter((name) => name !== "postgres" || postgresBin)
const chosen = wanted.length > 0 ? wanted : possible

let total = 0
const failed: Array<string> = []

const run = async (name: string) => {
  if (!chosen.includes(name)) return
  // A cloud that was killed has things to warn of, so its log is shown only after a failure.
  const logged: Array<string> = []
  const logger = Logger.map(Logger.formatSimple, (line) => logged.push(line.slice(0, 500)))
  const exit = await checks[name]!.pipe(
    Effect.scoped,
    Effect.timeout("240 seconds"),
    Effect.provide(Logger.layer([logger])),
    Effect.runPromiseExit
  )
  if (Exit.isSuccess(exit)) {
    total += exit.value
    console.log(`${name}: opened, ${exit.value} documents`)
  } else {
    failed.push(name)
    console.log(logged.slice(-20).join("\n"))
    console.log(`WRONG ${name}: ${Cause.pretty(exit.cause).slice(0, 5000)}`)
  }
}

// The key is one for the whole process, so only these two can share their waits.
useCloudKey()
await Promise.all([run("three"), run("backup")])
useNoKey()
await run("postgres")

if (failed.length > 0) console.log(`not as they were: ${failed.join(" ")}`)
else console.log(`ok ${chosen.join(" ")}: ${total} documents as they were`)
process.exit(failed.length === 0 ? 0 : 1)
