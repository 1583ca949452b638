import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { choiceIn, refusal } from "../../../harness/staleStart.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Disk, type Storage } from "../../src/index.ts"
import { MemoryBucket } from "../../src/storage/MemoryBucket.ts"
import { backup, lines, restore, restoredIds, start, test } from "./backedUp.ts"

for (const kind of ["current", "stale", "stale, from before the mark"])
  test(`[SO12] [CB25] a storage that is mounted after the start is checked (${kind})`, function* (bucket) {
    const current = new DiskImage()
    bucket.failureRatio = Number(kind.endsWith("mark"))
    yield* (yield* startOn(current, bucket)).stop
    const disk = kind === "current" ? current : current.copy()
    bucket.failureRatio = 0
    const writer = yield* startOn(current, bucket)
    yield* Effect.andThen(writer.add("a"), writer.stop)

    const mount = mountOf(bucket, false)
    const node = yield* startOn(disk, mount)
    if (!kind.endsWith("mark")) {
      assert.include((yield* node.stats).problem, "is not mounted")
      assert.isEmpty(mount.point.objects)
    }
    mount.isMounted = true
    yield* Effect.sleep("61 seconds")
    if (kind === "current") assert.isUndefined((yield* node.stats).problem)
    else assert.match(lines.join(), /stopping this node.*behind its own backup/)
  })

const leftover = { restore: "/saved/backup" }

test("[SO12] [CB26] a backup is restored beside a new, empty storage", function* (bucket) {
  const writer = yield* start(bucket)
  yield* Effect.andThen(writer.add("a"), writer.stop)
  yield* (yield* restore(bucket, 7411)).stop
  const empty = new MemoryBucket()
  const node = yield* start(empty, leftover, 7412)
  yield* node.add("b")
  assert.isEmpty(empty.objects)
  const mark = /create the empty file (\S+)/.exec((yield* node.stats).problem!)![1]!
  yield* empty.storage.put(mark, Stream.empty)
  yield* Effect.sleep("70 seconds")
  assert.isUndefined((yield* node.stats).problem)
  assert.deepStrictEqual(yield* restoredIds(empty), ["a", "b"])
})

for (const when of ["while it runs", "before its next start"])
  test(`[SO12] [CB26] a cloud from a leftover restore setting stops if a later storage is mounted ${when}`, function* (bucket) {
    yield* (yield* start(bucket)).stop
    const writer = yield* restore(bucket, 7411)
    yield* Effect.andThen(writer.add("a"), writer.stop)
    const mount = mountOf(bucket, false)
    const node = yield* start(mount, leftover, 7412)
    yield* node.add("b")
    if (when === "while it runs") {
      mount.isMounted = true
      yield* Effect.sleep("61 seconds")
      assert.match(lines.join(), /stopping this node.*behind its own backup/)
    }
    yield* node.stop
    const message = yield* refusal(start(bucket, {}, 7412))
    assert.notInclude(message, "has replaced this one")
    assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])

    yield* (yield* start(bucket, choiceIn(message), 7412)).stop
    yield* (yield* start(bucket, {}, 7412)).stop
    assert.deepStrictEqual(yield* restoredIds(bucket), ["b"])
  })

test("[SO12] a storage that vanishes gets no backup, and its backups do not count as lost", function* (bucket) {
  const mount = mountOf(bucket, true)
  yield* start(mount, { backup: { ...backup, cron: "*/5 * * * * *" } })
  mount.isMounted = false
  yield* Effect.sleep("20 seconds")
  assert.isEmpty(mount.point.objects)
  assert.notInclude(lines.join(), "vanished")
})

test("[SO12] retention deletes no log if the storage vanishes before the backups are listed", function* (bucket) {
  const writer = yield* start(bucket)
  yield* Effect.andThen(writer.add("a"), writer.stop)
  const mount = mountOf(bucket, true)
  // Without continuous backup, only a rotation lists the log after the start.
  let hasStarted = false
  const unmount = Effect.sync(() => void (mount.isMounted &&= !hasStarted))
  const list = (folder: string) =>
    Stream.onEnd(mount.storage.list(folder), folder.startsWith("log/") ? unmount : Effect.void)
  const deleted: Array<string> = []
  const remove = (key: string) => Effect.sync(() => void deleted.push(key))
  const options = { backup: { cron: "* * * * *", zone: "UTC" } }
  yield* start({ storage: { ...mount.storage, list, delete: remove } }, options)
  hasStarted = true
  yield* Effect.sleep("61 seconds")
  assert.isFalse(mount.isMounted)
  assert.isEmpty(deleted)
})

const startOn = (image: DiskImage, ...args: Parameters<typeof start>) =>
  Effect.provideService(start(...args), Disk, SimDisk.make(image))

/** A folder that shows `bucket` while it is mounted, and `point` otherwise. */
const mountOf = (bucket: MemoryBucket, isMounted: boolean) => {
  const current = (): Storage["Service"] => (mount.isMounted ? bucket : mount.point).storage
  const storage: Storage["Service"] = {
    put: (key, bytes) => Effect.suspend(() => current().put(key, bytes)),
    get: (key, range) => Stream.suspend(() => current().get(key, range)),
    delete: (key) => Effect.suspend(() => current().delete(key)),
    list: (folder) => Stream.suspend(() => current().list(folder))
  }
  const mount = { isMounted, point: new MemoryBucket(), storage }
  return mount
}
