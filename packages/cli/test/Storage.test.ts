/** The commands on the backups of a schedule. */
import { FolderStorage } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as Schedule from "effect/Schedule"
import { writeFileSync } from "node:fs"
import { newFolder } from "../../harness/newFolder.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { commands, startNode } from "./inProcess.ts"

it.live("[BK13] [BK15] restore lists the verified backups of a storage, and takes the newest", () =>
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

    const empty = yield* startNode({
      backup,
      storage: FolderStorage.layer(storage),
      database: "nodes"
    })
    yield* Effect.repeat(empty.text("nodes"), { until: (text) => text.includes("lost its data") })
    yield* empty.succeed(`restore ${storage} --all --drop`)
    yield* empty.succeed("db get users ada")
    writeFileSync(listed[0].file, "")
    assert.include(yield* error(`restore ${storage} --check`), `before it is ${listed[1].file}`)
  })
)

withSharedServer()(
  "[BK15] a cloud on PostgreSQL comes back from its storage @long",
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
