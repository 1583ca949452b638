/** The commands on the backups of a schedule. */
import { FolderStorage } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schedule from "effect/Schedule"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { newFolder } from "../../harness/newFolder.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"
import { commands, startNode } from "./inProcess.ts"

long(it.live)(
  "[BK13] [BK15] restore lists the verified backups of a storage, and takes the newest",
  () =>
    Effect.gen(function* () {
      const { error, json, succeed } = commands()
      const [folder, storage] = [yield* newFolder, yield* newFolder]
      assert.include(yield* error(`restore ${storage}/typo`), "no verified backup")
      yield* backUp(storage, { data: `${folder}/old` })
      for (const name of [
        "99990101T000000Z-a.backup",
        "20000101T000000Z-a.backup",
        "20000101T000000Z-a.verified"
      ])
        writeFileSync(`${storage}/backups/${name}`, "")
      const listed = yield* json(`restore ${storage}/`)
      assert.lengthOf(listed, 2)
      yield* succeed(`restore ${listed[0].file} --check`)

      const restore = `restore ${storage} --data ${folder}/a --data ${folder}`
      assert.include(yield* error(`${restore}/old`), "is not empty")
      yield* succeed(`${restore}/b`)
      yield* (yield* startNode({ data: `${folder}/b` })).succeed("db get users ada")

      const beside = startNode({ backup, storage: FolderStorage.layer(storage) })
      assert.include(String(yield* Effect.flip(Effect.sandbox(beside))), "not start an empty cloud")
      const empty = yield* startNode({ database: "nodes" })
      yield* empty.succeed(`restore ${storage} --all --drop`)
      yield* empty.succeed("db get users ada")
      writeFileSync(listed[0].file, "")
      assert.include(yield* error(`restore ${storage} --check`), `before it is ${listed[1].file}`)
    })
)

it.live("[BK18] restore goes by the history and not by dates, and says which backup it takes", () =>
  Effect.gen(function* () {
    const storage = yield* newFolder
    for (const folder of ["backups", "marks"]) mkdirSync(`${storage}/${folder}`)
    writeFileSync(`${storage}/marks/cloud`, "")
    const node = yield* startNode()
    const save = Effect.fnUntraced(function* (year: number, cloud: string) {
      const path = `${storage}/backups/${year}0101T000000Z-${cloud}`
      yield* node.succeed(`db add users {"_id":"${year}"}`)
      yield* node.succeed(`backup ${path}.backup`)
      writeFileSync(`${path}.verified`, "")
    })
    const takes = Effect.fnUntraced(function* (year: number, ...remarks: Array<string>) {
      const { stderr, stdout } = yield* commands().succeed(`restore ${storage} --check --json`)
      assert.include(JSON.parse(stdout).file, `/${year}0101`)
      const [choice, ...others] = stderr.split("\n")
      assert.match(
        others.pop()!,
        year === 2001 ? /another history.*-first/ : /another history.*-restored/
      )
      assert.include(choice, `taking the newest backup, ${JSON.parse(stdout).file}`)
      assert.lengthOf(others, remarks.length, stderr)
      for (const remark of remarks) assert.include(stderr, remark)
    })
    const own = (record: object) => writeFileSync(`${storage}/owner.json`, JSON.stringify(record))

    yield* save(2001, "restored")
    yield* save(2999, "first")
    yield* save(2002, "first")
    own({ owner: "first", copies: [] })
    yield* takes(2002, "earlier in the history")
    for (const kind of ["backup", "verified"])
      writeFileSync(`${storage}/backups/20000101T000000Z-first.${kind}`, "damaged")
    yield* takes(2002, "earlier in the history", "cannot be read")
    rmSync(`${storage}/backups/20000101T000000Z-first.verified`)
    own({ owner: "restored", copies: ["first"] })
    yield* takes(2001, "earlier in the history")
    own({ owner: "third", copies: ["first", "restored"] })
    yield* takes(2001, "earlier in the history", "no backup of its own yet")
    own({ damaged: true })
    yield* takes(2002, "no owner.json tells their order")
  })
)

long(withSharedServer())(
  "[BK15] a cloud on PostgreSQL comes back from its storage",
  function* ({ url }) {
    const on = (schema: string) => ({
      engine: Layer.orDie(PostgresEngine.layer({ url: `${url}?schema=${schema}` })),
      log: undefined
    })
    const storage = yield* newFolder
    yield* backUp(storage, on("scheduled"))
    yield* commands().succeed(`engine copy --from ${storage} --to ${url}?schema=returned`)
    yield* (yield* startWithBackup(storage, on("returned"))).succeed("db get users ada")
  }
)

const backup = { cron: "0 0 29 2 *", zone: "UTC" }

type Options = Parameters<typeof startNode>[0]

/** Returns once the node knows a backup. */
const startWithBackup = Effect.fnUntraced(function* (folder: string, options: Options) {
  const node = yield* startNode({ ...options, backup, storage: FolderStorage.layer(folder) })
  yield* Effect.repeat(node.text("stats"), {
    until: (text) => /Storage: +ok\n +Backup Age: +\d/.test(text),
    schedule: Schedule.spaced(50)
  })
  assert.match(yield* Metric.dump, /distri\.backup\.age.*value: \[\d/)
  return node
})

const backUp = Effect.fnUntraced(function* (folder: string, options: Options) {
  const add = 'db add users {"_id":"ada"}'
  yield* Effect.scoped(Effect.flatMap(startNode(options), (node) => node.succeed(add)))
  yield* Effect.scoped(startWithBackup(folder, options))
})
