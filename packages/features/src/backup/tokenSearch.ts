/** Looks for a cloud's token in the stored history, which tells two histories apart without a clock (CB25). */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Backup from "./Backup.ts"
import { collection } from "./storageRecords.ts"
import * as Archive from "./Archive.ts"
import type { Segment } from "./pure/ArchiveKeys.ts"
import * as LogSegment from "./pure/LogSegment.ts"
import { isLater } from "./pure/LiveChain.ts"
import { differs, type Latest } from "./pure/Staleness.ts"
import { keysOf } from "./pure/StoredBackups.ts"
import { segmentTools } from "./segmentTools.ts"
import { Storage } from "@distri/database/protocol/storage/Storage"
import type { Origin, Token } from "./staleEvidence.ts"

const bytesPerMsMin = 1000

/** Streams one backup, or reads one segment. An object that stays unreadable proves nothing. */
export const lacksToken = (stored: Latest, token: Token) =>
  search(stored, token).pipe(
    Effect.timeout(60_000 + (stored.backup?.size ?? 0) / bytesPerMsMin),
    Effect.retry({ times: 2 }),
    Effect.orElseSucceed(() => false)
  )

/**
 * Whether the backup that a cloud starts from lacks writes of the storage (CB26). A later backup does so if it is of a
 * stale cloud that went on.
 */
export const originLacks = Effect.fnUntraced(function* (origin: Origin, stored: Latest) {
  if (isLater(stored, origin) || differs(stored, [origin, ...origin.earlier])) return true
  return origin.token !== undefined && (yield* lacksToken(stored, origin.token))
})

const search = Effect.fnUntraced(function* ({ backup, chain }: Latest, token: Token) {
  const storage = yield* Storage
  if (backup !== undefined && backup.position!.index >= token.index)
    return yield* snapshotLacks(storage.get(keysOf(backup.name).bytes), token)
  if (chain?.last === undefined || chain.last.to.index < token.index) return false
  for (const hour of chain.hours.toReversed()) {
    const segment = (yield* Archive.segmentsIn(storage, chain, hour)).find(
      ({ from, to }) => from.index < token.index && token.index <= to.index
    )
    if (segment !== undefined) return yield* segmentLacks(segment, token)
  }
  return false
})

const segmentLacks = Effect.fnUntraced(function* ({ from, key, kind }: Segment, token: Token) {
  const bytes = yield* Stream.mkUint8Array((yield* Storage).get(key))
  const blocks = LogSegment.decode(key, bytes, segmentTools)
  if (typeof blocks === "string") return false
  if (kind === "idle") return yield* snapshotLacks(Stream.fromIterable(blocks), token)
  let first = from.index + 1
  for (const block of blocks) {
    const entries = LogSegment.entriesOf(block, first)
    const entry = entries[token.index - first]
    // A command has its strings as JSON text.
    if (entry !== undefined) return !new TextDecoder().decode(entry.data).includes(token.value)
    first += entries.length
    yield* Effect.yieldNow
  }
  return false
})

const snapshotLacks = <E>(bytes: Stream.Stream<Uint8Array, E>, token: Token) => {
  const values = new Set<unknown>()
  const verifier = Snapshot.makeVerifier(segmentTools.makeHash, {
    collection: ({ name }) =>
      name === collection ? ({ document }) => void values.add(document["value"]) : undefined
  })
  return Effect.map(Backup.decode(bytes, "it", verifier), () => !values.has(token.value))
}
