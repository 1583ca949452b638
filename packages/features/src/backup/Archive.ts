/** Lists the log archive of a storage. `pure/LogArchive.ts` interprets the result. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as History from "./History.ts"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as LogArchive from "./pure/LogArchive.ts"
import type { Position } from "./pure/StoredBackups.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import type { StorageError } from "@distri/database/protocol/storage/StorageError"

type Lister = Pick<Storage["Service"], "list">

/** The backups, the owner and the chains, for a restore. */
export const read = (
  storage: Storage["Service"]
): Effect.Effect<LogArchive.LogArchive, StorageError> =>
  Effect.zipWith(History.reader(storage), chains(withLostHours(storage)), (history, all) => ({
    ...history,
    chains: all
  }))

/** Also lists the marker of each hour that has segments and lacks one: a copy may have skipped empty objects (CB8). */
const withLostHours = ({ list, listFolders }: Storage["Service"]): Lister => {
  if (listFolders === undefined) return { list }
  const markers = Effect.gen(function* () {
    const listed = yield* Stream.runCollect(list(ArchiveKeys.folder))
    const keys = new Set(listed.map(({ key }) => key))
    const folders = listFolders(ArchiveKeys.folder).pipe(
      Stream.flatMap(listFolders, { concurrency: 8 })
    )
    for (const folder of yield* Stream.runCollect(folders)) {
      const key = ArchiveKeys.hourKeyOf(folder)
      if (key === undefined || keys.has(key)) continue
      const [first] = ArchiveKeys.segmentsAmong(yield* Stream.runCollect(list(folder)))
      if (first !== undefined) listed.push({ key, size: 0, modifiedMs: first.modifiedMs })
    }
    return listed
  })
  return {
    list: (folder) =>
      folder === ArchiveKeys.folder ? Stream.fromIterableEffect(markers) : list(folder)
  }
}

/** By number, descending. Lists the last hour of each chain (CB8), except for those in `ended` that have no new hour. */
export const chains = Effect.fnUntraced(function* (
  storage: Lister,
  ended: ReadonlyArray<LogArchive.ListedChain> = []
) {
  const withLast = Effect.fnUntraced(function* (chain: ArchiveKeys.Chain) {
    let last = ended.find(
      ({ hours, name }) => name === chain.name && hours.at(-1) === chain.hours.at(-1)
    )?.last
    for (const hour of chain.hours.toReversed())
      last ??= (yield* segmentsIn(storage, chain, hour)).at(-1)
    return { ...chain, last }
  })
  const all = ArchiveKeys.chainsAmong(yield* Stream.runCollect(storage.list(ArchiveKeys.folder)))
  const sorted = all.toSorted((a, b) => b.number - a.number || b.createdMs - a.createdMs)
  return yield* Effect.forEach(sorted, withLast, { concurrency: 8 })
})

export const segmentsIn = (storage: Lister, chain: ArchiveKeys.Chain, hour: number) =>
  Effect.map(
    Stream.runCollect(storage.list(ArchiveKeys.hourFolder(chain.name, hour))),
    ArchiveKeys.segmentsAmong
  )

/**
 * Where replays from `bases` would stop before the chain's end, ascending (CB23). Like a replay, it follows the
 * segments one hour at a time, but it reads only their names.
 */
export const holes = Effect.fnUntraced(function* (
  storage: Lister,
  chain: LogArchive.ListedChain,
  bases: ReadonlyArray<LogArchive.Base>
) {
  const unfinished = (all: ReadonlyArray<Position>) =>
    [...new Map(all.map((each) => [each.index, each])).values()].filter(
      ({ index }) => index < (chain.last?.to.index ?? 0)
    )
  let reached = unfinished(bases.map(({ position }) => position))
  for (const hour of chain.hours) {
    if (reached.every(({ time }) => hour < ArchiveKeys.hourOf(time))) continue
    const listed = yield* Effect.retry(segmentsIn(storage, chain, hour), { times: 2 })
    reached = unfinished(reached.map((at) => LogArchive.pathFrom(at, listed).at(-1)?.to ?? at))
  }
  return reached.toSorted((a, b) => a.index - b.index)
})

/** Lists the first hour of each restored cloud, to tell whether the restore has lost anything (CB27). */
export const withStarts = (
  storage: Lister,
  archive: LogArchive.LogArchive
): Effect.Effect<LogArchive.LogArchive, StorageError> => {
  const withStart = Effect.fnUntraced(function* (chain: LogArchive.ListedChain, at: number) {
    if ((archive.chains[at + 1] ?? chain).cloud === chain.cloud) return chain
    const segments = yield* segmentsIn(storage, chain, ArchiveKeys.hourOf(chain.start.time))
    const first = segments.find(({ to }) => to.index === chain.start.index)
    return { ...chain, startContent: first?.to.content }
  })
  return Effect.map(Effect.forEach(archive.chains, withStart), (all) => ({
    ...archive,
    chains: all
  }))
}

/** Lists every hour of the archive, so that its ranges end where a segment is missing. */
export const withHoles = Effect.fnUntraced(function* (
  storage: Lister,
  archive: LogArchive.LogArchive
): Effect.fn.Return<LogArchive.LogArchive, StorageError> {
  const search = (chain: LogArchive.ListedChain) =>
    Effect.map(holes(storage, chain, LogArchive.basesOf(archive, chain)), (found) => ({
      ...chain,
      holes: found
    }))
  return { ...archive, chains: yield* Effect.forEach(archive.chains, search, { concurrency: 8 }) }
})
