/**
 * open.ts: unpacks jetstream.tar.gz into a temporary folder, runs a node on it, and compares what it holds with
 * expected.json. Exit 0 and a last line "ok jetstream..." if this release reads it.
 */
import { Backup, type Client } from "distri"
import { Effect, Logger } from "effect"
import * as assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { eventually, fails, has, run } from "../../2026-12-27/api/support.ts"
import { Book, cached, consume, consumers, keyed, row, rowCount, seenBy } from "../../2026-12-27/format/bank.ts"
import { clientWith, cluster, contents, far, key } from "../../2026-12-27/format/common.ts"
import { natsProgram, natsServer, root, startNode, unpack } from "./common.ts"

if (spawnSync(natsProgram, ["--version"]).status !== 0) {
  console.log("ok, but the archive is left out: there is no nats-server")
  process.exit(0)
}
const { collections, events, rounds, version } = JSON.parse(fs.readFileSync(path.join(import.meta.dirname, "expected.json"), "utf8"))
const timeout = "30 seconds"
unpack("jetstream.tar.gz")

const outcomesStay = Effect.fnUntraced(function* (web: Client["Service"]) {
  for (const [round, { outcomes }] of Object.entries<any>(rounds)) assert.deepEqual({ [round]: yield* keyed(web, Number(round)) }, { [round]: outcomes })
})

/** Each consumer has had each old event once, in order, with its id and time; and then the two of one new mutation. */
const consumersEnd = Effect.fnUntraced(function* (web: Client["Service"]) {
  for (const name of consumers) {
    yield* eventually(seenBy(web, name), (seen) => / new, then$/.test(seen.at(-1) ?? ""))
    has(yield* seenBy(web, name), [...events, / new, first$/, / new, then$/], `the events of ${name}`)
  }
})

const behaves = Effect.fnUntraced(function* (web: Client["Service"]) {
  const { call, documents } = web
  yield* outcomesStay(web)
  yield* fails("InvalidPayload|IdempotencyKeyReused", call(Book, { note: "another call", on: far }, { idempotencyKey: "fixture/1", timeout }))
  // None of those calls has written.
  for (const [name, stored] of Object.entries<any>(collections)) {
    assert.deepEqual({ [name]: yield* contents(documents, name) }, { [name]: stored.documents })
    has(yield* documents.describe!(name), stored.definition, name)
  }
  for (const [round, { cache }] of Object.entries<any>(rounds)) {
    const items = `items-${round}`
    has(yield* documents.explain({ collection: items, filter: { n: { $gte: 45 } } }), { index: "n", matched: 5 })
    yield* fails("DuplicateKey", documents.execute({ _tag: "AddDocument", collection: items, document: { n: 3 } }))
    has((yield* documents.builds!())!.find(({ collection }) => collection === items), { failure: {} }, `the failed build of ${items}`)
    assert.deepEqual({ remaining: yield* consume(web, Number(round)), cache: yield* cached(web, Number(round)) }, { remaining: [1, 1], cache })
  }
  yield* call(Book, { note: "new", on: far }, { timeout })
  yield* consumersEnd(web)

  // Nobody asks for the index again: the cloud has to go on with the build.
  yield* eventually(documents.builds!({ timeout }), (all) => all!.every(({ collection }) => collection !== "rows"))
  assert.deepEqual((yield* contents(documents, "rows")).map(({ document }) => document), Array.from({ length: rowCount }, (_, n) => row(n)))
  for (const n of [0, 99, 1500, rowCount - 1]) has(yield* documents.explain({ collection: "rows", filter: { tags: n } }), { index: "tags", matched: 1 })
})

const program = Effect.gen(function* () {
  const nats = yield* natsServer
  const { JetStreamBackup } = yield* Effect.promise(() => import("distri/jetstream"))
  // Taking a backup appends to the log, so its version and digest differ each time.
  const backup = yield* Backup.read(JetStreamBackup.take(nats))
  assert.deepEqual([backup.cluster, backup.version >= version], [cluster, true])
  const client = Effect.flatMap(startNode(nats), (address) => clientWith(key(root, "web"), [address]))
  yield* Effect.scoped(Effect.flatMap(client, behaves))
  // Another start, on what this release has written meanwhile.
  yield* Effect.scoped(Effect.flatMap(client, (web) => Effect.andThen(outcomesStay(web), consumersEnd(web))))
})

// The node logs errors that belong to the fixture, such as a stored defect. So its log is shown only after a failure.
const logged: Array<string> = []
const logger = Logger.layer([Logger.map(Logger.formatSimple, (line) => logged.push(line.slice(0, 500)))])
await run(program.pipe(Effect.timeout("240 seconds"), Effect.provide(logger))).catch((error) => {
  console.log([...logged.slice(-20), `WRONG jetstream: ${String(error?.stack ?? error).slice(0, 5000)}`, "not as they were: jetstream"].join("\n"))
  process.exit(1)
})
console.log(`ok jetstream: ${Object.values<any>(collections).reduce((sum, { documents }) => sum + documents.length, rowCount)} documents as they were`)
