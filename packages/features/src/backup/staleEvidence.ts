/**
 * Keeps in the database what `staleCheck.ts` needs after a compaction. A stale cloud overtakes the stored version if it
 * is restarted often, or runs during an outage of the storage, and compaction then removes the entry that differs.
 *
 * All of this works during a `LogHold`: reads are local and follow `caughtUp`, and writes go straight to the log.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { collection } from "./storageRecords.ts"
import { initialStateIdOf } from "@distri/log/membership/initialState"
import { type LogIndex, ReplicatedLog, retainedEntries } from "@distri/log/protocol/ReplicatedLog"
import { positionOf } from "./pure/Staleness.ts"
import type { Position } from "./pure/StoredBackups.ts"
import { cloudId } from "./claim.ts"
import { IsExempt } from "./logHold.ts"

/** A stored format: the document `history-CLOUD`. An id is a value of the option `abandon`. */
interface Evidence {
  /** The entries around each start that had to wait for the storage. */
  readonly starts?: ReadonlyArray<Position>
  /** The stored state that the cloud lacks, and the cloud's position when that was found. */
  readonly lacks?: Position & { readonly id: string }
  readonly abandoned?: string
}

/** A random value that every state of this history has had since `index`. It is stored as `token-CLOUD`. */
export interface Token {
  readonly index: number
  readonly value: string
}

/** The position of a backup that a cloud starts from, and the evidence in it. A stored format. */
export interface Origin extends Position {
  /** Positions through which the history of the backup has passed. */
  readonly earlier: ReadonlyArray<Position>
  readonly token?: Token
}

const startsMax = 64

const barrier = Effect.flatMap(RawDatabase, (database) =>
  Effect.provideService(database.barrier, IsExempt, true)
)

/** The cloud's position, as soon as it has a leader. */
export const caughtUp = Effect.retry(barrier, Schedule.spaced("100 millis")).pipe(
  Effect.orDie,
  Effect.andThen(RawDatabase),
  Effect.map(({ host }) => positionOf(host!.current()))
)

/** Empty if the entry was compacted, or the engine keeps no entries. */
export const entryAt = Effect.fnUntraced(function* (index: number) {
  const log = yield* ReplicatedLog
  if (log.documents) return []
  return Option.toArray(yield* Stream.runHead(retainedEntries(log, index as LogIndex)))
})

const getById = Effect.fnUntraced(
  function* (id: string) {
    const { documents } = yield* RawDatabase
    return Option.getOrUndefined(yield* documents.get(collection, id, { consistency: "local" }))
  },
  Effect.catchTag("CollectionNotFound", () => Effect.undefined)
)

const get = (name: string) => Effect.flatMap(cloudId, (cloud) => getById(`${name}-${cloud}`))

const encode = (operation: Operation) =>
  CommandCodec.encode({ language: 1, sender: { _tag: "System" }, operation })

/** Ignores a refusal. Without the collection, the cloud has never claimed a storage, and cannot write to a used one (SO6). */
const write = Effect.fnUntraced(function* (operation: Operation) {
  yield* (yield* ReplicatedLog).append(encode(operation), { id: yield* newId })
  yield* barrier
})

const newId = SecureRandom.SecureRandom.use(({ ulid }) => ulid)

export const read = Effect.map(get("history"), (found) => (found?.document ?? {}) as Evidence)

export const record = Effect.fnUntraced(function* (evidence: Evidence) {
  const id = `history-${yield* cloudId}`
  yield* write({ _tag: "UpdateDocument", collection, id, set: evidence as {}, upsert: true })
})

export const readMark = Effect.map(
  getById("mark"),
  (found) => found?.document["key"] as string | undefined
)

/** A restored cloud continues the history of its original, so the evidence of every cloud counts. */
export const originOf = (state: State): Origin => {
  const documents = Tree.get(state.collections, collection)?.documents
  const earlier: Array<Position> = []
  let token: Token | undefined
  for (const [id, { document, rev }] of documents ? Tree.entries(documents) : []) {
    const { lacks, starts = [] } = (id.startsWith("history-") ? document : {}) as Evidence
    earlier.push(...starts, ...(lacks ? [positionOf(lacks)] : []))
    if (id.startsWith("token-") && rev > (token?.index ?? 0))
      token = { index: rev, value: `${document["value"]}` }
  }
  return { ...positionOf(state), earlier, ...(token && { token }) }
}

/** Stores an origin that could not be compared with the storage, as `restore-ID` (CB26). */
export const uncheckedRestoreEntry = (id: string, origin: Origin): Uint8Array =>
  encode({ _tag: "AddDocument", collection, document: { _id: `restore-${id}`, ...(origin as {}) } })

export const readUncheckedRestore = Effect.gen(function* () {
  const id = initialStateIdOf(yield* (yield* ReplicatedLog).identity)
  const found = id === undefined ? undefined : yield* getById(`restore-${id}`)
  return found?.document as Origin | undefined
})

export const readToken = Effect.map(
  get("token"),
  (found): Token | undefined => found && { index: found.rev, value: `${found.document["value"]}` }
)

/** Call it once the cloud is known to be current: a disk snapshot must not share its token with the storage. */
export const removeToken = Effect.gen(function* () {
  if (yield* get("token"))
    yield* write({ _tag: "DeleteDocument", collection, id: `token-${yield* cloudId}` })
})

/**
 * For a start that has to wait for the storage. Log time leaps at the first write after a start, and a history that was
 * lost ends within that leap. With a late clock it does not, and the token decides. The earliest token stays.
 */
export const recordStart = Effect.gen(function* () {
  const before = yield* caughtUp
  yield* Effect.sleep("1 second")
  yield* Effect.gen(function* () {
    const document = { _id: `token-${yield* cloudId}`, value: yield* newId }
    yield* write({ _tag: "AddDocument", collection, document })
    const added = [before, ...(yield* entryAt(before.index + 1))].map(positionOf)
    const { starts = [] } = yield* read
    yield* record({ starts: [...starts, ...added].slice(-startsMax) })
  }).pipe(Effect.retry(Schedule.spaced("1 second")), Effect.orDie)
})
