/** Which storage a node takes under `distri dev`. */
import { CloudNode, type CloudNodeOptions, Storage } from "@distri/core"
import * as NodePart from "@distri/features/node/NodePart"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import { storageUnderDev, type UnderDev } from "@distri/database/protocol/storage/underDev"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { mkdirSync, writeFileSync } from "node:fs"
import { Base } from "../../harness/cloud.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as FolderStorage from "../src/FolderStorage.ts"
import { Environment } from "../src/machine.ts"
import { readForNode, type Settings } from "../src/settings.ts"

it.live(
  "[SO10] under `distri dev` a node takes a folder that it is given, and no other storage",
  () =>
    Effect.gen(function* () {
      const root = yield* newFolder
      for (const name of ["dev", "other"]) {
        mkdirSync(`${root}/${name}`)
        writeFileSync(`${root}/${name}/name`, name)
      }
      const dev = { DISTRI_UNDER_DEV: "1", DISTRI_DEV_STORAGE: `${root}/dev` }
      const storage = Layer.effect(Storage, Effect.die("production's storage was opened"))
      assert.match(yield* chosen(dev, { storage }), /^dev .*set DISTRI_DEV_STORAGE/)
      assert.strictEqual(yield* chosen(dev), "dev ")
      const folder = { storage: FolderStorage.layer(`${root}/other`) }
      assert.strictEqual(yield* chosen(dev, folder), "other ")
      const named = { DISTRI_STORAGE: `${root}/other` }
      assert.strictEqual(yield* chosen({ ...dev, ...named }), "other ")
      assert.strictEqual(yield* chosen({ DISTRI_DEV_STORAGE: `${root}/dev`, ...named }), "other ")
    })
)

it.effect("[SO10] nor does it take a bucket from DISTRI_STORAGE", () =>
  Effect.gen(function* () {
    const dev = { DISTRI_UNDER_DEV: "1", DISTRI_DEV_STORAGE: "dev", DISTRI_STORAGE: "s3://shop" }
    const settings: Settings & UnderDev = yield* Effect.provideService(
      readForNode,
      Environment,
      dev
    )
    assert.notStrictEqual(settings[storageUnderDev]!(settings.storage), settings.storage)
  })
)

/** The name of the storage that a node opens, and what it logs about that choice. */
const chosen = Effect.fnUntraced(function* (
  environment: Record<string, string>,
  options: Partial<CloudNodeOptions> = {}
) {
  const settings = yield* Effect.provideService(readForNode, Environment, environment)
  const lines: Array<string> = []
  let storage!: NodeStorage["Service"]
  const expose = Layer.effectDiscard(NodeStorage.useSync((own) => (storage = own)))
  const backup = { cron: "0 3 * * *", zone: "UTC" }
  const given = { ...settings, backup, leaveOnStop: false, drainTimeout: 0, ...options }
  const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
  yield* CloudNode.layer(RpcGroup.make(), given).pipe(
    Layer.provide(logger),
    Layer.provide([Base, NodePart.layer("expose", { handlers: expose })]),
    Layer.build
  )
  const name = yield* Stream.mkString(Stream.decodeText(storage.get("name")))
  return `${name} ${lines.filter((line) => line.includes("distri dev"))}`
}, Effect.scoped)
