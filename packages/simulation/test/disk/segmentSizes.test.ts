/** Segments grow with the load. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { TestClock } from "effect/testing"
import { appending, foundedBy } from "../../../harness/log/batches.ts"
import { opener } from "../../../harness/log/DiskStorageContract.ts"
import { logId } from "../../../harness/log/LogStorageContract.ts"
import { DiskImage } from "../../src/disk/DiskImage.ts"
import * as SimDisk from "../../src/disk/SimDisk.ts"
import { Random } from "../../src/random/Random.ts"

const mebibyte = 1024 * 1024

const open = (image: DiskImage) =>
  opener({ disk: SimDisk.make(image), directory: "" })({ segmentBytes: 4 * mebibyte })

/** In MiB, once the spare is ready. It comes last. */
const sizesOf = Effect.fnUntraced(function* (image: DiskImage) {
  for (let turn = 0; turn < 100; turn += 1) yield* Effect.yieldNow
  const disk = SimDisk.make(image)
  const names = (yield* disk.list("/log")).filter((name) => /\.(wal|part)$/.test(name))
  const files = yield* Effect.forEach(names, (name) => disk.open(`/log/${name}`, "read"))
  return (yield* Effect.forEach(files, ({ size }) => size)).map((size) =>
    Math.round(size / mebibyte)
  )
})

it.effect.each([
  { log: "an empty log", writes: 0, bytes: 0, gapMs: 0, sizes: [1, 1] },
  { log: "a quiet log", writes: 3, bytes: 900_000, gapMs: 70_000, sizes: [1, 1, 1, 1] },
  { log: "a busy log", writes: 5, bytes: 900_000, gapMs: 0, sizes: [1, 1, 2, 4, 4] },
  {
    log: "a large record",
    writes: 1,
    entries: 3,
    bytes: 1_000_000,
    gapMs: 70_000,
    sizes: [1, 3, 3]
  },
  {
    log: "a long log",
    writes: 20,
    bytes: 530_000,
    gapMs: 70_000,
    sizes: [...Array(19).fill(1), 2, 4]
  }
])(
  "[WA14] sizes the segments of $log, and restarts on a full disk",
  ({ bytes, entries = 1, gapMs, sizes, writes }) =>
    Effect.gen(function* () {
      const image = new DiskImage()
      const storage = yield* open(image)
      yield* storage.begin(logId, foundedBy(`n1/${storage.incarnation}`))
      for (let at = 0; at < writes; at += 1) {
        yield* TestClock.adjust(gapMs)
        yield* storage.write([appending(2 + at, ...Array(entries).fill("x".repeat(bytes)))])
      }
      assert.deepEqual(yield* sizesOf(image), sizes)

      image.capacityBytes = image.usedBytes
      image.crash(new Random(1, "crash"))
      const again = yield* open(image)
      assert.lengthOf(again.begun!.restored.entries, writes * entries)
      assert.deepEqual(yield* sizesOf(image), [...sizes.slice(0, -1), sizes.at(-2)])
      assert.isFalse(again.isFull())
    })
)
