/** Lists the log archive of a storage. `pure/LogArchive.ts` interprets the result. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as History from "./History.ts"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as LogArchive from "./pure/LogArchive.ts"
import type { Storage } from "./Storage.ts"
import type { StorageError } from "./StorageError.ts"

type Lister = Pick<Storage["Service"], "list">

/** The backups, the owner and the chains. */
export const read = (
  storage: Storage["Service"]
): Effect.Effect<LogArchive.LogArchive, StorageError> =>
  Effect.zipWith(History.reader(storage), chains(storage), (history, all) => ({
    ...history,
    chains: all
  }))

/** The newest first. Lists the last hour of each chain, except for those in `ended` (CB8). */
export const chains = Effect.fnUntraced(function* (
  storage: Lister,
  ended: ReadonlyArray<LogArchive.ListedChain> = []
) {
  const withLast = Effect.fnUntraced(function* (chain: ArchiveKeys.Chain) {
    let last = ended.find(({ name }) => name === chain.name)?.last
    for (const hour of chain.hours.toReversed())
      last ??= (yield* segmentsIn(storage, chain, hour)).at(-1)
    return { ...chain, last }
  })
  const all = ArchiveKeys.chainsAmong(yield* Stream.runCollect(storage.list(ArchiveKeys.folder)))
  return LogArchive.newestFirst(yield* Effect.forEach(all, withLast, { concurrency: 8 }))
})

export const segmentsIn = (storage: Lister, chain: ArchiveKeys.Chain, hour: number) =>
  Effect.map(
    Stream.runCollect(storage.list(ArchiveKeys.hourFolder(chain.name, hour))),
    ArchiveKeys.segmentsAmong
  )

/** The segments from the hour of `fromMs` on, up to the first hour in which one `isEnough`. */
export const segments = Effect.fnUntraced(function* (
  storage: Lister,
  chain: ArchiveKeys.Chain,
  fromMs: number,
  isEnough: (end: ArchiveKeys.Mark) => boolean = () => false
) {
  const listed: Array<ReadonlyArray<ArchiveKeys.Segment>> = []
  for (const hour of chain.hours.filter((each) => each >= ArchiveKeys.hourOf(fromMs))) {
    listed.push(yield* segmentsIn(storage, chain, hour))
    if (listed.at(-1)!.some(({ to }) => isEnough(to))) break
  }
  return listed.flat()
})
