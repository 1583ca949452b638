/**
 * open.ts [NAME...]: unpacks the archives beside this file into temporary folders, and starts clouds
 * on them. It exits with 0 and a last line "ok ..." if this release finds all that 0.3.0 has stored,
 * and finishes its work.
 */
import type { CloudNodeOptions } from "distri"
import { Cause, Effect, Exit, Layer, Logger, Scope } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { asOperator, node, type OnNode, type Settings } from "./app/node.ts"
import * as History from "./history.ts"
import { freeAddresses, postgresBin, postgresServer, temporaryFolder } from "./machine.ts"
import { deliverTo, type Mailbox } from "./parts/accounts.ts"
import { same } from "./parts/calls.ts"
import { nodeNames, onPostgres, threeNodes } from "./places.ts"

const expected: Record<"three" | "postgres", History.Stored> = JSON.parse(
  fs.readFileSync(path.join(import.meta.dirname, "expected.json"), "utf8")
)

const unpack = Effect.fnUntraced(function* (name: keyof typeof expected) {
  const folder = yield* temporaryFolder
  const archive = path.join(import.meta.dirname, `${name}.tar.gz`)
  execFileSync("tar", ["--no-same-owner", "-xzf", archive, "-C", folder])
  return folder
})

/** An effect, so that each start takes new ports. */
type Places = Effect.Effect<ReadonlyArray<CloudNodeOptions<unknown>>>

/** Starts the nodes, runs the program on the first, and stops them all at once. */
const onCloud = Effect.fnUntraced(function* (
  places: Places,
  settings: Settings,
  program: Effect.Effect<void, unknown, OnNode>
) {
  // One after the other, the last node would wait for a majority that is gone.
  const together = yield* Scope.fork(yield* Effect.scope, "parallel")
  const nodes = yield* Effect.forEach(
    yield* places,
    (place) => Layer.buildWithScope(node(place, settings), together),
    { concurrency: "unbounded" }
  )
  yield* Effect.provideContext(asOperator(program), nodes[0]!)
}, Effect.scoped)

const startTwice = Effect.fnUntraced(function* (
  folder: string,
  places: Places,
  stored: History.Stored
) {
  const mailbox: Mailbox = []
  const settings = { folder, isMaking: false, mail: deliverTo(mailbox) }
  yield* onCloud(places, { ...settings, migrates: false }, History.firstStart(stored, mailbox))
  yield* onCloud(places, { ...settings, migrates: true }, History.secondStart(stored, mailbox))
})

const three = Effect.gen(function* () {
  const folder = yield* unpack("three")
  const places = Effect.map(freeAddresses(nodeNames.length), (all) => threeNodes(folder, all))
  yield* startTwice(folder, places, expected.three)

  // A node that quarantines its data gets it from the others, and would pass every other check.
  same("the quarantined files", fs.globSync("**/*damaged*", { cwd: folder }), [])
})

const postgres = Effect.gen(function* () {
  const folder = yield* unpack("postgres")
  const { url, sql } = yield* postgresServer
  sql(fs.readFileSync(path.join(folder, "dump.sql"), "utf8"))
  yield* startTwice(folder, Effect.succeed([onPostgres(url)]), expected.postgres)
})

/** PostgreSQL comes first, since its setup blocks the thread. */
const checks: Record<string, Effect.Effect<void, unknown, Scope.Scope>> = { postgres, three }

const wanted = process.argv.slice(2)
for (const name of wanted) assert.ok(name in checks, `there is no archive ${name}`)
// Without names, a machine that lacks PostgreSQL leaves it out, and the last line shows that.
const possible = Object.keys(checks).filter((name) => name !== "postgres" || postgresBin)
const chosen = wanted.length > 0 ? wanted : possible

const failed: Array<string> = []

const run = async (name: string) => {
  // A cloud that was killed has things to warn of, so its log is shown only after a failure.
  const logged: Array<string> = []
  const logger = Logger.map(Logger.formatSimple, (line) => logged.push(line.slice(0, 500)))
  const exit = await checks[name]!.pipe(
    Effect.scoped,
    Effect.timeout("280 seconds"),
    Effect.provide(Logger.layer([logger])),
    Effect.runPromiseExit
  )
  if (Exit.isSuccess(exit)) {
    console.log(`${name}: opened`)
  } else {
    failed.push(name)
    console.log(logged.slice(-20).join("\n"))
    console.log(`WRONG ${name}: ${Cause.pretty(exit.cause).slice(0, 5000)}`)
  }
}

// The clouds mostly wait for leases and timers, so they run at the same time.
await Promise.all(chosen.map(run))

if (failed.length > 0) console.log(`not as they were: ${failed.join(" ")}`)
else console.log(`ok ${chosen.join(" ")}: all unfinished work has finished once`)
process.exit(failed.length === 0 ? 0 : 1)
