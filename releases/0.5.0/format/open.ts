/** Checks that this release opens the archives whole, and finishes their jobs within the limits. */
import { Backup, Client } from "distri"
import { Duration, Effect, Stream } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri } from "../api/command.ts"
import { onShop, order } from "../api/shop.ts"
import { has, patiently, reaches, run, temporaryFolder } from "../api/support.ts"
import { Articles, Nearest, Notes, onNode, type QueueName, renders, SetPaused } from "./app.ts"
import {
  type Expected,
  nearest,
  note,
  remainingArticles,
  remainingNotes,
  type Stored
} from "./data.ts"
import {
  inFolder,
  offer,
  onPostgres,
  pausedJobs,
  pending,
  storedIn,
  timedJobs,
  traces,
  unpack
} from "./operator.ts"
import { postgresBin, postgresServer } from "./postgres.ts"

const here = import.meta.dirname
const expected: Expected = JSON.parse(fs.readFileSync(path.join(here, "expected.json"), "utf8"))

const realNow = Date.now

/** Sets the date of this process until the scope closes, because stored rates and holds end with time. */
const setDate = ({ timeMs }: Stored, later: Duration.Input) => {
  const offsetMs = timeMs + Duration.toMillis(later) - realNow()
  Date.now = () => realNow() + offsetMs
  return Effect.addFinalizer(() => Effect.sync(() => void (Date.now = realNow)))
}

const searchesVectors = Effect.fnUntraced(function* ({ page, ranking }: Stored) {
  const { call, collection } = yield* Client
  const notes = collection(Notes)
  assert.deepEqual(
    (yield* storedIn("notes")).map(({ _id, embedding, team }) => [
      _id,
      team,
      [...(embedding as Uint8Array)]
    ]),
    remainingNotes.map(({ _id, embedding, team }) => [_id, team, [...embedding]])
  )
  has(yield* notes.explain({ filter: nearest(50) }, patiently), { index: "meaning" })
  has((yield* call(Nearest, { limit: 100 }, patiently)).documents, ranking)
  const rest = yield* call(Nearest, { limit: 100, cursor: page.next }, patiently)
  has(rest.documents, ranking.slice(page.ids.length))

  yield* notes.add(note(50), patiently)
  yield* notes.delete(page.ids[0]!, patiently)
  has((yield* call(Nearest, { limit: 100 }, patiently)).documents, [
    { _id: "050" },
    ...ranking.slice(1)
  ])
})

/** A release may build the index instead of loading its cache, but must find the same. */
const searchesText = Effect.gen(function* () {
  const articles = (yield* Client).collection(Articles)
  has(yield* storedIn("articles"), remainingArticles)
  for (const word of ["w1000", "w1002", "w1007", "w1600", "w2100", "w2149", "rewritten"]) {
    const filter = { $search: { text: word, fields: ["text"] } } as const
    has(yield* articles.explain({ filter }, patiently), { index: "words" })
    has(
      (yield* articles.distinct("_id", filter, patiently)).toSorted(),
      remainingArticles.filter(({ text }) => text.split(" ").includes(word)).map(({ _id }) => _id)
    )
  }
})

/** Waits until a new job of the group `b` has run, beside the group `a`, which must wait. */
const runsOtherGroup = Effect.fnUntraced(function* (queue: QueueName) {
  yield* offer(queue, "b2")
  yield* reaches(
    Effect.map(traces, (all) => all[queue]?.includes("b2")),
    true
  )
})

/** Each step runs once, and both steps of a job have the same idempotency key. */
const finishesRenders = Effect.fnUntraced(function* ({ begun }: Stored) {
  yield* reaches(pending, { renders: [] })
  const steps = (yield* traces).renders!
  const begins = steps.filter((line) => line.startsWith("begin"))
  has([begins.length, begins.slice(0, 2)], [4, begun])
  has(
    steps.toSorted(),
    [...begins, ...begins.map((line) => line.replace("begin", "end"))].toSorted()
  )
  assert.ok(renders.most <= 2, `${renders.most} jobs ran at once, with a limit of 2`)
})

const keepsPauses = Effect.gen(function* () {
  yield* runsOtherGroup("imports")
  has(yield* traces, { mails: undefined, imports: ["b2"] })
  yield* reaches(pending, pausedJobs)
})

const resumes = Effect.gen(function* () {
  has(yield* (yield* Client).call(SetPaused, false, patiently), [true, true])
  yield* reaches(pending, { mails: [], imports: [] })
  const { imports, mails } = yield* traces
  has(imports, ["b2", "a1"])
  // The highest priority, the turns of two groups, and the lowest priority.
  assert.match(mails!.join(" "), /^c1 (a[23] b. a[23] b.|b. a[23] b. a[23]) a1$/)
})

const opens = (stored: Stored) =>
  Effect.all([searchesVectors(stored), finishesRenders(stored), keepsPauses, resumes])

const keepsRates = Effect.gen(function* () {
  yield* runsOtherGroup("tags")
  has(yield* traces, {
    reports: Array(3).fill(String),
    tags: Array(5).fill(String),
    hooks: undefined
  })
  yield* reaches(pending, timedJobs)
})

const finishesTimedJobs = Effect.gen(function* () {
  yield* reaches(pending, { reports: [], tags: [], hooks: [] })
  const { hooks, reports, tags } = yield* traces
  has(
    [reports, tags, hooks].map((lines) => lines!.toSorted().join(" ")),
    ["a1 a2 a3 a4", "a1 a2 a3 a4 b1 b2", "a1 a2"]
  )
})

const folder = Effect.gen(function* () {
  const cwd = unpack(here, "folder")
  const stored = expected.folder
  yield* setDate(stored, "1 hour")
  yield* onNode(inFolder(cwd), "later", Effect.all([searchesText, opens(stored), keepsRates]))
  yield* setDate(stored, "2 days")
  yield* onNode(inFolder(cwd), "later", finishesTimedJobs)
  assert.deepEqual(fs.globSync("data/**/*damaged*", { cwd }), [])
})

const postgres = Effect.gen(function* () {
  const { sql, url } = yield* postgresServer
  sql(fs.readFileSync(path.join(unpack(here, "postgres"), "dump.sql"), "utf8"))
  yield* onNode(onPostgres(url), "later", opens(expected.postgres))
})

const restoredOrders = Effect.fnUntraced(function* (storage: string, ...flags: Array<string>) {
  const data = temporaryFolder()
  yield* Effect.promise(() => distri(["restore", storage, "--data", data, ...flags]))
  const file = fs.readFileSync(path.join(data, "restore.backup"))
  const { collections } = yield* Backup.read(Stream.make(file))
  return yield* Stream.runCollect(collections.find(({ name }) => name === "orders")!.documents)
})

/** A restore takes the abandoned history only by name, and the node starts without `DISTRI_ABANDON`. */
const abandoned = Effect.gen(function* () {
  const shop = unpack(here, "abandoned")
  const storage = path.join(shop, "storage")
  const backups = yield* Effect.promise(() => distri(["restore", storage]))
  const [first] = backups
    .map(({ restorable }) => restorable)
    .toSorted((a, b) => a.from.version - b.from.version)
  has(yield* restoredOrders(storage, "--history", first.history), [
    { _id: "kept" },
    { _id: "lost" }
  ])
  has(yield* restoredOrders(storage), [{ _id: "kept" }, { _id: "new" }])
  has(yield* onShop(shop, order("later")), ["kept", "later", "new"])
})

// A machine that lacks PostgreSQL leaves it out, and the last line shows that.
const checks = { folder, ...(postgresBin && { postgres }), abandoned }
for (const [name, check] of Object.entries(checks)) {
  console.log(`checking ${name}`)
  await run<void, unknown>(check)
}
console.log(`ok ${Object.keys(checks).join(" ")}: all jobs have finished once, within their limits`)
