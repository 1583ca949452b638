/** Replays the whole archive in the folder that its argument names, and sends the measurements to its parent. */
import { Backup, Storage } from "@distri/core"
import { replay } from "@distri/features/backup/Replay"
import * as Archive from "@distri/features/backup/Archive"
import { find } from "@distri/features/backup/pure/RestorePoints"
import { FolderStorage } from "@distri/node"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import assert from "node:assert/strict"

// `maxRSS` would include the start of this process.
let peakBytes = 0
const onProgress = () =>
  Effect.sync(() => void (peakBytes = Math.max(peakBytes, process.memoryUsage.rss())))

await Effect.gen(function* () {
  const storage = yield* Storage
  const startMs = performance.now()
  const target = find(yield* Archive.read(storage))
  assert.ok("range" in target)
  assert.equal(target.range.chain?.number, 1, "a later backup would shorten the replay")
  const { bytes } = yield* replay(storage, target, { onProgress })
  const seconds = (performance.now() - startMs) / 1000
  const { collections } = yield* Backup.read(bytes)
  const accounts = yield* Stream.runCollect(collections[0]!.documents)
  // Each transfer moves 1 from an even account to an odd one.
  const moved = accounts.reduce(
    (sum, { _id, balance }) => sum + (Number(_id) % 2 ? 0.5 : -0.5) * Number(balance),
    0
  )
  process.send!({ moved, seconds, peakMegabytes: peakBytes / 1e6 })
}).pipe(Effect.provide(FolderStorage.layer(process.argv[2]!)), Effect.runPromise)
