import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { address } from "../../../harness/cloud.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { long } from "../../../harness/tags.ts"
import { ArchiveView } from "@distri/features/backup/archiveView"
import type { Storage } from "../../src/index.ts"
import * as Archive from "@distri/features/backup/Archive"
import * as History from "@distri/features/backup/History"
import type { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { LogTail } from "@distri/features/backup/pure/LogTail"
import { refused, StorageError } from "@distri/database/protocol/storage/StorageError"
import { backup, launch, lines, restore, restoredIds, smallLog, start, test } from "./backedUp.ts"

test("[CB2] a write is stored within 10 s although an upload hangs, and at a stop", function* (bucket) {
  let hangs = 0
  const put: Storage["Service"]["put"] = (key, bytes) =>
    Effect.suspend(() => (hangs-- > 0 ? Effect.never : bucket.storage.put(key, bytes)))
  const node = yield* start({ storage: { ...bucket.storage, put } })
  hangs = 1
  yield* node.add("a")
  yield* Effect.sleep("9 seconds")
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
  yield* node.add("b")
  yield* node.stop
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
})

long(test)(
  "[CB2] [CB4] a new leader continues the chain after its log was compacted",
  function* (bucket) {
    const ports = [7401, 7402, 7403]
    let broken: number | undefined
    const startAt = (port: number) => {
      const put: Storage["Service"]["put"] = (key, bytes) =>
        port === broken ? Effect.fail(refused("broken")) : bucket.storage.put(key, bytes)
      return start(
        { storage: { ...bucket.storage, put } },
        { ...smallLog, seeds: ports.map(address) },
        port
      )
    }
    const nodes = yield* Effect.forEach(ports, startAt, { concurrency: 3 })
    yield* Effect.sleep("5 seconds")
    const at = (yield* Effect.forEach(nodes, ({ log }) => log.leads)).indexOf(true)
    for (let n = 0; n < 40; n += 1) yield* Effect.delay(nodes[at]!.add(`${n}`, 10_000), 100)
    broken = ports[at]
    yield* nodes[at]!.add("last")
    yield* nodes[at]!.stop
    yield* Effect.sleep("5 seconds")
    assert.lengthOf(yield* restoredIds(bucket), 41)
    assert.lengthOf(yield* Archive.chains(bucket.storage), 1)
  }
)

test("[CB3] housekeeping causes no upload, and no gap after a compaction and a restart", function* (bucket) {
  const first = yield* start(bucket, smallLog)
  yield* first.add("a")
  yield* Effect.sleep("5 seconds")
  const before = [...bucket.objects.keys()]
  for (let n = 0; n < 40; n += 1) yield* first.add("lease", 10_000 + n, "distri--storage")
  yield* first.snapshot(true)
  yield* Effect.sleep("5 seconds")
  yield* first.stop
  const node = yield* start(bucket, smallLog)
  yield* Effect.sleep("5 seconds")
  assert.deepStrictEqual(
    [[...bucket.objects.keys()], (yield* node.stats).archiveLagMs],
    [before, 0]
  )
  yield* node.add("b")
  yield* Effect.sleep("5 seconds")
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
  assert.lengthOf(yield* Archive.chains(bucket.storage), 1)
})

test("[CB4] a node that restarts from a snapshot ships the writes before it from its log", function* (bucket) {
  const node = yield* start(bucket)
  bucket.failureRatio = 1
  yield* node.add("a")
  yield* node.snapshot(false)
  yield* node.stop
  bucket.failureRatio = 0
  yield* start(bucket)
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
  assert.lengthOf(yield* Archive.chains(bucket.storage), 1)
})

test("[CB4] [CB7] [CB9] a long outage blocks no write, and ends in a gap and an extra backup", function* (bucket) {
  const node = yield* start(bucket, { ...smallLog, backup: { ...backup, keep: 1 } })
  const { version } = yield* node.add("a")
  yield* Effect.sleep("5 seconds")
  const { restorable } = yield* node.stats
  bucket.failureRatio = 1
  for (let n = 0; n < 60; n += 1) yield* node.add("b", 10_000 + n)
  yield* Effect.sleep("10 seconds")
  assert.isAtLeast((yield* node.stats).archiveLagMs!, 10_000)
  bucket.failureRatio = 0
  yield* Effect.sleep("10 seconds")
  const stats = yield* node.stats
  assert.deepStrictEqual(
    [stats.archiveLagMs, stats.restorable?.fromMs, stats.gap?.fromMs],
    [0, restorable!.fromMs, restorable!.toMs]
  )
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
  assert.deepStrictEqual(yield* restoredIds(bucket, { version }), ["a"])
})

test("[CB4] [RL26] a gap does not slow the writers", function* (bucket) {
  const node = yield* start(bucket, smallLog)
  for (const isDown of [true, false]) {
    bucket.failureRatio = Number(isDown)
    for (let n = 0; n < 100; n += 1)
      yield* Effect.delay(node.add("a", 10_000 + n), isDown ? 1 : "50 millis")
  }
  assert.include(lines.join(), "has a gap")
  assert.notInclude(lines.join(), "slows down writes")
})

test("[CB4] writes that keep overflowing the buffer begin a chain only every few seconds", function* (bucket) {
  const node = yield* start(bucket, smallLog)
  bucket.delayMaxMs = 50
  for (let n = 0; n < 300; n += 1) yield* Effect.delay(node.add("a", 100_000 + n), "10 millis")
  assert.isAtMost((yield* Archive.chains(bucket.storage)).length, 3)
  yield* Effect.andThen(node.add("b"), Effect.sleep("15 seconds"))
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b"])
})

test("[CB9] a leader that could not read its backup reports the range soon after an outage", function* (bucket) {
  yield* (yield* start(bucket)).stop
  let isBroken = true
  const get: Storage["Service"]["get"] = (key, range) =>
    isBroken && key.endsWith(".backup")
      ? Stream.fail(new StorageError({ reason: "Unavailable", issue: "down" }))
      : bucket.storage.get(key, range)
  const node = yield* start({ storage: { ...bucket.storage, get } })
  bucket.failureRatio = 1
  yield* Effect.sleep("6 seconds")
  assert.isUndefined((yield* node.stats).restorable)
  bucket.failureRatio = 0
  isBroken = false
  yield* Effect.sleep("6 seconds")
  assert.isDefined((yield* node.stats).restorable)
})

test("[CB2] a node that stops right after its start uploads its writes, or warns", function* (bucket) {
  yield* (yield* start(bucket)).stop
  const list = (folder: string) =>
    Stream.unwrap(Effect.as(Effect.sleep(300), bucket.storage.list(folder)))
  const brief = yield* launch({ storage: { ...bucket.storage, list } })
  yield* Effect.andThen(brief.add("a"), brief.stop)
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
  assert.notInclude(lines.join(), "were not uploaded")
  bucket.failureRatio = 1
  const cutOff = yield* launch(bucket)
  yield* Effect.andThen(cutOff.add("b"), cutOff.stop)
  assert.include(lines.join(), "were not uploaded")
})

for (const reason of ["Refused", "Unavailable"] as const)
  test(`[CB28] a backup that stays unreadable is reported, and not polled (${reason})`, function* (bucket) {
    yield* (yield* start(bucket)).stop
    let reads = 0
    const get: Storage["Service"]["get"] = (key, range) =>
      key.endsWith(".backup")
        ? (reads++, Stream.fail(new StorageError({ reason, issue: "archived" })))
        : bucket.storage.get(key, range)
    const node = yield* start({ storage: { ...bucket.storage, get } })
    yield* Effect.sleep("35 seconds")
    reads = 0
    yield* Effect.sleep("15 seconds")
    assert.strictEqual(reads, 0)
    assert.include((yield* node.stats).problem, "cannot be read: archived")
  })

test("[CB28] a backup that is archived later is noticed within an hour", function* (bucket) {
  yield* (yield* start(bucket)).stop
  let error: StorageError | undefined
  const get: Storage["Service"]["get"] = (key, range) =>
    error && key.endsWith(".backup") ? Stream.fail(error) : bucket.storage.get(key, range)
  const newest = Effect.map(
    History.reader({ ...bucket.storage, get }),
    ({ backups }) => backups[0]!
  )
  const clock = yield* TestClock.make()
  const after = (minutes: number) =>
    Effect.andThen(
      clock.adjust(minutes * 60_000),
      Effect.provideService(newest, Clock.Clock, clock)
    )
  const readable = yield* after(0)
  error = new StorageError({ reason: "Unavailable", issue: "down" })
  assert.deepStrictEqual(yield* after(60), readable)
  error = refused("archived")
  assert.deepStrictEqual(yield* after(59), readable)
  assert.strictEqual((yield* after(1)).issue, "archived")
  assert.strictEqual((yield* after(1)).issue, "archived")
  error = undefined
  assert.deepStrictEqual(yield* after(1), readable)
})

test("[CB6] a restored cloud ships at once, and so does the next one", function* (bucket) {
  let node = yield* start(bucket)
  for (const port of [7411, 7412]) {
    yield* node.stop
    node = yield* restore(bucket, port)
    yield* node.add(`${port}`)
    yield* Effect.sleep("5 seconds")
  }
  assert.deepStrictEqual(yield* restoredIds(bucket), ["7411", "7412"])
})

test("[CB6] a clone beside its original does not become the newest history", function* (bucket) {
  const original = yield* start(bucket)
  const clone = yield* restore(bucket, 7411)
  yield* original.add("real")
  yield* Effect.delay(clone.add("drill"), "2 seconds")
  for (const seconds of [5, 60]) {
    yield* Effect.sleep(seconds * 1000)
    assert.deepStrictEqual(yield* restoredIds(bucket), ["real"])
  }
})

test("[CB7] the log goes with its backups, also once the option is turned off", function* (bucket) {
  const hourMs = 3_600_000
  const { clock, shift } = shiftedClock(yield* Clock.Clock)
  shift(hourMs - ((yield* Clock.currentTimeMillis) % hourMs) - 5000)
  const often = { ...backup, cron: "*/10 * * * * *", keep: 2 }
  const startWith = (continuous: boolean) =>
    Effect.provideService(start(bucket, { backup: { ...often, continuous } }), Clock.Clock, clock)
  const hours = Effect.map(Archive.chains(bucket.storage), (all) =>
    all.flatMap((chain) => chain.hours)
  )
  const node = yield* startWith(true)
  yield* Effect.delay(node.add("a"), "5 seconds")
  yield* Effect.delay(node.add("b"), "5 seconds")
  assert.lengthOf(yield* hours, 2)
  yield* Effect.sleep("20 seconds")
  assert.lengthOf(yield* hours, 1)
  yield* node.add("c")
  yield* node.stop
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a", "b", "c"])
  yield* startWith(false)
  yield* Effect.sleep("21 seconds")
  assert.isEmpty([...bucket.objects.keys()].filter((key) => key.startsWith("log/")))
})

test("[CB7] a backup without a link keeps the log after it restorable", function* (bucket) {
  const node = yield* start(bucket)
  const { version } = yield* node.add("a")
  yield* node.add("b")
  yield* node.stop
  bucket.objects.delete([...bucket.objects.keys()].find((key) => key.endsWith(".scheduled"))!)
  const often = { ...backup, cron: "* * * * * *", continuous: false }
  yield* (yield* start(bucket, { backup: often })).stop
  assert.deepStrictEqual(yield* restoredIds(bucket, { version }), ["a"])
})

test("[CB4] a cloud that turns the option on takes a backup for its chain", function* (bucket) {
  yield* (yield* start(bucket, { backup: { ...backup, continuous: false } })).stop
  const node = yield* start(bucket)
  yield* node.add("a")
  yield* Effect.sleep("5 seconds")
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
  assert.isUndefined((yield* node.stats).gap)
})

test("[CB23] a new leader finds a hole, takes a backup, and the gap stays reported", function* (bucket) {
  let node = yield* start(bucket)
  const fromMs = yield* makeHole(bucket, node)
  for (const id of "de") {
    yield* node.stop
    node = yield* start(bucket)
    assert.strictEqual((yield* node.stats).gap?.fromMs, fromMs)
    yield* node.add(id)
  }
  yield* node.stop
  assert.deepStrictEqual(yield* restoredIds(bucket), [..."abcde"])
  assert.lengthOf((yield* Archive.read(bucket.storage)).backups, 2)
})

test("[CB23] a leader replaces its last segment if that has vanished", function* (bucket) {
  const node = yield* start(bucket)
  bucket.objects.delete((yield* shipOne(bucket, node, "a")).key)
  yield* Effect.sleep("60 seconds")
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
})

test("[CB23] a leader searches hourly, and not while it is idle", function* (bucket) {
  const node = yield* start(bucket)
  let [nowMs, listings] = [0, 0]
  const list = (folder: string) => (listings++, bucket.storage.list(folder))
  const view = new ArchiveView({ ...bucket.storage, list }, new LogTail(1024, () => nowMs))
  const lookAt = Effect.fnUntraced(function* (minutes: number) {
    const archive = yield* Archive.read(bucket.storage)
    const { cloud, last, name } = archive.chains[0]!
    nowMs = minutes * 60_000
    listings = 0
    view.shipped({ chain: name, end: last!.to })
    yield* view.look(cloud, archive)
    return view.needsBackup
  })
  yield* lookAt(0)
  assert.deepStrictEqual([yield* lookAt(100), listings], [false, 0])
  yield* shipOne(bucket, node, "first")
  assert.isFalse(yield* lookAt(101))
  const fromMs = yield* makeHole(bucket, node)
  assert.deepStrictEqual([yield* lookAt(160), yield* lookAt(161)], [false, true])
  const { gap, restorable } = view.status()
  assert.deepStrictEqual([gap?.fromMs, restorable?.toMs], [fromMs, fromMs])
})

type Node = Effect.Success<ReturnType<typeof start>>

const shipOne = Effect.fnUntraced(function* (bucket: MemoryBucket, node: Node, id: string) {
  yield* Effect.andThen(node.add(id), Effect.sleep("5 seconds"))
  return (yield* Archive.chains(bucket.storage))[0]!.last!
})

/** Deletes the second of three segments, and returns the last time before it. */
const makeHole = Effect.fnUntraced(function* (bucket: MemoryBucket, node: Node) {
  const [, lost] = yield* Effect.forEach([..."abc"], (id) => shipOne(bucket, node, id))
  bucket.objects.delete(lost!.key)
  return lost!.from.time
})
