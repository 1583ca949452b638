/** Stores the large full-text indexes beside a snapshot, and reads them at the next start (TX13). */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { State } from "@distri/store/state/State"
import { encode, IndexCache, indexesOf } from "@distri/store/snapshot/IndexCache"
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { Pacer } from "../../caller/pacer.ts"

type Log = Pick<ReplicatedLog["Service"], "cache">

/** `state` must have passed the audit. `pause` runs between two chunks. */
export const write = Effect.fnUntraced(function* (
  { cache }: Log,
  state: State,
  pause: Effect.Effect<void>
) {
  if (cache === undefined) return
  if (indexesOf(state).length === 0) return yield* cache.remove
  const chunks = Stream.tap(Stream.fromIterable(encode(state), { chunkSize: 1 }), () => pause)
  if (!(yield* cache.write(chunks)))
    yield* Effect.logWarning(
      "the full-text indexes could not be written to disk, so the next start builds them again; check the free space"
    )
})

/** Runs `load` with the cached indexes. If it has used one and fails, discards the cache and runs it again without. */
export const loadWith = Effect.fnUntraced(function* <E>(
  { cache }: Log,
  pacer: Pacer,
  load: (indexes?: IndexCache) => Effect.Effect<void, E>
) {
  if (cache === undefined) return yield* load()
  const indexes = new IndexCache()
  yield* Stream.runForEach(cache.read, (bytes) => pacer.start(() => indexes.push(bytes)))
  yield* Effect.catchIf(
    load(indexes),
    () => indexes.hits > 0,
    () => Effect.andThen(cache.remove, load())
  )
})
