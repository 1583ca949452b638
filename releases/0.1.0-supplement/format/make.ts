/** make.ts OUT: makes jetstream.tar.gz and expected.json. Run once, at the release they stand for. */
import { jetstreamManager } from "@nats-io/jetstream"
import { connect } from "@nats-io/transport-node"
import { Backup, type Client, IndexBuilds } from "distri"
import { JetStreamBackup } from "distri/jetstream"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { eventually, fails, has, run } from "../../2026-12-27/api/support.ts"
import { Book, cached, consume, consumers, keyed, row, rowCount, seenBy } from "../../2026-12-27/format/bank.ts"
import { clientWith, contents, far, key, plain } from "../../2026-12-27/format/common.ts"
import { natsServer, root, startNode } from "./common.ts"

const write = Effect.fnUntraced(function* (web: Client["Service"], round: number) {
  const { call, documents } = web
  const outcomes = yield* keyed(web, round)
  has(outcomes, { success: { receipt: String }, error: { error: "Declined" }, defect: { error: "ServiceFailed" }, longKey: { id: String }, generatedKey: { id: String }, ada: { id: String }, bob: { id: String } })
  // Calls at once, under keys that the client generates.
  yield* Effect.forEach([1, 2, 3, 4, 5, 6], (n) => call(Book, { note: `together ${round}.${n}`, on: far }), { concurrency: "unbounded" })
  assert.deepEqual(yield* consume(web, round), [2, 2])

  // Indexes that are built in steps: one succeeds, and one fails.
  const collection = `items-${round}`
  yield* documents.execute({ _tag: "CreateCollection", collection })
  yield* documents.execute({ _tag: "Batch", operations: Array.from({ length: 60 }, (_, n) => ({ _tag: "AddDocument", collection, document: { _id: `i${n}`, n, name: `item ${n % 5}`, until: far } }) as const) })
  yield* IndexBuilds.run(documents, { _tag: "CreateIndex", collection, index: { name: "n", keys: ["n"], unique: true } })
  yield* fails("DuplicateKey", IndexBuilds.run(documents, { _tag: "CreateIndex", collection, index: { name: "name", keys: ["name"], unique: true } }))
  yield* documents.execute({ _tag: "DeleteDocuments", collection, filter: { n: { $in: Array.from({ length: 1500 }, (_, n) => 50 + n) } } })
  return { outcomes, cache: yield* cached(web, round) }
})

const catchesUp = (web: Client["Service"], name: string) =>
  Effect.flatMap(web.documents.count("entries"), (count) => eventually(seenBy(web, name), ({ length }) => length === 2 * count))

const expected = await run(Effect.gen(function* () {
  const nats = yield* natsServer
  const connection = yield* Effect.acquireRelease(Effect.promise(() => connect({ servers: nats.servers })), (made) => Effect.promise(() => made.close()))
  const stream = Effect.promise(async () => (await (await jetstreamManager(connection)).streams.info(nats.stream)).state)

  // Round 1 ends up in a snapshot: a large document changes until the stream has dropped the entries of that round.
  const first = yield* Effect.scoped(Effect.gen(function* () {
    const web = yield* clientWith(key(root, "web"), [yield* startNode(nats, { isMaking: true })])
    const round = yield* write(web, 1)
    for (const name of consumers) yield* catchesUp(web, name)
    const end = (yield* stream).last_seq
    yield* web.documents.execute({ _tag: "CreateCollection", collection: "pad" })
    for (let n = 0; (yield* stream).first_seq <= end; n++) {
      assert.ok(n < 2000, "no snapshot was taken")
      yield* web.documents.execute({ _tag: "UpdateDocument", collection: "pad", id: "pad", set: { pad: "p".repeat(200_000), n }, upsert: true })
    }
    yield* web.documents.execute({ _tag: "DeleteCollection", collection: "pad" })
    return round
  }))

  // Round 2 stays in the log. `absent` does not run, and `stuck` fails on the second event of one mutation.
  const before = yield* stream
  const stored = yield* Effect.scoped(Effect.gen(function* () {
    const web = yield* clientWith(key(root, "web"), [yield* startNode(nats, { isMaking: true, running: ["current", "stuck"] })])
    const { documents } = web
    yield* web.call(Book, { note: "stuck here", on: far })
    const rounds = { 1: first, 2: yield* write(web, 2) }
    yield* catchesUp(web, "current")
    yield* eventually(seenBy(web, "stuck"), (events) => events.at(-1)!.endsWith("stuck here, first"))
    const collections: Record<string, unknown> = {}
    for (const name of ["entries", "items-1", "items-2"]) collections[name] = { definition: plain(yield* documents.describe!(name)), documents: yield* contents(documents, name) }
    const events = yield* seenBy(web, "current")

    // The node stops while it builds an index.
    yield* documents.execute({ _tag: "CreateCollection", collection: "rows" })
    for (let from = 0; from < rowCount; from += 100)
      yield* documents.execute({ _tag: "Batch", operations: Array.from({ length: 100 }, (_, n) => ({ _tag: "AddDocument", collection: "rows", document: row(from + n) }) as const) })
    yield* documents.execute({ _tag: "CreateIndex", collection: "rows", index: { name: "tags", keys: ["tags"] }, background: true })
    yield* Effect.repeat(documents.builds!(), { until: (all) => (all?.find(({ collection }) => collection === "rows")?.done ?? Infinity) >= 100 })
    return { rounds, collections, events }
  }))

  const after = yield* stream
  assert.equal(after.first_seq, before.first_seq, "round 2 has to stay in the log")
  const { state, version } = yield* Backup.read(JetStreamBackup.take(nats))
  assert.ok(state.language === 3 && state.builds.some(({ _tag, collection }) => _tag === "Running" && collection === "rows"), "the build has ended before the node; try again")
  console.log(`round 1 ends before entry ${after.first_seq}, the first of the stream; round 2 has the entries ${before.last_seq + 1} to ${after.last_seq}`)
  return { version, ...stored }
}))

const out = process.argv[2]!
fs.mkdirSync(out, { recursive: true })
fs.writeFileSync(path.join(out, "expected.json"), `${JSON.stringify(expected)}\n`)
execFileSync("tar", ["-C", root, "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-I", "gzip -9n", "-cf", path.resolve(out, "jetstream.tar.gz"), "jetstream"])
console.log("ok made jetstream")
