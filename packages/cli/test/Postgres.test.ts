/** `distri engine copy` and `distri backup` with PostgreSQL. */
// @module-tag long
// @module-tag e2e
import { PostgresEngine } from "@distri/postgres"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { execFile } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import * as FreePorts from "../../harness/FreePorts.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"
import * as Sample from "../../postgres/test/sample.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { commands, startNode } from "./inProcess.ts"

const test = withSharedServer()

/** The documents of `users` with these ids, each with its revision. */
const users = (
  run: (line: string) => Effect.Effect<string, unknown>,
  ...ids: ReadonlyArray<string>
) =>
  Effect.forEach(ids, (id) =>
    Effect.map(run(`db get users ${id} --rev --json`), (text) => JSON.parse(text))
  )

test("[PG24] engine copy moves a cloud to PostgreSQL and back", function* (postgres) {
  const url = `${postgres.url}?schema=moved`
  const before = yield* startNode()
  yield* before.succeed('db add users {"_id":"before"}')
  const first = yield* users(before.text, "before")
  const [there] = yield* before.json(`engine copy --to ${url}`)
  assert.deepInclude(there, { digest: (yield* before.stats).digest })

  const engine = Layer.orDie(PostgresEngine.layer({ url }))
  const moved = yield* startNode({ engine, log: undefined })
  assert.deepStrictEqual(yield* users(moved.text, "before"), first)
  yield* moved.succeed('db add users {"_id":"moved"}')
  const all = yield* users(moved.text, "before", "moved")
  const folder = yield* newFolder
  const [saved] = yield* moved.json(`backup ${folder}/backup`)
  const [back] = yield* commands().json(`engine copy --from ${url} --to ${folder}/data`)
  assert.strictEqual(back.digest, saved.digest)

  const after = yield* startNode({ data: `${folder}/data` })
  assert.deepStrictEqual(yield* users(after.text, "before", "moved"), all)
})

test("[PG24] no error of engine copy has the password", function* ({ address }) {
  const folder = yield* newFolder
  const wrong = {
    [`postgres://distri:s3cret@${address}/postgres?schema=absent`]: "has no tables",
    [`postgres://distri:s3cret@${address}/absent`]: "create the database",
    [`postgres://distri:s3cret@${address}/postgres?shema=shop`]: "shema",
    [`postgres:/distri:s3cret@${address}/postgres`]: "looks like an address",
    [`distri:s3cret@${address}/postgres`]: "looks like an address"
  }
  for (const [url, issue] of Object.entries(wrong)) {
    const error = yield* commands().error(`engine copy --from ${url} --to ${folder}`)
    assert.include(error, issue)
    assert.notInclude(error, "s3cret")
  }
})

/** Writes a backup whose collections `a`, `b` and `c` have this many documents each. */
const writeBackup = (file: string, length: number, text: string) => {
  const { state } = Sample.applyAll(
    ["a", "b", "c"].flatMap((collection) => [
      Sample.command({ _tag: "CreateCollection", collection }),
      ...Array.from({ length }, (_, n) =>
        Sample.command(Sample.add(collection, { _id: `${collection}${n}`, text }))
      )
    ])
  )
  for (const chunk of Snapshot.encode(state, { cluster: "distri", term: 0, members: [] }))
    fs.appendFileSync(file, chunk)
}

it.live("[PG25] restore streams a collection from the middle of a backup", () =>
  Effect.gen(function* () {
    const file = path.join(yield* newFolder, "backup")
    writeBackup(file, 5, "x".repeat(100_000))
    const node = yield* startNode()
    yield* node.succeed(`restore ${file} --collection b`)
    yield* node.succeed("restore - --collection c --as b --on-conflict keep", {
      stdin: fs.readFileSync(file)
    })
    assert.deepStrictEqual(
      (yield* node.json("db find b")).map(({ _id }) => _id),
      ["b", "c"].flatMap((name) => [0, 1, 2, 3, 4].map((n) => `${name}${n}`))
    )
  })
)

/** Runs `distri LINE` as a process with a small heap, and returns all that it prints. */
const distri = (line: string, nodes = "") =>
  Effect.callback<string>((resume) => {
    const program = path.resolve(import.meta.dirname, "../src/bin.ts")
    const heap = ["--max-old-space-size=96", "--max-semi-space-size=2"]
    execFile(
      process.execPath,
      [...heap, program, ...line.split(" ")],
      { env: { ...process.env, DISTRI_NODES: nodes || undefined } },
      (error, stdout, stderr) => resume(Effect.succeed(error ? `failed: ${stderr}` : stdout))
    )
  })

/** A node in a process of its own, until the scope closes. */
const startProcess = Effect.fnUntraced(function* (options: { data: string } | { url: string }) {
  const [listen] = yield* FreePorts.find(1)
  const program = path.join(import.meta.dirname, "postgresNode.ts")
  const args = [program, JSON.stringify({ listen, ...options })]
  const { nextMessage } = yield* ProgramProcess.startCommand(process.execPath, args, {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    stopSignal: "SIGTERM"
  })
  yield* Effect.promise(nextMessage)
  return { ...commands(`--address ${listen}`), address: listen }
})

test("a cloud of processes moves there and back by the commands of the docs", function* (postgres) {
  const url = `${postgres.url}?schema=processes`
  const folder = yield* newFolder
  const [there, first] = yield* Effect.gen(function* () {
    const { address, text: run } = yield* startProcess({ data: `${folder}/old` })
    for (const id of ["a", "b"]) yield* run(`db add users {"_id":"${id}","name":"${id}"}`)
    yield* run("db index users name --unique")
    return [yield* distri(`engine copy --to ${url}`, address), yield* users(run, "a", "b")] as const
  }).pipe(Effect.scoped)
  assert.include(there, "copied and verified 2 documents")

  const all = yield* Effect.gen(function* () {
    const { error, text: run } = yield* startProcess({ url })
    assert.deepStrictEqual(yield* users(run, "a", "b"), first)
    assert.include(yield* error('db add users {"_id":"c","name":"a"}'), "unique")
    yield* run('db add users {"_id":"c"}')
    return yield* users(run, "a", "b", "c")
  }).pipe(Effect.scoped)

  assert.include(
    yield* distri(`engine copy --from ${url} --to ${folder}/new`),
    "copied and verified 3 documents"
  )
  const { text: run } = yield* startProcess({ data: `${folder}/new` })
  assert.deepStrictEqual(yield* users(run, "a", "b", "c"), all)
})

test("a backup that is larger than the heap is verified and copied, but refused for a folder", function* (postgres) {
  const url = `${postgres.url}?schema=large`
  const folder = yield* newFolder
  const file = `${folder}/backup`
  writeBackup(file, 500, "x".repeat(100_000))
  assert.include(yield* distri(`restore ${file} --check`), "verified 1,500 documents")
  assert.include(
    yield* distri(`engine copy --from ${file} --to ${url}`),
    "verified 1,500 documents"
  )
  for (const from of [file, url])
    assert.include(
      yield* distri(`engine copy --from ${from} --to ${folder}/data`),
      "does not fit into a heap"
    )
  assert.isEmpty(fs.readdirSync(`${folder}/data`))
})
