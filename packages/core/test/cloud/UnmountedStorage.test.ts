// @module-tag long
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { choiceIn, refusal } from "../../../harness/staleStart.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Disk, type Storage } from "../../src/index.ts"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { backup, lines, restore, restoredIds, save, start, test } from "./backedUp.ts"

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

for (const when of ["before", "during"])
  test(`[SO12] [CB2] an upload does not count if the storage is unmounted ${when} it`, function* (bucket) {
    const mount = mountOf(bucket, true)
    let isArmed = false
    const unmount = Effect.sync(() => void (mount.isMounted &&= !isArmed))
    const put: Storage["Service"]["put"] = (key, bytes) =>
      Effect.andThen(unmount, mount.storage.put(key, bytes))
    const node = yield* start({ storage: { ...mount.storage, put } })
    const { restorable } = yield* node.stats
    isArmed = true
    if (when === "before") yield* unmount
    yield* Effect.andThen(node.add("a"), Effect.sleep("12 seconds"))
    assert.include((yield* node.stats).problem, "is not mounted")
    assert.deepStrictEqual((yield* node.stats).restorable, restorable)
    assert.strictEqual(mount.point.objects.size, when === "before" ? 0 : 1)

    isArmed = false
    mount.isMounted = true
    yield* Effect.andThen(node.add("b"), Effect.sleep("10 seconds"))
    assert.isUndefined((yield* node.stats).problem)
    assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
  })

test("[SO12] a file is neither stored in a mount point, nor counts as deleted from it", function* (bucket) {
  const mount = mountOf(bucket, true)
  const { storage } = yield* start(mount)
  for (const request of [storage.put("files/a", Stream.empty), storage.delete("files/a")]) {
    mount.isMounted = true
    yield* storage.put("files/a", Stream.empty)
    mount.isMounted = false
    assert.include((yield* Effect.flip(request)).issue, "is not mounted")
  }
  assert.isEmpty(mount.point.objects)
})

test("[SO6] [SO12] a cloud that started empty on a mount point leaves the real storage alone", function* (bucket) {
  const writer = yield* start(bucket)
  yield* Effect.andThen(writer.add("a"), writer.stop)
  const before = [...bucket.objects]
  const mount = mountOf(bucket, false)
  let node = yield* start(mount, {}, 7411)
  mount.isMounted = true
  for (const id of "bc") {
    yield* Effect.andThen(node.add(id), Effect.sleep("10 seconds"))
    const { problem } = yield* node.stats
    assert.match(problem!, /of another cloud.*distri restore/)
    assert.notInclude(problem, "create the empty file")
    yield* node.stop
    assert.deepStrictEqual([...bucket.objects], before)
    node = yield* start(mount, {}, 7411)
  }
})

for (const kind of ["mounted", "mounted later", "late clock", "current"])
  test(`[CB26] a backup of a disk that ran without its storage needs abandon if it has diverged (${kind})`, function* (bucket) {
    const current = new DiskImage()
    yield* (yield* startOn(current, bucket)).stop
    const disk = kind === "current" ? current : current.copy()
    const writer = yield* startOn(current, bucket)
    yield* Effect.andThen(writer.add("a"), writer.stop)
    const { clock, shift } = shiftedClock(yield* Clock.Clock)
    if (kind === "late clock") shift(-60_000)
    const old = yield* Effect.provideService(
      startOn(disk, mountOf(bucket, false)),
      Clock.Clock,
      clock
    )
    shift(0)
    // Its version and its time then exceed those of the storage.
    for (let n = 0; n < 400; n += 1) yield* old.add("b", n)
    yield* Effect.andThen(save(old.backup), old.stop)

    if (kind === "current") {
      yield* (yield* start(bucket, leftover, 7412)).stop
      return assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
    }
    assert.include(yield* refusal(startOn(disk, bucket)), "have diverged")
    if (kind === "mounted later") yield* (yield* start(new MemoryBucket(), leftover, 7412)).stop
    const message = yield* refusal(start(bucket, leftover, 7412))
    assert.include(message, "have diverged")
    assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
    yield* (yield* start(bucket, { ...leftover, ...choiceIn(message) }, 7412)).stop
    assert.deepStrictEqual(yield* restoredIds(bucket), ["b"])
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
    list: (folder) => Stream.suspend(() => current().list(folder)),
    canBeUnmounted: true
  }
  const mount = { isMounted, point: new MemoryBucket(), storage }
  return mount
}
