/** Runs simulated nodes with continuous backup. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Tree from "@distri/store/tree/Tree"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { rawOf } from "@distri/database/node/RawDatabase"
import { replay } from "@distri/features/backup/Replay"
import { type CloudNodeOptions, Database, Disk, Storage, StorageStats } from "../../src/index.ts"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { replaceFile } from "@distri/log/storage/dataFolder"
import * as Archive from "@distri/features/backup/Archive"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import * as RestorePoints from "@distri/features/backup/pure/RestorePoints"

/** The log of the running test. */
export const lines: Array<unknown> = []

export const test = (
  name: string,
  body: (bucket: MemoryBucket) => Effect.fn.Return<void, unknown, any>
) =>
  simulated(
    name,
    () =>
      Effect.gen(() => (lines.splice(0), body(new MemoryBucket()))).pipe(
        Effect.scoped,
        Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))])),
        Effect.provide(Base),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      ) as never
  )

export const backup = { cron: "0 3 1 6 *", zone: "UTC", continuous: true }
export const smallLog = { log: { segmentBytes: 65_536, retainedMaxBytes: 256 * 1024 } }

/** Returns once the node has had the time for its first backup. */
export const start = (...args: Parameters<typeof launch>) =>
  Effect.tap(launch(...args), Effect.sleep("2 seconds"))

export const launch = Effect.fnUntraced(function* (
  bucket: Pick<MemoryBucket, "storage">,
  options: Partial<CloudNodeOptions> = {},
  port = 7401
) {
  let parts!: readonly [
    Database["Service"],
    ReplicatedLog["Service"],
    LogMember["Service"],
    NodeStorage["Service"]
  ]
  const expose = Effect.gen(function* () {
    parts = [rawOf(yield* Database), yield* ReplicatedLog, yield* LogMember, yield* NodeStorage]
  })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const storage = Layer.succeed(Storage, bucket.storage)
  const given = { storage, backup, data: `/${port}`, log: { segmentBytes: 65_536 }, ...options }
  const client = yield* startNode(port, [], given).pipe(
    Effect.provide(NodePart.layer("expose", { handlers: Layer.effectDiscard(expose) })),
    Effect.andThen(startClient([port])),
    Scope.provide(scope),
    Effect.onError(() => Scope.close(scope, Exit.void))
  )
  const [database, log, member, nodeStorage] = parts
  const { execute } = database.documents
  yield* Effect.ignore(execute({ _tag: "CreateCollection", collection: "notes" }))
  return {
    log,
    storage: nodeStorage,
    backup: database.backup,
    stepDown: member.transferLeadership,
    add: (id: string, size = 0, collection = "notes") =>
      execute({
        _tag: "UpdateDocument",
        collection,
        id,
        upsert: true,
        set: { text: "x".repeat(size) }
      }),
    count: database.documents.count("notes"),
    snapshot: Effect.fnUntraced(function* (trims: boolean) {
      const { index } = yield* log.snapshots.write(yield* database.version, database.localBackup!)
      if (trims) yield* log.trim(index)
    }),
    stats: client.call(StorageStats, undefined),
    stop: Scope.close(scope, Exit.void)
  }
})

const restored = Effect.fnUntraced(function* (
  { storage }: MemoryBucket,
  at?: RestorePoints.Moment
) {
  const target = RestorePoints.find(yield* Archive.read(storage), at)
  return "issue" in target ? assert.fail(target.issue) : yield* replay(storage, target)
})

export const restoredIds = (bucket: MemoryBucket, at?: RestorePoints.Moment) =>
  Effect.map(restored(bucket, at), ({ state }) =>
    Array.from(Tree.entries(Tree.get(state.collections, "notes")!.documents), ([id]) => id)
  )

/** Writes the file `/saved/backup`. */
export const save = Effect.fnUntraced(function* <E>(bytes: Stream.Stream<Uint8Array, E>) {
  const disk = yield* Disk
  yield* disk.makeDirectory("/saved")
  yield* replaceFile({ disk, directory: "/saved" }, "backup", yield* Stream.mkUint8Array(bytes))
})

export const restore = Effect.fnUntraced(function* (bucket: MemoryBucket, port: number) {
  yield* save((yield* restored(bucket)).bytes)
  return yield* start(bucket, { restore: "/saved/backup" }, port)
})
