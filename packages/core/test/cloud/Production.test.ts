import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import { Base, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { expectsData } from "../../src/cloud/Production.ts"
import { type CloudNodeOptions, Disk, Storage } from "../../src/index.ts"
import { MemoryBucket } from "../../src/storage/MemoryBucket.ts"
import { StorageError } from "../../src/storage/StorageError.ts"

const test = (name: string, body: () => Effect.fn.Return<void, unknown, any>) =>
  simulated(
    name,
    () =>
      Effect.gen(body).pipe(
        Effect.scoped,
        Effect.provide(Base),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      ) as never
  )

test("[DP1] without a data folder, continuous backup is refused, and other programs are warned", function* () {
  assert.match(yield* tryStart(backedUp(new MemoryBucket().storage)), /^refused.*set DISTRI_DATA/)
  assert.match(yield* tryStart({}), /^started.*set DISTRI_DATA/)
  assert.notInclude(yield* tryStart({ data: "/a" }), "DISTRI_DATA")
  const told = { ...backedUp(new MemoryBucket().storage), [expectsData]: false }
  assert.match(yield* tryStart(told), /^started/)
  yield* startNode(7402)
  assert.notInclude(yield* tryStart({ voter: false }, [7402]), "DISTRI_DATA")
})

test("[DP2] an empty folder starts no cloud beside a used storage, but joins one", function* () {
  const { storage } = new MemoryBucket()
  const options = backedUp(storage)
  const error = new StorageError({ reason: "Unavailable", issue: "no route" })
  const down = backedUp({ ...storage, list: () => Stream.fail(error) })
  assert.match(yield* tryStart({ ...options, data: "/a" }), /^started/)
  assert.match(yield* tryStart({ ...down, data: "/a" }), /^started/)

  const empty = { ...options, data: "/new" }
  assert.match(yield* tryStart({ ...empty, ...down }), /^refused.*cannot be read: no route/)
  assert.match(yield* tryStart({ ...empty, storage: undefined }), /^refused.*need a storage/)
  for (let restart = 0; restart < 2; restart++)
    assert.match(yield* tryStart(empty), /^refused.*distri restore STORAGE --data \/new/)

  yield* startNode(7402, [], { ...options, log, data: "/a", name: "a" })
  assert.match(yield* tryStart({ ...options, data: "/b", name: "b" }, [7402]), /^started/)
})

const log = { segmentBytes: 65_536 }

const backedUp = (storage: Storage["Service"]) => ({
  backup: { cron: "0 3 * * *", zone: "UTC", continuous: true },
  storage: Layer.succeed(Storage, storage)
})

/** Runs a node in production for a moment. Returns its log, or why it was refused. */
const tryStart = (options: Partial<CloudNodeOptions>, seeds: ReadonlyArray<number> = []) => {
  const lines: Array<unknown> = []
  const all = { [expectsData]: true, name: "a", log, ...options }
  return startNode(7401, seeds, all).pipe(
    Effect.andThen(Effect.sleep("2 seconds")),
    Effect.scoped,
    Effect.map(() => `started: ${lines.join()}`),
    Effect.catchDefect((defect) => Effect.succeed(`refused: ${String(defect)}`)),
    Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))]))
  )
}
