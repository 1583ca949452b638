/**
 * Appends this node's entries to a chain of the log archive. `shipper.ts` decides when.
 *
 * The storage is the only record of how far a chain goes. Only committed entries are stored, under keys that name their
 * content, so a put is harmless if it comes late, twice, or from a former leader (CB5).
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digestInSteps } from "@distri/store/state/Digest"
import * as Pacer from "@distri/database/caller/pacer"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { chainId, collection } from "./storageRecords.ts"
import { type LogIndex, ReplicatedLog, retainedEntries } from "@distri/log/protocol/ReplicatedLog"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as Housekeeping from "./pure/Housekeeping.ts"
import * as LogSegment from "./pure/LogSegment.ts"
import { endOf, isEntryOf, type LogTail } from "./pure/LogTail.ts"
import { segmentTools } from "./segmentTools.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"

/** A chain, and the end of one of its segments. */
export interface Head {
  readonly chain: string
  readonly end: ArchiveKeys.End
}

export const make = Effect.fnUntraced(function* (storage: Storage["Service"], tail: LogTail) {
  const [log, database, pacer] = [yield* ReplicatedLog, yield* RawDatabase, yield* Pacer.make]
  const { cluster } = log.info

  /** The tail's end as of this call. Fails while the replica is damaged. */
  const cut = () => {
    const { lastEntry, state } = tail
    return database.running.pipe(
      Effect.andThen(() => pacer.start(() => digestInSteps(state))),
      Effect.map((digest) => endOf(state, digest, lastEntry))
    )
  }

  const begin = Effect.fnUntraced(function* (number: number, cloud: string) {
    // Only a write tells the time of an idle log, and a restored one still has that of its backup.
    const write = { collection, id: chainId, upsert: true, set: { number } }
    yield* database.documents.execute({ _tag: "UpdateDocument", ...write })
    const end = yield* cut()
    return yield* put(
      storage,
      { chain: ArchiveKeys.chainName(number, cloud, end), end },
      "log",
      end,
      []
    )
  })

  /** Stores the application's writes since `head`. Returns undefined if this node cannot continue from there. */
  const append = Effect.fnUntraced(function* (head: Head) {
    const [{ anchor, start, state }, { end }] = [tail, head]
    const isBefore = end.index < start.index && end.time <= start.time
    if (!isBefore && !tail.continues(end)) return undefined
    if (end.content === Housekeeping.contentOf(state)) return head
    // The same entries gave another content, so the replica that shipped them was damaged.
    if (end.index === state.index) return undefined
    const blocks = tail.blocksAfter(Math.max(end.index, start.index))
    const to = yield* cut()
    if (!isBefore) return yield* put(storage, head, "log", to, blocks)
    if (anchor?.end.content === end.content) {
      const chunks = Snapshot.encode(
        anchor.housekeeping,
        { cluster, term: 0, members: [] },
        segmentTools.makeHash
      )
      return yield* put(
        storage,
        yield* put(storage, head, "idle", anchor.end, chunks),
        "log",
        to,
        blocks
      )
    }
    const earlier = yield* readLog(log, end, start.index, tail.maxBytes)
    return earlier && (yield* put(storage, head, "log", to, [...earlier, ...blocks]))
  })
  return { begin, append }
})

const put = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  { chain, end: from }: Head,
  kind: ArchiveKeys.Segment["kind"],
  to: ArchiveKeys.End,
  blocks: Iterable<Uint8Array>
) {
  const hour = ArchiveKeys.hourOf(to.time)
  if (from === to || hour !== ArchiveKeys.hourOf(from.time))
    yield* storage.put(ArchiveKeys.hourKey(chain, hour), Stream.empty)
  const key = ArchiveKeys.segmentKey(chain, kind, from, to)
  // Collected first, because a storage may run its stream again.
  const chunks: Array<Uint8Array> = []
  for (const chunk of LogSegment.encode(key, blocks, segmentTools))
    if (chunks.push(chunk) % 4 === 0) yield* Effect.yieldNow
  yield* storage.put(key, Stream.fromArray(chunks))
  return { chain, end: to } satisfies Head
})

/**
 * The blocks after `end`, up to `through`, if the log still has them. The tail of a node that has restarted begins at
 * its snapshot, but its log begins earlier.
 */
const readLog = Effect.fnUntraced(function* (
  log: ReplicatedLog["Service"],
  end: ArchiveKeys.End,
  through: number,
  maxBytes: number
) {
  const blocks: Array<Uint8Array> = []
  let [reached, bytes] = [end.index, 0]
  yield* retainedEntries(log, end.index as LogIndex).pipe(
    Stream.take(through - end.index + 1),
    Stream.takeWhile((entry) =>
      entry.index > end.index ? bytes <= maxBytes : isEntryOf(end, entry)
    ),
    Stream.drop(1),
    Stream.runForEachArray((entries) => {
      blocks.push(LogSegment.blockOf(entries))
      bytes += blocks.at(-1)!.length
      reached += entries.length
      return Effect.yieldNow
    })
  )
  return reached === through ? blocks : undefined
})
