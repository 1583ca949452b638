/** Files while nodes and the storage fail. `RUNS=300` tries that many seeds, from `SEED` on. */
// @module-tag long
import { Client, CloudNode, type StoredFile } from "@distri/core"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { assert, it } from "@effect/vitest"
import { Array, DateTime, Effect, Layer, Random, Schedule, Stream } from "effect"
import { KeepFreeMs } from "../../../database/src/node/files/fileRecords.ts"
import {
  Albums,
  Api,
  Clear,
  Copy,
  fileOf,
  handlers,
  Me,
  Push,
  Save,
  Send
} from "../../../harness/albums.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"
import * as Sim from "../../src/Sim.ts"

const { RUNS = 8, SEED = 1 } = process.env
const keepMs = 6000

for (let at = 0, seed = Number(SEED); at < Number(RUNS); at++, seed++)
  tagged(tagsOfSeed(at), it.effect)(
    `[FI1] [FI2] no reference lacks its bytes, and in the end no bytes lack a reference (seed ${seed})`,
    Effect.fnUntraced(function* () {
      const uploaded: Array<StoredFile> = []
      const { violations } = yield* Sim.run({
        seed,
        nodes: 3,
        clients: 2,
        duration: "25 seconds",
        // A file goes after ten rounds of the sweeper, and on a slow network a round takes seconds.
        livenessPhase: "20 seconds",
        rounds: 70,
        node: ({ address: listen, others: seeds }) =>
          CloudNode.layer(Api, {
            listen,
            seeds,
            collections: [Albums],
            data: "/data",
            database: () => true
          }).pipe(Layer.provide([handlers, Layer.succeed(KeepFreeMs, keepMs)])),
        client: ({ nodes: seeds, untilEnd }) =>
          untilEnd(round(uploaded)).pipe(
            Me.as({ id: "ada" }),
            Effect.provide(Client.layer({ seeds }))
          ),
        verify: ({ nodes: seeds }) => Effect.provide(verify, Client.layer({ seeds })),
        faults: Sim.faults({
          crashes: true,
          blackouts: true,
          partitions: true,
          resets: true,
          restarts: true,
          pauses: true
        })
      })
      assert.deepStrictEqual(violations, [])
      assert.isNotEmpty(uploaded)
    })
  )

const round = Effect.fnUntraced(function* (uploaded: Array<StoredFile>) {
  Object.assign((yield* StandIn)!, { failureRatio: 0.05, delayMaxMs: 300 })
  const { call, collection, upload } = yield* Client
  const [id, to] = yield* Random.shuffle(["a", "b", "c", "d"]) as unknown as Effect.Effect<
    [string, string]
  >
  const slow = { ...fileOf("x"), bytes: Stream.tap(fileOf("x").bytes, () => Effect.sleep(200)) }
  const send = Effect.map(upload(Send, { file: slow }, { timeout: 2000 }), (file) =>
    uploaded.push(file)
  )
  // Old ones too, so that writes meet the sweeper.
  const [file] = yield* Random.shuffle(uploaded.slice((yield* Random.nextBoolean) ? -2 : -16))
  const until = DateTime.toDate(DateTime.addDuration(yield* DateTime.now, 2000))
  const options = { timeout: 2000 }
  const writes = file && [
    call(Save, { _id: id, cover: file, photos: [] }, options),
    call(Push, { id, file }, options),
    call(Copy, { id, to }, options),
    call(Clear, { ids: [id] }, options),
    collection(Albums).add({ photos: [file], ...(id > "b" && { until }) }, options)
  ]
  const [step] = yield* Random.shuffle<Effect.Effect<unknown, unknown>>([
    send,
    send,
    send,
    ...(writes ?? [])
  ])
  yield* Effect.ignore(step!)
  yield* Effect.ignore(unreferenced)
  yield* Effect.sleep(yield* Random.nextIntBetween(0, 300))
})

/** What was missing before the read cannot be in its result, since a file is uploaded before anybody knows its id. */
const unreferenced = Effect.gen(function* () {
  const { objects } = (yield* StandIn)!
  const before = new Set(objects.keys())
  const { found } = yield* (yield* Client)
    .collection(Albums)
    .read({}, { limit: 1000, timeout: 2000 })
  const files = found.flatMap(({ document: { cover, photos } }) => photos.concat(cover ?? []))
  const keys = files.map(({ fileId }) => `files/${fileId}`)
  assert.deepStrictEqual(
    keys.filter((key) => !before.has(key) && !objects.has(key)),
    [],
    "FI1"
  )
  return [...objects.keys()].filter((key) => key.startsWith("files/") && !keys.includes(key))
})

const verify = Effect.gen(function* () {
  Object.assign((yield* StandIn)!, { failureRatio: 0, delayMaxMs: 0 })
  const left = yield* Effect.repeat(unreferenced, {
    until: Array.isArrayEmpty,
    schedule: Schedule.spaced(500),
    times: 26
  })
  assert.deepStrictEqual(left, [], "FI2")
})
