/** Deletes old backups, and then the log that only they needed. The next rotation finishes an interrupted one (CB7). */
import * as Effect from "effect/Effect"
import * as Archive from "../../../storage/Archive.ts"
import type { History } from "../../../storage/History.ts"
import * as ArchiveKeys from "../../../storage/pure/ArchiveKeys.ts"
import * as Retention from "../../../storage/pure/Retention.ts"
import * as StoredBackups from "../../../storage/pure/StoredBackups.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { StorageError } from "../../../storage/StorageError.ts"

interface Rotation {
  /** From before the new backup began. */
  readonly earlier: History
  readonly keep: number
  readonly isNewScheduled: boolean
  /** This cloud, if it has continuous backup. */
  readonly shipping: string | undefined
}

export const rotate = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  history: Effect.Effect<History, StorageError>,
  { earlier, isNewScheduled, keep, shipping }: Rotation
) {
  const chains = yield* Archive.chains(storage)
  for (const { name } of Retention.outdatedBackups({ ...earlier, chains }, keep, isNewScheduled)) {
    const keys = StoredBackups.keysOf(name)
    yield* storage.delete(keys.verified)
    yield* storage.delete(keys.bytes)
  }
  if (chains.length === 0) return
  // Of a day's thousands of requests, a few may fail.
  const remove = ({ key }: { readonly key: string }) =>
    Effect.retry(storage.delete(key), { times: 2 })
  for (const { chain, hours, links } of Retention.unneeded(
    { ...(yield* history), chains },
    shipping
  )) {
    for (const hour of hours) {
      const segments = yield* Archive.segmentsIn(storage, chain, hour)
      yield* Effect.forEach(segments, remove, { concurrency: 16, discard: true })
      yield* remove({ key: ArchiveKeys.hourKey(chain.name, hour) })
    }
    yield* Effect.forEach(links, remove, { discard: true })
    if (chain.isAbandoned && hours.length === chain.hours.length)
      yield* remove({ key: ArchiveKeys.abandonedKey(chain.name) })
  }
})
