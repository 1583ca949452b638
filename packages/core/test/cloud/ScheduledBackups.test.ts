import { assert, beforeEach, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { RenewalMs } from "@distri/features/backup/claim"
import {
  Backup,
  type CloudNodeOptions,
  Disk,
  Storage,
  StorageStats,
  TakeBackup
} from "../../src/index.ts"
import * as Collection from "@distri/database/collection/Collection"
import { StoredFile } from "@distri/database/protocol/StoredFile"
import { replaceFile } from "@distri/log/storage/dataFolder"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import * as Ownership from "@distri/features/backup/pure/Ownership"
import * as StoredBackups from "@distri/features/backup/pure/StoredBackups"
import { StorageError } from "@distri/database/protocol/storage/StorageError"

/** The log of the running test. */
const lines: Array<unknown> = []
beforeEach(() => void lines.splice(0))

const test = (name: string, body: (bucket: MemoryBucket) => Effect.fn.Return<void, unknown, any>) =>
  simulated(
    name,
    () =>
      Effect.gen(() => body(new MemoryBucket())).pipe(
        Effect.scoped,
        Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))])),
        Effect.provide(Base),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      ) as never
  )

test("[BK11] [BK13] [BK14] backups follow the schedule, and a missed one is made up", function* (bucket) {
  const options = { data: "/a", log: { segmentBytes: 65_536 } }
  const node = yield* start(7401, bucket, options)
  assert.lengthOf(yield* backupsIn(bucket), 1)
  yield* Effect.sleep("31 seconds")
  const [newest, oldest, ...others] = yield* backupsIn(bucket)
  assert.deepStrictEqual([newest!.atMs - oldest!.atMs, others], [10_000, []])
  const { time } = yield* Backup.verify(
    bucket.storage.get(StoredBackups.keysOf(oldest!.name).bytes)
  )
  assert.strictEqual(yield* node.storage.retainedSinceMs, time)
  const ageMs = (yield* Clock.currentTimeMillis) - newest!.atMs
  assert.closeTo((yield* node.stats).backupAgeMs!, ageMs, 100)

  yield* node.stop
  yield* Effect.sleep("4 minutes")
  yield* start(7401, bucket, { ...options, backup: { cron: "* * * * *", zone: "UTC" } })
  assert.lengthOf(yield* backupsIn(bucket), 3)
})

test("[BK12] a backup that reads back damaged removes no good one, and is tried again", function* (bucket) {
  let isDamaging = false
  const put: Storage["Service"]["put"] = (key, bytes) =>
    bucket.storage.put(key, isDamaging ? Stream.dropRight(bytes, 1) : bytes)
  const damaging = { storage: { ...bucket.storage, put } }
  const node = yield* start(7401, damaging, { backup: { ...backup, keep: 1 } })
  const good = yield* backupsIn(bucket)
  isDamaging = true
  yield* Effect.sleep("11 seconds")
  assert.deepStrictEqual(yield* backupsIn(bucket), good)
  assert.include((yield* node.stats).problem, "not a readable backup")
  isDamaging = false
  yield* Effect.sleep("70 seconds")
  assert.isUndefined((yield* node.stats).problem)
})

test("[BK14] backups still hold files once the schedule is gone, and the log says so", function* (bucket) {
  const document = Schema.Struct({ _id: Schema.String, file: StoredFile })
  const collections = [Collection.make("photos", { document })]
  const options = { data: "/a", log: { segmentBytes: 65_536 }, collections }
  yield* (yield* start(7401, bucket, options)).stop
  const { storage } = yield* start(7401, bucket, { ...options, backup: undefined })
  assert.isFinite(yield* storage.retainedSinceMs)
  assert.include(lines.join(), "delete the folder backups")
})

test("[FL2] backups continue in a full database", function* (bucket) {
  const node = yield* start(7401, bucket, { databaseLimits: { maxBytes: 1000 } })
  const { execute } = node.client.documents
  const add = execute({ _tag: "AddDocument", collection: "a", document: { t: "x".repeat(5000) } })
  yield* Effect.andThen(execute({ _tag: "CreateCollection", collection: "a" }), add)
  assert.strictEqual((yield* Effect.flip(add))._tag, "DatabaseFull")
  yield* Effect.sleep("31 seconds")
  const { backupAgeMs, problem } = yield* node.stats
  assert.isUndefined(problem)
  assert.isAtMost(backupAgeMs!, 10_000)
})

test("[SO8] a node starts and writes while its storage is down", function* (bucket) {
  bucket.failureRatio = 1
  const node = yield* start(7401, bucket, { backup: { ...backup, cron: "0 3 1 6 *" } })
  yield* node.client.documents.execute({ _tag: "CreateCollection", collection: "a" })
  assert.include((yield* node.stats).problem, "is down")
  bucket.failureRatio = 0
  assert.strictEqual(yield* node.storage.retainedSinceMs, 0)
  yield* Effect.sleep("10 seconds")
  assert.lengthOf(yield* backupsIn(bucket), 1)
})

test("[SO5] of nodes that each have their own storage, only one may use it", function* () {
  const seeds = ["127.0.0.1:7401", "127.0.0.1:7402"]
  const put = (port: number) =>
    Effect.flatMap(start(port, new MemoryBucket(), { seeds }), (node) => node.put)
  const results = yield* Effect.forEach([7401, 7402], put, { concurrency: 2 })
  assert.match(results.toSorted().join(), /give all nodes the same.*,done$/)
})

test("[SO12] a storage without the mark proves neither that a file is gone, nor that no backup needs it", function* (bucket) {
  const { storage } = yield* start(7401, bucket, { backup: { ...backup, cron: "0 3 1 6 *" } })
  const objects = [...bucket.objects]
  for (const request of [storage.retainedSinceMs, Stream.runDrain(storage.get("files/a"))]) {
    for (const [key, object] of objects) bucket.objects.set(key, object)
    yield* storage.retainedSinceMs
    bucket.objects.clear()
    assert.include((yield* Effect.flip(request)).issue, "is not mounted")
  }
})

test("[SO6] a cloud that has lost its data changes nothing in the storage", function* (bucket) {
  yield* (yield* start(7401, bucket)).stop
  const before = [...bucket.objects]
  const empty = yield* start(7401, bucket)
  yield* Effect.sleep("21 seconds")
  assert.include(yield* empty.put, "distri restore")
  assert.deepStrictEqual([...bucket.objects], before)
})

test("[SO7] a restored copy leaves the storage to an original that runs", function* (bucket) {
  const original = yield* start(7401, bucket)
  const copy = yield* restore(bucket)
  assert.include(yield* copy.delete, "ten minutes")
  yield* Effect.sleep("61 seconds")
  assert.include(yield* copy.put, "another cloud owns")
  assert.strictEqual(yield* original.delete, "done")
})

test("[SO7] [BK14] a restored cloud uploads at once, and takes the storage over later", function* (bucket) {
  yield* (yield* start(7401, bucket)).stop
  const heir = yield* Effect.provideService(restore(bucket), RenewalMs, 2000)
  assert.deepStrictEqual([yield* heir.put, yield* heir.storage.retainedSinceMs], ["done", 0])
  assert.include(lines.join(), "backups begin in ten minutes")
  yield* Effect.sleep("17 seconds")
  assert.include(yield* heir.delete, "ten minutes")
  yield* Effect.sleep("25 seconds")
  assert.strictEqual(yield* heir.delete, "done")
  assert.isAbove(yield* heir.storage.retainedSinceMs, 0)
})

it("[SO7] an heir waits by what it has seen, and not by a date or through an outage", () => {
  const record = { owner: "a", heir: { cloud: "b", sinceMs: 0 }, copies: [] }
  const after = (minutes: ReadonlyArray<number>, last = record) => {
    let silence: Ownership.Silence | undefined
    for (const minute of minutes)
      silence = Ownership.look(silence, minute === minutes.at(-1) ? last : record, minute, 1)
    return Ownership.step(last, "b", 1e15, silence)[0]
  }
  const eleven = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
  assert.deepStrictEqual([after([0]), after([0, 1, 600]), after(eleven)], ["heir", "heir", "owner"])
  assert.strictEqual(after(eleven, { ...record, heir: { cloud: "b", sinceMs: 1 } }), "heir")
})

test("[BK11] a restored cloud takes a backup of its own, long before its schedule", function* (bucket) {
  const yearly = { backup: { cron: "0 3 1 6 *", zone: "UTC" } }
  yield* (yield* start(7401, bucket, yearly)).stop
  bucket.objects.delete("owner.json")
  yield* restore(bucket, yearly)
  assert.strictEqual(new Set((yield* backupsIn(bucket)).map(({ cloud }) => cloud)).size, 2)
})

test("[BK18] [BK14] a backup from the future holds its files, and is rotated in its turn", function* (bucket) {
  const { clock, shift } = shiftedClock(yield* Clock.Clock)
  const node = yield* Effect.provideService(start(7401, bucket), Clock.Clock, clock)
  shift(365 * dayMs)
  yield* Effect.sleep("20 seconds")
  shift(0)
  const nowMs = yield* Clock.currentTimeMillis
  const future = Effect.map(backupsIn(bucket), (all) =>
    all.filter(({ atMs }) => atMs > nowMs + dayMs)
  )
  assert.lengthOf(yield* future, 2)
  assert.isBelow(yield* node.storage.retainedSinceMs, nowMs + 60_000)
  yield* node.client.documents.execute({ _tag: "CreateCollection", collection: "a" })
  yield* Effect.sleep("20 seconds")
  assert.deepStrictEqual([yield* future, (yield* backupsIn(bucket)).length], [[], 2])
})

test("[SO9] uploads count as abandoned by the clock of the storage", function* (bucket) {
  const real = yield* Clock.Clock
  const { clock, shift } = shiftedClock(real)
  shift(2 * dayMs)
  const limits: Array<number> = []
  const storage: Storage["Service"] = {
    ...bucket.storage,
    put: (key, bytes) => Effect.provideService(bucket.storage.put(key, bytes), Clock.Clock, real),
    removeAbandoned: (beforeMs) => Effect.sync(() => limits.push(beforeMs))
  }
  yield* Effect.provideService(start(7401, { storage }), Clock.Clock, clock)
  assert.closeTo(limits[0]!, real.currentTimeMillisUnsafe() - dayMs, 2000)
})

test("[BK6] [BK11] a schedule that cannot work stops the start, and its callers count", function* (bucket) {
  const wrong = {
    DISTRI_STORAGE: { backup },
    "--data FOLDER": { restore: "s3://shop" },
    "must be a layer": { backup, storage: "s3://shop" },
    "needs cron and zone": { backup: { cron: "0 3 * * *" } },
    "Mars/Base": { backup: { ...backup, zone: "Mars/Base" } },
    "0 0 30 2 *": { backup: { ...backup, cron: "0 0 30 2 *" } },
    "from 1": { backup: { ...backup, keep: 0 } }
  }
  for (const [text, options] of Object.entries(wrong)) {
    const started = Effect.scoped(startNode(7401, [], options as never))
    assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(started))), text)
  }
  const { client } = yield* start(7401, bucket, { backup: { ...backup, callers: "nodes" } })
  const { _tag } = yield* Effect.flip(Stream.runDrain(client.stream(TakeBackup, {})))
  assert.strictEqual(_tag, "NotAuthorized")
})

it("[BK12] rotation counts only verified backups, and leaves other objects and used names", () => {
  const names = ["1Z-a.backup", "1Z-a.verified", "1Z-mine.zip", "2Z-a.backup", "4Z-a.backup"]
  const all = StoredBackups.among(
    names.map((name) => ({ key: `backups/19700101T00000${name}`, size: 0, modifiedMs: 0 }))
  )
  assert.deepStrictEqual(
    StoredBackups.outdated(all, 2).map(({ atMs }) => atMs),
    [4000, 2000]
  )
  assert.strictEqual(StoredBackups.freeSecondMs(all, 1500), 3000)
})

test("[BK12] rotation leaves a backup that another leader has stored meanwhile", function* (bucket) {
  const other = "backups/20000101T000000Z-a.backup"
  const put: Storage["Service"]["put"] = (key, bytes) =>
    Effect.andThen(
      bucket.storage.put(key, bytes),
      key.endsWith(".backup") ? bucket.storage.put(other, Stream.empty) : Effect.void
    )
  yield* start(7401, { storage: { ...bucket.storage, put } }, { backup: { ...backup, keep: 1 } })
  assert.lengthOf(yield* backupsIn(bucket), 2)
})

test("[BK18] rotation leaves a backup while a passing failure hides its position", function* (bucket) {
  const options = { data: "/a", log: { segmentBytes: 65_536 }, backup: { ...backup, keep: 1 } }
  yield* (yield* start(7401, bucket, options)).stop
  const [first] = yield* backupsIn(bucket)
  let isDown = true
  const get: Storage["Service"]["get"] = (key, range) =>
    isDown && key.includes(first!.name)
      ? Stream.fail(new StorageError({ reason: "Unavailable", issue: "down" }))
      : bucket.storage.get(key, range)
  yield* start(7401, { storage: { ...bucket.storage, get } }, options)
  yield* Effect.sleep("20 seconds")
  assert.deepInclude(yield* backupsIn(bucket), first)
  assert.lengthOf(yield* backupsIn(bucket), 2)
  isDown = false
  yield* Effect.sleep("10 seconds")
  assert.lengthOf(yield* backupsIn(bucket), 1)
})

const dayMs = 86_400_000
const backup = { cron: "*/10 * * * * *", zone: "UTC", keep: 2 }

const backupsIn = ({ storage }: MemoryBucket) =>
  Effect.map(Stream.runCollect(storage.list("backups")), StoredBackups.among)

/** Returns once the node has had the time for its first backup. */
const start = Effect.fnUntraced(function* (
  port: number,
  bucket: Pick<MemoryBucket, "storage">,
  options: Partial<CloudNodeOptions> = {}
) {
  let storage!: NodeStorage["Service"]
  const expose = Layer.effectDiscard(NodeStorage.useSync((own) => (storage = own)))
  const scope = yield* Scope.fork(yield* Effect.scope)
  const given = { storage: Layer.succeed(Storage, bucket.storage), backup, leaveOnStop: false }
  const client = yield* startNode(port, [], { ...given, ...options }).pipe(
    Effect.provide(NodePart.layer("expose", { handlers: expose })),
    Effect.andThen(startClient([port])),
    Scope.provide(scope)
  )
  yield* Effect.sleep("1 second")
  const outcome = Effect.match({ onFailure: String, onSuccess: () => "done" })
  return {
    client,
    storage,
    stats: client.call(StorageStats, undefined),
    put: outcome(storage.put("files/a", Stream.empty)),
    delete: outcome(storage.delete("files/a")),
    stop: Scope.close(scope, Exit.void)
  }
})

const restore = Effect.fnUntraced(function* (
  bucket: MemoryBucket,
  options: Partial<CloudNodeOptions> = {}
) {
  const disk = yield* Disk
  const key = StoredBackups.keysOf((yield* backupsIn(bucket))[0]!.name).bytes
  yield* disk.makeDirectory("/saved")
  yield* replaceFile({ disk, directory: "/saved" }, "backup", bucket.objects.get(key)!.bytes)
  return yield* start(7411, bucket, { ...options, restore: "/saved/backup" })
})
