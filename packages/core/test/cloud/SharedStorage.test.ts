/**
 * A cloud and its restored copy on one storage, while every node's clock is wrong and jumps. `RUNS=100` tries that
 * many seeds, from `SEED` on.
 */
// @module-tag long
import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Random, Schedule, Stream } from "effect"
import { Albums, Api, fileOf, handlers } from "../../../harness/albums.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { RenewalMs } from "@distri/features/backup/claim"
import { KeepFreeMs } from "@distri/database/node/files/fileRecords"
import {
  Backup,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  Disk,
  Files,
  Storage
} from "../../src/index.ts"
import { replaceFile } from "@distri/log/storage/dataFolder"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StorageError } from "@distri/database/protocol/storage/StorageError"

const { RUNS = 8, SEED = 1 } = process.env
const keep = 3

for (let at = 0, seed = Number(SEED); at < Number(RUNS); at++, seed++)
  tagged(at < 3 ? [] : tagsOfSeed(at), simulated)(
    `[SO7] [BK18] [FI6] a restored copy deletes nothing of the cloud that runs (seed ${seed})`,
    () =>
      run.pipe(
        Random.withSeed(seed),
        Effect.scoped,
        Effect.provide([Base, Layer.succeed(RenewalMs, 1000), Layer.succeed(KeepFreeMs, 2000)]),
        Effect.provideService(Disk, SimDisk.make(new DiskImage()))
      )
  )

const run = Effect.gen(function* () {
  const bucket = Object.assign(new MemoryBucket(), { delayMaxMs: 20 })
  const { check, cutOff, faults, saved, storageOf } = watch(bucket)
  const original = yield* startCloud(7401, storageOf("original"), {})
  yield* Effect.forEach(["a", "b", "c"], original.replace)
  const first = saved.length
  yield* Effect.repeat(Effect.sleep(200), { until: () => saved.length > first + 1 })

  const disk = yield* Disk
  yield* disk.makeDirectory("/saved")
  yield* replaceFile({ disk, directory: "/saved" }, "backup", saved.at(-1)!.bytes)
  // The original answers late, but well within the ten rounds.
  const outageMs = yield* Random.nextIntBetween(0, 5000)
  yield* Effect.forkScoped(cutOff(outageMs))
  const copy = yield* startCloud(7411, storageOf("copy"), {
    cluster: "copy",
    restore: "/saved/backup",
    abandon: /-(\w+)\.backup$/.exec(saved[0]!.key)![1]
  })
  // To the copy, all files of the original are unused from here on.
  yield* copy.albums.deleteAll({})

  bucket.failureRatio = 0.02
  const step = Effect.gen(function* () {
    const [id] = yield* Random.shuffle(["b", "c"])
    yield* Effect.ignore(original.replace(id!))
    const [shift] = yield* Random.shuffle([...original.shifts, ...copy.shifts])
    if (yield* Random.nextBoolean) shift!(yield* drawOffset)
    const found = yield* Stream.runCollect(original.albums.stream({}))
    yield* check(found.map(({ document }) => document))
  })
  yield* Effect.repeat(step, { schedule: Schedule.spaced(500), times: 40 })
  // A backup that has failed is retried only after a minute.
  const until = () => saved.length > keep
  yield* Effect.repeat(step, { schedule: Schedule.spaced(500), times: 200, until })
  assert.deepStrictEqual(faults, [])
  assert.isAbove(saved.length, keep)
  const { copies } = JSON.parse(new TextDecoder().decode(bucket.objects.get("owner.json")!.bytes))
  assert.lengthOf(copies, 1)
})

/** None, or up to some minutes, days or years, of either sign. */
const drawOffset = Effect.gen(function* () {
  const [maxMs] = yield* Random.shuffle([0, 30 * 60_000, 3 * 86_400_000, 700 * 86_400_000])
  return Math.round((2 * (yield* Random.next) - 1) * maxMs!)
})

const keysIn = (albums: ReadonlyArray<unknown>) =>
  (albums as ReadonlyArray<Collection.Type<typeof Albums>>).map(
    ({ cover }) => `files/${cover!.fileId}`
  )

/** Stands between the clouds and the bucket. `saved` has the backups in the order of their verification. */
const watch = ({ objects, storage }: MemoryBucket) => {
  const saved: Array<{ readonly key: string; readonly bytes: Uint8Array }> = []
  /** By the bytes, since a clock that is set back uses the name of a deleted backup again. */
  const filesOf = new Map<Uint8Array, ReadonlyArray<string>>()
  const faults: Array<string> = []
  let isCutOff = false
  const storageOf = (cloud: string): Storage["Service"] => ({
    ...storage,
    get: (key, range) =>
      isCutOff && cloud === "original" && key === "owner.json"
        ? Stream.fail(new StorageError({ reason: "Unavailable", issue: "cut off" }))
        : storage.get(key, range),
    put: (key, bytes) =>
      Effect.ensuring(
        storage.put(key, bytes),
        Effect.sync(() => {
          if (!key.endsWith(".verified") || !objects.has(key)) return
          if (cloud === "copy") faults.push(`the copy has stored ${key}`)
          const backup = key.replace("verified", "backup")
          saved.push({ key: backup, bytes: objects.get(backup)!.bytes })
        })
      ),
    delete: (key) =>
      Effect.suspend(() => {
        if (cloud === "copy") faults.push(`the copy has deleted ${key}`)
        return storage.delete(key)
      })
  })
  /** The newest backups are there, and so is each file that they or the `albums` have. */
  const check = Effect.fnUntraced(function* (albums: ReadonlyArray<unknown>) {
    for (const { bytes } of saved.slice(-keep)) {
      if (filesOf.has(bytes)) continue
      const [found] = (yield* Backup.read(Stream.make(bytes))).collections
      filesOf.set(bytes, found ? keysIn(yield* Stream.runCollect(found.documents)) : [])
    }
    const needed = saved
      .slice(-keep)
      .flatMap(({ bytes, key }) => [key, ...(filesOf.get(bytes) ?? [])])
    const missing = [...needed, ...keysIn(albums)].filter((key) => !objects.has(key))
    assert.deepStrictEqual([...faults, ...missing], [])
  })
  const cutOff = Effect.fnUntraced(function* (ms: number) {
    isCutOff = true
    yield* Effect.sleep(ms)
    isCutOff = false
  })
  return { check, cutOff, faults, saved, storageOf }
}

/** Two nodes, each with a clock of its own. */
const startCloud = Effect.fnUntraced(function* (
  port: number,
  storage: Storage["Service"],
  options: Partial<CloudNodeOptions>
) {
  const seeds = [port, port + 1].map(address)
  const startNode = Effect.fnUntraced(function* (listen: string) {
    const { clock, shift } = shiftedClock(yield* Clock.Clock)
    shift(yield* drawOffset)
    const backup = { cron: "* * * * * *", zone: "UTC", keep }
    const given = {
      listen,
      seeds,
      backup,
      collections: [Albums],
      leaveOnStop: false,
      drainTimeout: 0
    }
    const node = CloudNode.layer(Api, {
      ...given,
      storage: Layer.succeed(Storage, storage),
      ...options
    })
    const context = yield* Layer.build(Layer.provide(node, handlers)).pipe(
      Effect.provideService(Clock.Clock, clock)
    )
    return { context, shift }
  })
  const nodes = yield* Effect.forEach(seeds, startNode, { concurrency: 2 })
  const { context } = nodes[0]!
  const albums = Collection.over(Context.get(context, Database).documents, Albums)
  const replace = (_id: string) =>
    Effect.flatMap(Effect.provide(Files.put(fileOf(_id)), context), (cover) =>
      albums.replace({ _id, cover, photos: [] }, { upsert: true })
    )
  return { albums, replace, shifts: nodes.map(({ shift }) => shift) }
})
