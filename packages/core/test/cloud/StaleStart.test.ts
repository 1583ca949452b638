import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { address } from "../../../harness/cloud.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { long } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { RenewalMs } from "../../src/cloud/internal/storage/claim.ts"
import { type CloudNodeOptions, Disk } from "../../src/index.ts"
import * as Archive from "../../src/storage/Archive.ts"
import type { MemoryBucket } from "../../src/storage/MemoryBucket.ts"
import * as RestorePoints from "../../src/storage/pure/RestorePoints.ts"
import { backup, lines, restore, restoredIds, start, test } from "./backedUp.ts"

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

const refusal = <E, R>(started: Effect.Effect<unknown, E, R>) =>
  Effect.as(started, "it has started").pipe(
    Effect.catchDefect((defect) => Effect.succeed(String(defect))),
    Effect.tap((message) => Effect.sync(() => assert.include(message, "behind")))
  )

const choiceIn = (message: string) => ({ abandon: /DISTRI_ABANDON=(\S+)/.exec(message)![1] })
