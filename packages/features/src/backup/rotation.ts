/** Deletes old backups, and then the log that only they needed. The next rotation finishes an interrupted one (CB7). */
import * as Effect from "effect/Effect"
import * as Archive from "./Archive.ts"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import type { LogArchive } from "./pure/LogArchive.ts"
import * as Retention from "./pure/Retention.ts"
import * as StoredBackups from "./pure/StoredBackups.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"

/** `archive` must be a complete listing (SO12), because a chain whose backups it lacks is deleted. */
export const rotate = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  archive: LogArchive,
  rotation: Retention.Rotation
) {
  const outdated = Retention.outdatedBackups(archive, rotation)
  for (const { name } of outdated) {
    const keys = StoredBackups.keysOf(name)
    yield* storage.delete(keys.verified)
    yield* storage.delete(keys.bytes)
  }
  const backups = archive.backups.filter((backup) => !outdated.includes(backup))
  const unneeded = Retention.unneeded({ ...archive, backups }, rotation.shipping)
  // Of a day's thousands of requests, a few may fail.
  const remove = ({ key }: { readonly key: string }) =>
    Effect.retry(storage.delete(key), { times: 2 })
  for (const { chain, hours, links } of unneeded) {
    for (const hour of hours) {
      const segments = yield* Archive.segmentsIn(storage, chain, hour)
      yield* Effect.forEach(segments, remove, { concurrency: 16, discard: true })
      yield* remove({ key: ArchiveKeys.hourKey(chain.name, hour) })
    }
    yield* Effect.forEach(links, remove, { discard: true })
  }
  for (const { chain, hasUnneededMarker } of unneeded)
    if (hasUnneededMarker) yield* remove({ key: ArchiveKeys.abandonedKey(chain.name) })
})
