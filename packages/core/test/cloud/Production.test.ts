import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import { Base, startNode } from "../../../harness/cloud.ts"
import { Tasks } from "../../../harness/damage.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Deployment } from "../../src/cloud/options/Deployment.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { type CloudNodeOptions, Disk, Storage } from "../../src/index.ts"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { StorageError } from "@distri/database/protocol/storage/StorageError"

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

test("[DP1] a node that stores data starts only if it is told where", function* () {
  const collections = [Tasks]
  const refused = /^refused.*Set DISTRI_DATA/
  assert.match(yield* tryStart({ collections }), refused)
  assert.match(yield* tryStart(backedUp(new MemoryBucket().storage)), refused)
  const part = NodePart.layer("a", { services: [], collections, handlers: Layer.empty })
  assert.match(yield* Effect.provide(tryStart({}), part), refused)

  assert.match(yield* tryStart({}), /^started/)
  assert.match(yield* tryStart({ collections, data: "/a" }), /^started/)
  assert.match(yield* tryStart({ collections }, [], { allowsMemory: true }), /^started/)
  const inTest = Effect.provideService(tryStart({ collections }), StandIn, new MemoryBucket())
  assert.match(yield* inTest, /^started/)
  // A folder would refuse the second name.
  for (const name of ["a", "b"])
    assert.match(yield* tryStart({ collections, data: ":memory:", name }), /^started/)
  yield* startNode(7402)
  assert.match(yield* tryStart({ collections, voter: false }, [7402]), /^started/)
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

  assert.match(yield* tryStart({ ...options, data: ":memory:" }), /^refused.*distri restore/)

  yield* startNode(7402, [], { ...options, log, data: "/a", name: "a" })
  assert.match(yield* tryStart({ ...options, data: "/b", name: "b" }, [7402]), /^started/)
})

const log = { segmentBytes: 65_536 }

const backedUp = (storage: Storage["Service"]) => ({
  backup: { cron: "0 3 * * *", zone: "UTC" },
  storage: Layer.succeed(Storage, storage)
})

/** Runs a deployed node for a moment. Returns its log, or why it was refused. */
const tryStart = (
  options: Partial<CloudNodeOptions>,
  seeds: ReadonlyArray<number> = [],
  deployment = { allowsMemory: false }
) => {
  const lines: Array<unknown> = []
  const all = { name: "a", log, ...options }
  return startNode(7401, seeds, all).pipe(
    Effect.andThen(Effect.sleep("2 seconds")),
    Effect.scoped,
    Effect.provideService(Deployment, deployment),
    Effect.map(() => `started: ${lines.join()}`),
    Effect.catchDefect((defect) => Effect.succeed(`refused: ${String(defect)}`)),
    Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))]))
  )
}
