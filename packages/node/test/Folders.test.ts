/** Opens data folders written by the December 2026 release, on nodes with new addresses. */
// @module-tag long
import * as childProcess from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { Load } from "@distri/rpc/base/Load"
import { Disk } from "@distri/log/storage/Disk"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { newFolder } from "../../harness/newFolder.ts"
import { SeededRandom } from "../../harness/seededRandom.ts"
import { simulated } from "../../harness/simulated.ts"
import { DiskImage } from "../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../simulation/src/disk/SimDisk.ts"

const release = path.join(import.meta.dirname, "../../../releases/data/0.0.0-998e452")
/** Those nodes had no names, so their addresses served as names. */
const old = [17464, 17465, 17466]
const at = (port: number) => `127.0.0.1:${port}`

const Platform = Layer.mergeAll(
  MemoryTransport.layer,
  Load.layerNoop,
  SeededRandom,
  Layer.sync(Disk, () => SimDisk.make(new DiskImage())),
  Logger.layer([])
).pipe(Layer.fresh)

const unpacked = Effect.map(newFolder, (root) => {
  childProcess.execFileSync("tar", ["-xzf", path.join(release, "three.tar.gz"), "-C", root])
  return path.join(root, "three")
})

/** Copies a folder of this machine to the simulated disk. */
const copy = Effect.fnUntraced(function* (from: string, to: string) {
  const disk = yield* Disk
  yield* disk.makeDirectory(to)
  for (const name of fs.readdirSync(from)) {
    const file = yield* disk.open(`${to}/${name}`, "create")
    yield* file.writeAt(0, new Uint8Array(fs.readFileSync(path.join(from, name))))
  }
}, Effect.scoped)

const copyAll = (root: string) => Effect.forEach(old, (was) => copy(`${root}/${was}`, `${was}`))

/** The node that had the address `was`, now at `port` and with this folder. */
const open = (was: number, port: number, data: string, others: ReadonlyArray<number>) =>
  Layer.build(
    CloudNode.layer(RpcGroup.make(), {
      name: at(was),
      listen: at(port),
      seeds: others.map(at),
      cluster: "fixture",
      data,
      log: { segmentBytes: 1024 * 1024 }
    })
  )

const openAll = (ports: ReadonlyArray<number>) =>
  Effect.forEach(
    old,
    (was, n) =>
      open(
        was,
        ports[n]!,
        `${was}`,
        ports.filter((port) => port !== ports[n])
      ),
    { concurrency: "unbounded" }
  )

/** How many documents there are, after one more was written. */
const counted = (ports: ReadonlyArray<number>, id: string) =>
  Effect.gen(function* () {
    const { documents } = yield* Client
    const add = { _tag: "UpdateDocument", collection: "empty", set: { id }, upsert: true } as const
    yield* documents.execute({ ...add, id })
    return [yield* documents.count("people"), yield* documents.count("empty")]
  }).pipe(Effect.provide(Client.layer({ seeds: ports.map(at), cluster: "fixture" })))

const { collections } = JSON.parse(
  fs.readFileSync(path.join(release, "expected.json"), "utf8")
).three
const people = collections.people.length

simulated(
  "[SE12] folders of the first release open at other addresses, and with their addresses swapped",
  () =>
    Effect.gen(function* () {
      yield* copyAll(yield* unpacked)
      for (const [n, ports] of [
        [7401, 7402, 7403],
        [17465, 17466, 17464]
      ].entries()) {
        const opened = Effect.andThen(openAll(ports), counted(ports, `new-${n}`))
        assert.deepStrictEqual(yield* Effect.scoped(opened), [people, n + 1])
      }
    }).pipe(Effect.scoped, Effect.provide(Platform))
)

simulated("[SE10] a copied folder does not vote beside the one that it was copied from", () =>
  Effect.gen(function* () {
    const root = yield* unpacked
    yield* copyAll(root)
    yield* copy(`${root}/17466`, "copy")
    yield* openAll(old)
    const why = yield* Effect.flip(Effect.scoped(open(17466, 7404, "copy", [17464])))
    assert.strictEqual(why._tag, "NameTaken")
    assert.deepStrictEqual(yield* counted(old, "new"), [people, 1])
  }).pipe(Effect.scoped, Effect.provide(Platform))
)
