import { Disk } from "@distri/log/storage/Disk"
import { assert, it, vi } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"
import * as os from "node:os"
import { fileURLToPath } from "node:url"
import { entry } from "../../harness/log/batches.ts"
import { diskStorageContract, life, opener } from "../../harness/log/DiskStorageContract.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"
import { long } from "../../harness/tags.ts"
import * as NodeDisk from "../src/NodeDisk.ts"

const machine = Effect.gen(function* () {
  return { disk: yield* Disk, directory: yield* newFolder }
}).pipe(Effect.provide(NodeDisk.layer))

diskStorageContract("DiskStorage on this machine's disk", machine)

long(it.live)(
  "[WA1] [WA10] acknowledged entries survive kill -9, and the folder lock is released",
  () =>
    Effect.gen(function* () {
      const place = yield* machine
      const open = opener(place)
      let acknowledged = 1
      for (const count of [20, 200]) {
        const child = yield* append(`${place.directory}/log`)
        const waiting = yield* Effect.forkChild(child.tells(acknowledged + count))
        acknowledged = yield* Fiber.join(waiting)
        const refused = yield* Effect.flip(life(open, Effect.succeed))
        assert.include(refused, { _tag: "DiskFailed", reason: "InUse" })
        acknowledged = Math.max(acknowledged, yield* child.kill)
        const { begun } = yield* life(() => open({ segmentBytes: 256 * 1024 }), Effect.succeed)
        const { entries } = begun!.restored
        const last = entries.at(-1)!.index
        assert.isTrue(
          last === acknowledged || last === acknowledged + 1,
          `${last}, ${acknowledged}`
        )
        for (const found of entries) {
          const { index } = found
          assert.deepStrictEqual(found, entry(index, `entry ${index}`.repeat(index % 50)))
        }
        acknowledged = last
      }
    })
)

it.live("where Node.js is too old for a lock, the error says which release has one", () =>
  Effect.gen(function* () {
    vi.spyOn(process, "getBuiltinModule").mockReturnValue(undefined)
    const disk = yield* Disk
    const exit = yield* Effect.exit(Effect.scoped(disk.lock(os.tmpdir())))
    assert.include(String(Exit.isFailure(exit) && Cause.pretty(exit.cause)), "Node.js 22.19")
  }).pipe(Effect.ensuring(Effect.sync(() => vi.restoreAllMocks())), Effect.provide(NodeDisk.layer))
)

it.live(
  "[WA10] the lock is exclusive, even within one process, and the error explains the conflict",
  () =>
    Effect.gen(function* () {
      const { disk, directory } = yield* machine
      yield* Effect.scoped(
        Effect.gen(function* () {
          yield* disk.lock(directory)
          const refused = yield* Effect.flip(Effect.scoped(disk.lock(directory)))
          assert.strictEqual(refused.reason, "InUse")
          assert.include(refused.message, "another process uses the folder; stop that one")
        })
      )
      yield* Effect.scoped(disk.lock(directory))
      assert.deepStrictEqual(yield* disk.list(directory), ["lock"])
    })
)

it.effect("[LI1] the file lock is renewed after the process copies the folder", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    yield* Effect.scoped(
      Effect.gen(function* () {
        yield* disk.lock(directory)
        assert.include(lockAsFirstRelease(directory), "database is locked")
        for (let round = 0; round < 2; round++) {
          fs.cpSync(directory, yield* newFolder, { recursive: true })
          yield* TestClock.adjust("1 second")
          assert.include(lockAsFirstRelease(directory), "database is locked")
        }
      })
    )
    assert.strictEqual(lockAsFirstRelease(directory), "")
    assert.strictEqual(fs.statSync(`${directory}/lock`).size, 0)
  })
)

it.effect.runIf(process.platform === "linux")("[LI1] a folder stays locked without its file", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    yield* disk.lock(directory)
    fs.rmSync(`${directory}/lock`)
    assert.strictEqual((yield* Effect.flip(disk.lock(directory))).reason, "InUse")
  })
)

it.effect("[LI1] a lock file that is read-only is refused", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    const file = `${directory}/lock`
    const database = new (process.getBuiltinModule("node:sqlite").DatabaseSync)(file)
    database.exec("VACUUM")
    database.close()
    // File modes do not stop root. SQLite also only reads a file of a later "write version".
    fs.writeFileSync(file, fs.readFileSync(file).fill(3, 18, 19))
    assert.include(yield* Effect.flip(disk.lock(directory)), { reason: "Denied", path: file })
  })
)

it.effect("[LI2] resolves a path with a symbolic link and .. as the operating system does", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    fs.mkdirSync(`${directory}/volume/current`, { recursive: true })
    fs.symlinkSync(`${directory}/volume/current`, `${directory}/link`)
    const data = `${directory}/link/../new/../data/node`
    yield* disk.makeDirectory(data)
    yield* disk.lock(data)
    assert.deepStrictEqual(fs.readdirSync(`${directory}/volume/data/node`), ["lock"])
  })
)

long(it.effect)("[LI2] a read may ask for 2 GiB and more", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    const file = yield* disk.open(`${directory}/f`, "create")
    yield* file.writeAt(0, Uint8Array.of(1, 2, 3))
    assert.deepStrictEqual([...(yield* file.readAt(0, 2 ** 31 + 8))], [1, 2, 3])
  })
)

it.live("[WA9] creates parent folders, and reads and writes at any offset", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    const deep = `${directory}/a/b/c`
    yield* disk.makeDirectory(deep)
    yield* disk.makeDirectory(deep)
    yield* Effect.scoped(
      Effect.gen(function* () {
        const file = yield* disk.open(`${deep}/f`, "create")
        yield* file.writeAt(5, Uint8Array.of(1, 2, 3))
        yield* file.sync
        assert.strictEqual(yield* file.size, 8)
        assert.deepStrictEqual(yield* file.readAt(4, 10), Uint8Array.of(0, 1, 2, 3))
        assert.deepStrictEqual(yield* file.readAt(8, 10), new Uint8Array())
      })
    )
    yield* disk.rename(`${deep}/f`, `${directory}/g`)
    yield* disk.syncDirectory(directory)
    assert.deepStrictEqual(yield* disk.list(directory), ["a", "g"])
    yield* disk.remove(`${directory}/g`)
    assert.deepStrictEqual(yield* disk.list(directory), ["a"])
  })
)

it.live("[WA10] disk errors give a reason and a fix", () =>
  Effect.gen(function* () {
    const { disk, directory } = yield* machine
    const missing = Effect.scoped(disk.open(`${directory}/none`, "read"))
    const refused = yield* Effect.flip(missing)
    assert.include(refused, { operation: "open", reason: "NotFound" })
    assert.strictEqual((yield* Effect.flip(disk.remove(`${directory}/none`))).reason, "NotFound")
    yield* Effect.scoped(disk.open(`${directory}/file`, "create"))
    assert.strictEqual((yield* Effect.flip(disk.makeDirectory(`${directory}/file/x`))).reason, "Io")
  })
)

it.live.runIf(fs.existsSync("/dev/full"))("[WA13] reports a full device", () =>
  Effect.gen(function* () {
    const { disk } = yield* machine
    const refused = yield* Effect.flip(
      Effect.scoped(
        Effect.flatMap(disk.open("/dev/full", "write"), (file) => file.writeAt(0, Uint8Array.of(1)))
      )
    )
    assert.strictEqual(refused.reason, "NoSpace")
    assert.include(refused.message, "it is full; make room")
  })
)

/** The result when another process tries to take only the file lock. */
const lockAsFirstRelease = (directory: string) => {
  const program = `new (require("node:sqlite").DatabaseSync)("lock").exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE")`
  const options = { cwd: directory, encoding: "utf8" } as const
  return childProcess.spawnSync(process.execPath, ["--no-warnings", "-e", program], options).stderr
}

/** Another process, which appends until it is killed. */
const append = Effect.fnUntraced(function* (directory: string) {
  const args = [fileURLToPath(new URL("appendForever.ts", import.meta.url)), directory]
  const { output, printed, stop } = yield* ProgramProcess.startCommand(process.execPath, args)
  const last = () => Number(output().split("\n").at(-2) ?? 0)
  return {
    /** Waits until the process has reported `index`, and returns the last index reported. */
    tells: (index: number) =>
      Effect.promise(async () => {
        while (last() < index) await printed(/\n/)
        return last()
      }),
    /** Kills the process, reads its remaining output, and returns the last index reported. */
    kill: Effect.promise(() => stop().then(last))
  }
})
