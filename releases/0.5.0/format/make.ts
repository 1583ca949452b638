/**
 * make.ts OUT: writes the archives and expected.json, and verifies the archives. It reads the
 * internals of 0.5.0, so it runs only with that package, and a later release need not compile it.
 */
import { Backup, Client, Database } from "distri"
import { Tree } from "distri/store"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { execFileSync, spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { manifest } from "../api/command.ts"
import { onShop, order, refusal, setBack } from "../api/shop.ts"
import { has, patiently, reaches, run, temporaryFolder } from "../api/support.ts"
import { Articles, Nearest, Notes, onNode, SetPaused } from "./app.ts"
import { article, articles, type Expected, nearest, notes, type Stored } from "./data.ts"
import {
  inFolder,
  offer,
  onPostgres,
  pausedJobs,
  pending,
  schema,
  timedJobs,
  traces,
  unpack
} from "./operator.ts"
import { postgresServer } from "./postgres.ts"

type State = Backup.Backup["state"]

const find = (state: State, collection: string): Array<any> =>
  Array.from(
    Tree.entries(Tree.get(state.collections, collection)!.documents),
    ([, { document }]) => document
  )

const currentState = Database.useSync(({ host }) => host!.current())

const startJobs = Effect.gen(function* () {
  yield* (yield* Client).call(SetPaused, true, patiently)
  yield* offer("mails", "a1", 5)
  for (const job of ["a2", "a3", "b1", "b2"]) yield* offer("mails", job)
  yield* offer("mails", "c1", 1)
  yield* offer("imports", "a1")
  for (const job of ["a1", "a2", "a3", "a4"]) yield* offer("renders", job)
  const [running, queued] = [{ isRunning: true }, { waitsFor: "concurrency" }]
  yield* reaches(pending, { ...pausedJobs, renders: [running, running, queued, queued] })
})

const offerRated = (...jobs: ReadonlyArray<string>) =>
  Effect.forEach(jobs, (job) => Effect.andThen(offer("reports", job), offer("tags", job)))

/** Both the snapshot and the log after it get articles, and starts that count towards the rates. */
const writeAroundSnapshot = Effect.fnUntraced(function* (folder: string) {
  const stored = (yield* Client).collection(Articles)
  for (const document of articles) yield* stored.add(document, patiently)
  yield* stored.delete("000")
  for (const job of ["a1", "a2"]) yield* offer("hooks", job)
  yield* offer("tags", "b1")
  yield* offerRated("a1", "a2")
  yield* reaches(traces, { reports: [String, String], tags: [String, String, String] })

  yield* (yield* Database).integrity!.writeSnapshot
  yield* reaches(
    Effect.sync(() => fs.existsSync(path.join(folder, "data/index-cache.part"))),
    true
  )

  yield* stored.delete("001")
  yield* stored.update("002", { set: { text: "rewritten w2100" } })
  yield* stored.add(article(100))
  yield* offerRated("a3", "a4")
  yield* reaches(pending, timedJobs)
})

/** Kills its own process at the end. */
const write = Effect.fnUntraced(function* (folder: string, hasFolder: boolean) {
  const { call, collection } = yield* Client
  yield* collection(Notes).addAll(notes.slice(0, 30), patiently)
  yield* startJobs
  if (hasFolder) yield* writeAroundSnapshot(folder)
  const { $near, team } = nearest(1)
  yield* collection(Notes).deleteAll({ team, $near: { ...$near, minScore: 0.999 } })
  yield* collection(Notes).add(notes[30]!)
  // A worker signs its job after a moment.
  yield* Effect.sleep("2 seconds")

  const { documents, next } = yield* call(Nearest, { limit: 5 })
  const stored: Stored = {
    timeMs: Date.now(),
    page: { ids: documents.map(({ _id }) => _id), next: next! },
    ranking: (yield* call(Nearest, { limit: 100 })).documents,
    begun: (yield* traces).renders!
  }
  has((yield* currentState).language, 5)
  has(stored.begun.length, 2)
  fs.writeFileSync(path.join(folder, "stored.json"), JSON.stringify(stored))
  process.kill(process.pid, "SIGKILL")
})

const writeInChild = (folder: string, url = ""): Stored => {
  const args = [import.meta.filename, folder, url]
  has(spawnSync(process.execPath, args, { stdio: "inherit" }).signal, "SIGKILL")
  return JSON.parse(fs.readFileSync(path.join(folder, "stored.json"), "utf8"))
}

const pack = (folder: string, out: string, name: string, ...parts: ReadonlyArray<string>) => {
  const anonymous = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
  const archive = path.resolve(out, `${name}.tar.gz`)
  execFileSync("tar", ["-C", folder, ...anonymous, "-I", "gzip -9n", "-cf", archive, ...parts])
}

/** A build numbers the documents without gaps, so only the cache remembers the deleted article 0. */
const nextNumberAfterStart = (folder: string) =>
  onNode(
    inFolder(folder),
    "recorded",
    Effect.map(
      Effect.andThen(traces, currentState),
      ({ collections }) => Tree.get(collections, "articles")!.indexes[0]!.postings!.nextNumber
    )
  )

const makeFolder = Effect.fnUntraced(function* (out: string) {
  const folder = temporaryFolder()
  const stored = writeInChild(folder)
  pack(folder, out, "folder", "data")

  const copy = path.join(unpack(out, "folder"), "data")
  const { state } = yield* (yield* Backup.openFolder(copy)).backup
  has(state.language, 5)
  has(find(state, "distri--cluster-jobs").filter(({ worker }) => worker).length, 2)

  const withoutCache = unpack(out, "folder")
  fs.rmSync(path.join(withoutCache, "data/index-cache.part"))
  const built = yield* nextNumberAfterStart(withoutCache)
  has(yield* nextNumberAfterStart(unpack(out, "folder")), built + 1)
  console.log(
    `version ${state.index} has language 5 and two running jobs, and loads its index cache`
  )
  return stored
})

const makePostgres = Effect.fnUntraced(function* (out: string) {
  const folder = temporaryFolder()
  const { dump, url } = yield* postgresServer
  const stored = writeInChild(folder, url)
  // Older versions of psql reject these lines.
  const text = dump(schema).replaceAll(/^\\(un)?restrict .*\n/gm, "")
  fs.writeFileSync(path.join(folder, "dump.sql"), text)
  pack(folder, out, "postgres", "dump.sql")
  return stored
}, Effect.scoped)

const makeAbandoned = Effect.fnUntraced(function* (out: string) {
  const folder = temporaryFolder()
  yield* setBack(folder)
  yield* onShop(folder, order("new"), yield* refusal(folder))
  pack(folder, out, "abandoned", "data", "storage")
})

const make = Effect.fnUntraced(function* (out: string) {
  fs.mkdirSync(out, { recursive: true })
  const expected: Expected = {
    release: manifest.version,
    folder: yield* makeFolder(out),
    postgres: yield* makePostgres(out)
  }
  yield* makeAbandoned(out)
  fs.writeFileSync(path.join(out, "expected.json"), `${JSON.stringify(expected, null, 2)}\n`)
  console.log(`ok made by ${expected.release}`)
})

// A failed job stores its stack, which has the paths of this machine.
Error.stackTraceLimit = 0

const [folder, url] = process.argv.slice(2)
assert.ok(folder, "usage: node make.ts OUT")
if (url === undefined) await run(make(folder))
else await run(onNode(url ? onPostgres(url) : inFolder(folder), "recorded", write(folder, !url)))
