import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { address } from "../../../harness/cloud.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { choiceIn, refusal } from "../../../harness/staleStart.ts"
import { long } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { RenewalMs } from "@distri/features/backup/claim"
import { type CloudNodeOptions, Disk } from "../../src/index.ts"
import * as Archive from "@distri/features/backup/Archive"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import * as RestorePoints from "@distri/features/backup/pure/RestorePoints"
import { backup, lines, restore, restoredIds, smallLog, start, test } from "./backedUp.ts"

test("[CB24] an old disk is refused at every restart, and the current one still starts", function* (bucket) {
  const { current, old } = yield* makeDisks(bucket)
  const before = [...bucket.objects]
  const message = yield* refusal(startOn(old, bucket))
  assert.match(message, /folder has version \d+\.\nThe storage has version \d+/)
  assert.include(message, "distri restore STORAGE --data /7401")
  for (let restart = 0; restart < 4; restart++)
    assert.strictEqual(yield* refusal(startOn(old, bucket, { abandon: "true" })), message)
  assert.deepStrictEqual([...bucket.objects], before)
  assert.isUndefined((yield* (yield* startOn(current, bucket)).stats).problem)
})

test("[CB5] [CB24] [CB27] abandon begins a new history, and accepts no later loss", function* (bucket) {
  const { old } = yield* makeDisks(bucket)
  const again = old.copy()
  const chosen = choiceIn(yield* refusal(startOn(old, bucket)))
  const node = yield* startOn(old, bucket, chosen)
  yield* Effect.andThen(node.add("new"), node.stop)
  assert.deepStrictEqual(yield* restoredIds(bucket), ["new"])
  const archive = yield* Archive.read(bucket.storage)
  const others = RestorePoints.otherHistories(archive, RestorePoints.allRanges(archive)[0]!)
  assert.deepStrictEqual(
    others.map((range) => RestorePoints.statusOf(archive, range)),
    ["abandoned"]
  )
  yield* refusal(startOn(again, bucket, chosen))

  yield* startOn(old, bucket, { backup: { ...backup, cron: "* * * * * *", keep: 1 } })
  assert.lengthOf(yield* Archive.chains(bucket.storage), 1)
})

test("[CB24] a scheduled backup counts too, and the choice outlasts the setting", function* (bucket) {
  const rarely = { ...backup, continuous: false }
  const { old } = yield* makeDisks(bucket, { backup: { ...rarely, cron: "* * * * * *" } })
  const chosen = choiceIn(yield* refusal(startOn(old, bucket, { backup: rarely })))
  yield* (yield* startOn(old, bucket, { backup: rarely, ...chosen })).stop
  yield* startOn(old, bucket, { backup: rarely })
})

test("[CB24] a folder from before a restore is refused", function* (bucket) {
  yield* (yield* start(bucket)).stop
  yield* (yield* Effect.provideService(restore(bucket, 7411), RenewalMs, 100)).stop
  assert.include(yield* refusal(start(bucket)), "a restored cloud that has replaced this one")
})

test("[CB24] it is refused in the first ten minutes too, once the restored cloud has stored a write", function* (bucket) {
  yield* (yield* start(bucket)).stop
  const heir = yield* restore(bucket, 7411)
  yield* Effect.andThen(heir.add("a"), heir.stop)
  const before = [...bucket.objects]
  const message = yield* refusal(start(bucket))
  assert.include(message, "a restored cloud that has replaced this one")
  assert.deepStrictEqual([...bucket.objects], before)
  yield* start(bucket, choiceIn(message))
  assert.deepStrictEqual(yield* restoredIds(bucket), [])
})

test("[CB24] a restore drill stops no node if it has written nothing, or if the original has run beside it", function* (bucket) {
  yield* (yield* start(bucket)).stop
  yield* (yield* restore(bucket, 7411)).stop
  yield* start(bucket)
  const drill = yield* restore(bucket, 7412)
  yield* Effect.andThen(drill.add("drill"), drill.stop)
  assert.deepStrictEqual(yield* restoredIds(bucket), ["drill"])
  yield* start(bucket, { seeds: [address(7401)] }, 7402)
})

test("[CB27] a restore does not name the histories that it continues without a loss", function* (bucket) {
  const others = Effect.gen(function* () {
    const archive = yield* Archive.withStarts(bucket.storage, yield* Archive.read(bucket.storage))
    return RestorePoints.allRanges(archive).map(
      (range) => RestorePoints.otherHistories(archive, range).length
    )
  })
  for (const started of [start(bucket), restore(bucket, 7411), restore(bucket, 7412)]) {
    const node = yield* started
    yield* Effect.andThen(node.add(`${bucket.objects.size}`), node.stop)
  }
  assert.deepStrictEqual(yield* others, [0, 1, 2])
  const lossy = { restore: "/saved/backup" }
  yield* start(bucket, { ...lossy, ...choiceIn(yield* refusal(start(bucket, lossy, 7413))) }, 7413)
  assert.strictEqual((yield* others)[0], 1)
})

for (const kind of ["stale", "current", "current, during an outage"])
  long(test)(
    `[CB25] a node that is ready without a leader serves only after the check (${kind})`,
    function* (bucket) {
      const ports = [7401, 7402, 7403]
      const options = { seeds: ports.map(address) }
      let disk = new DiskImage()
      const nodes = yield* Effect.forEach(ports, (port) => startOn(disk, bucket, options, port), {
        concurrency: 3
      })
      const old = disk.copy()
      yield* Effect.andThen(nodes[0]!.add("lost"), Effect.sleep("6 seconds"))
      yield* Effect.forEach(nodes, ({ stop }) => stop, { concurrency: 3 })
      if (kind === "stale") disk = old
      // The storage answers after the election.
      let answersAtMs = Infinity
      const answer = Effect.repeat(Effect.delay(Clock.currentTimeMillis, 100), {
        until: (nowMs) => nowMs >= answersAtMs
      })
      const list = (folder: string) => Stream.unwrap(Effect.as(answer, bucket.storage.list(folder)))
      const slow = { storage: { ...bucket.storage, list } }
      const first = yield* startOn(disk, slow, options)
      if (!kind.endsWith("outage")) answersAtMs = (yield* Clock.currentTimeMillis) + 4000
      const requests = yield* Effect.forEach(
        [first.add("early"), first.count],
        (request: Effect.Effect<unknown, unknown>) =>
          Effect.forkChild(
            Effect.timeout(Effect.retry(Effect.delay(request, 100), {}), "12 seconds")
          )
      )
      const second = yield* Effect.exit(startOn(disk, slow, options, 7402))
      for (const exit of yield* Fiber.awaitAll(requests))
        assert.strictEqual(Exit.isSuccess(exit), kind !== "stale")
      assert.strictEqual(
        [second, ...lines].join().includes("behind its own backup"),
        kind === "stale"
      )
    }
  )

long(test)(
  "[CB24] a follower that is behind the storage starts, but a stale cloud does not",
  function* (bucket) {
    const ports = [7401, 7402, 7403]
    const disk = new DiskImage()
    const startAt = (image: DiskImage, port: number) =>
      startOn(image, bucket, { seeds: ports.map(address) }, port)
    const nodes = yield* Effect.forEach(ports, (port) => startAt(disk, port), { concurrency: 3 })
    yield* nodes[2]!.stop
    const old = disk.copy()
    yield* Effect.andThen(nodes[0]!.add("a"), Effect.sleep("6 seconds"))
    assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])
    nodes[2] = yield* startAt(disk, 7403)
    assert.isUndefined((yield* nodes[2].stats).problem)
    yield* Effect.forEach(nodes, ({ stop }) => stop, { concurrency: 3 })
    const all = Effect.forEach(ports, (port) => startAt(old, port), { concurrency: 3 })
    assert.include(yield* refusal(all), "behind its own backup")
  }
)

test("[CB25] an old disk that has started during an outage stops, although its log has moved on", function* (bucket) {
  const { old } = yield* makeDisks(bucket)
  bucket.failureRatio = 1
  const first = yield* startOn(old, bucket)
  assert.match((yield* first.stats).problem!, /compared its data.*is down/)
  for (const id of "abcdefgh") yield* Effect.andThen(first.add(id), first.snapshot(true))
  yield* first.stop
  yield* (yield* startOn(old, bucket)).snapshot(true)
  const before = [...bucket.objects]
  bucket.failureRatio = 0
  yield* Effect.sleep("5 seconds")
  assert.match(lines.join(), /stopping this node.*behind its own backup/)
  assert.deepStrictEqual([...bucket.objects], before)
})

test("[CB25] an old disk is noticed while log time stands still", function* (bucket) {
  const { clock, shift } = shiftedClock(yield* Clock.Clock)
  shift(3_600_000)
  const disk = new DiskImage()
  yield* (yield* Effect.provideService(startOn(disk, bucket), Clock.Clock, clock)).stop
  const { old } = yield* makeDisks(bucket, {}, disk)
  bucket.failureRatio = 1
  const node = yield* startOn(old, bucket)
  yield* Effect.andThen(
    Effect.forEach([..."abcdefgh"], (id) => node.add(id)),
    node.stop
  )
  bucket.failureRatio = 0
  yield* refusal(startOn(old, bucket))
})

for (const source of ["backup", "log", "idle"])
  long(test)(
    `[CB25] an outage, a compaction and a late clock hide no old disk, and stop no current one (${source})`,
    function* (bucket) {
      const { clock, shift } = shiftedClock(yield* Clock.Clock)
      shift(7_200_000)
      const down = Object.assign(new MemoryBucket(), { failureRatio: 1 })
      const options = {
        ...smallLog,
        ...(source === "backup" && { backup: { cron: "*/5 * * * * *", zone: "UTC" } })
      }
      const disk = new DiskImage()
      yield* (yield* Effect.provideService(startOn(disk, bucket, options), Clock.Clock, clock)).stop
      const old = disk.copy()

      // The second node leaves a token, which the leader uploads.
      const leader = yield* startOn(disk, bucket, options)
      yield* (yield* startOn(
        disk,
        down,
        { ...options, seeds: [address(7401)], leaveOnStop: true },
        7402
      )).stop
      if (source === "idle") yield* compact(leader, 40)
      yield* Effect.andThen(leader.add("lost"), Effect.sleep("6 seconds"))
      assert.strictEqual([...bucket.objects.keys()].join().includes(".idle"), source === "idle")
      yield* Effect.andThen(compact(leader, 40), leader.stop)
      const current = yield* startOn(disk, bucket, options)
      assert.isUndefined((yield* current.stats).problem)
      yield* current.stop

      const stale = yield* startOn(old, down, options)
      yield* Effect.andThen(compact(stale, 150), stale.stop)
      yield* refusal(startOn(old, bucket, options))
    }
  )

test("[CB25] a running cloud whose copy has written to the storage serves, but hides nothing", function* (bucket) {
  const disk = new DiskImage()
  const original = yield* startOn(disk, bucket, { name: "a" })
  const copy = yield* startOn(disk.copy(), bucket, { name: "a", data: "/7401" }, 7411)
  yield* Effect.andThen(copy.add("copy"), copy.stop)
  yield* Effect.delay(original.add("a"), "61 seconds")
  yield* Effect.delay(original.add("b"), "6 seconds")
  assert.include((yield* original.stats).problem, "DISTRI_ABANDON")
  assert.deepStrictEqual(yield* restoredIds(bucket), ["copy"])
})

test("[CB26] a leftover restore setting restarts its cloud, but starts no new one", function* (bucket) {
  yield* (yield* start(bucket)).stop
  const node = yield* restore(bucket, 7411)
  yield* Effect.andThen(node.add("a"), node.stop)
  const leftover = { restore: "/saved/backup" }
  yield* (yield* start(bucket, leftover, 7411)).stop
  bucket.failureRatio = 1
  assert.include(yield* refusal(start(bucket, leftover, 7412)), "cannot be read")
  bucket.failureRatio = 0
  const message = yield* refusal(start(bucket, leftover, 7412))
  assert.match(
    message,
    /backup has version \d+.*\nThe storage has version.*\n.*unset DISTRI_RESTORE/
  )
  assert.deepStrictEqual(yield* restoredIds(bucket), ["a"])

  const chosen = { ...leftover, ...choiceIn(message) }
  yield* (yield* start(bucket, chosen, 7412)).stop
  assert.include(lines.join(), "continues without the later writes")
  yield* refusal(start(bucket, chosen, 7413))
})

test("[DP1] a compute-only node with a storage asks for no data folder", function* (bucket) {
  yield* start(bucket)
  yield* start(bucket, { data: undefined, voter: false, seeds: [address(7401)] }, 7402)
  assert.notInclude(lines.join(), "DISTRI_DATA")
})

const startOn = (image: DiskImage, ...args: Parameters<typeof start>) =>
  Effect.provideService(start(...args), Disk, SimDisk.make(image))

const compact = (node: Effect.Success<ReturnType<typeof start>>, writes: number) =>
  Effect.replicateEffect(node.add("lease", 10_000, "distri--storage"), writes).pipe(
    Effect.andThen(node.snapshot(true))
  )

/** `old` lacks one write that the storage has. */
const makeDisks = Effect.fnUntraced(function* (
  bucket: MemoryBucket,
  options?: Partial<CloudNodeOptions>,
  current = new DiskImage()
) {
  yield* (yield* startOn(current, bucket, options)).stop
  const old = current.copy()
  const node = yield* startOn(current, bucket, options)
  yield* Effect.andThen(node.add("lost"), Effect.delay(node.stop, "2 seconds"))
  return { current, old }
})
