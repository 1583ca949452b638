/** The data of `distri dev`, with nodes in the process of the test. */
import { CloudNode } from "@distri/core"
import { Database } from "@distri/database/node/Database"
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Effect, Option, Schedule } from "effect"
import { RpcGroup } from "effect/rpc"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { prepareDataFolder } from "../src/dev/dataFolder.ts"

long(it.live)(
  "[DA22] documents, files and the salt follow the number of nodes, and nothing is deleted",
  () =>
    Effect.gen(function* () {
      const root = yield* newFolder
      const lines: Array<string> = []
      const prepare = (count: number) =>
        prepareDataFolder(root, { count, isChosen: count > 1 }, (line) => lines.push(line))
      // As release 0.2.0 has left them, with a database for each number.
      const former = join(root, "3-nodes")
      yield* onNode(join(root, "1-nodes"), Effect.andThen(create, add("other")))
      yield* onNode(former, Effect.andThen(create, add("first")))
      fs.mkdirSync(join(former, "storage"))
      for (const file of ["salt", "storage/photo", "storage/owner.json"])
        fs.writeFileSync(join(former, file), file)

      const one = yield* prepare(1)
      assert.match(lines.join(), /1-nodes had another database, which is now in .*earlier/)
      yield* onNode(one.data, add("second"))
      const busy = yield* onNode(one.data, Effect.flip(prepare(3)))
      assert.include(busy.message, "stop any other distri dev")
      assert.lengthOf(
        fs.readdirSync((yield* prepare(3)).data).filter((name) => name.startsWith("node-")),
        3
      )
      const { data, salt } = yield* prepare(1)
      assert.deepStrictEqual(
        yield* onNode(data, Effect.forEach(["first", "second", "other"], has)),
        [true, true, false]
      )
      assert.deepStrictEqual([salt, fs.readdirSync(join(data, "storage"))], ["salt", ["photo"]])
      assert.lengthOf(fs.readdirSync(join(root, "earlier")), 4)
    }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
)

it.live("[DA24] a node that restarts often has small segments, and writes a snapshot early", () =>
  Effect.gen(function* () {
    const data = yield* newFolder
    const snapshotBytes = () =>
      fs
        .readdirSync(join(data, "node-1"))
        .filter((name) => name.includes("snap"))
        .map(
          (name) => fs.statSync(join(data, "node-1", name), { throwIfNoEntry: false })?.size ?? 0
        )
    const awaitSnapshot = Effect.repeat(Effect.sync(snapshotBytes), {
      until: (sizes) => sizes.some((size) => size > 100_000),
      schedule: Schedule.spaced("10 millis")
    })
    const write = Effect.all([create, add("large", "x".repeat(100_000)), awaitSnapshot])
    yield* Effect.provideService(onNode(data, write), RestartsOften, true)
    const segment = fs.readdirSync(join(data, "node-1")).find((name) => name.endsWith(".wal"))!
    assert.isAtMost(fs.statSync(join(data, "node-1", segment)).size, 1024 * 1024)
  }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
)

const collection = "notes"
const create = Database.use(({ documents }) =>
  documents.execute({ _tag: "CreateCollection", collection })
)
const add = (_id: string, text = "") =>
  Database.use(({ documents }) =>
    documents.execute({ _tag: "AddDocument", collection, document: { _id, text } })
  )
const has = (id: string) =>
  Database.use(({ documents }) => Effect.map(documents.get(collection, id), Option.isSome))

const onNode = <A, E, R>(data: string, use: Effect.Effect<A, E, R>) =>
  Effect.provide(
    use,
    CloudNode.layer(RpcGroup.make(), {
      name: "node-1",
      listen: "127.0.0.1:0",
      data: join(data, "node-1")
    })
  )
