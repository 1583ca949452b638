/**
 * Finds out what this node may do in its storage.
 *
 * A cloud puts an empty object with a random name there, its mark, and keeps the name in its database. So a node
 * that does not find the mark has another storage than the rest (SO5), and a cloud without one has no right to what it
 * finds (SO6). A backup has the name too; `Ownership` decides among the clouds that share it.
 *
 * A folder that is not mounted lists nothing, and fails no request. So only with the mark does a listing, or a missing
 * object, prove anything (SO12).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { Database } from "@distri/database/node/Database"
import { collection } from "./storageRecords.ts"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as Sha256 from "@distri/rpc/base/sha256"
import { readOwnership } from "./History.ts"
import * as Ownership from "./pure/Ownership.ts"
import { StandIn, Storage } from "@distri/database/protocol/storage/Storage"
import { isNotFound, refused, StorageError } from "@distri/database/protocol/storage/StorageError"

export interface Claim {
  /** A short form of the log's id. */
  readonly cloud: string
  readonly isOwner: boolean
  /** The key of the cloud's mark. */
  readonly mark: string
}

export interface Claims {
  readonly claimed: Effect.Effect<Claim, StorageError>
  /** `withMark`, for the mark of the claim. */
  readonly marked: <A, E, R>(
    request: Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | StorageError, R>
}

/** No mark: a node writes this object to learn the time of the storage. */
export const clockKey = "marks/now"
const ownerKey = Ownership.key

/** How often a node repeats its claim. An heir waits ten times as long. Only tests change it. */
export const RenewalMs = Context.Reference("@distri/core/RenewalMs", { defaultValue: () => 60_000 })

export const cloudId = ReplicatedLog.use(({ identity }) =>
  Effect.map(identity, (id) => Hex.encode(Sha256.of(id)).slice(0, 12))
)

/** `seen` is the node's own, and lasts from one claim to the next. */
export const claim = Effect.fnUntraced(
  function* (seen: { silence?: Ownership.Silence }) {
    const [storage, renewalMs] = [yield* Storage, yield* RenewalMs]
    const mark = (yield* readMark) ?? (yield* makeMark)
    yield* requireMark(mark)
    const cloud = yield* cloudId
    const record = (yield* readOwner) ?? (yield* withMark(storage, mark, readOwner))
    const [atMs, nowMs] = [yield* monotonicMs, yield* Clock.currentTimeMillis]
    const silence = Ownership.look(seen.silence, record, atMs, renewalMs)
    const [role, changed] = Ownership.step(record, cloud, nowMs, silence)
    seen.silence = Ownership.look(silence, changed ?? record, atMs, renewalMs)
    if (changed !== undefined)
      yield* storage.put(ownerKey, Stream.encodeText(Stream.make(JSON.stringify(changed))))
    if (role === "heir" && changed !== undefined)
      yield* Effect.logInfo(
        "scheduled backups begin in ten minutes, unless the cloud that had this storage still runs"
      )
    if (role !== "copy") return { cloud, isOwner: role === "owner", mark } satisfies Claim
    return yield* refused(
      `another cloud owns this storage; give this one a copy of it without ${ownerKey}. If the other is gone for good, delete ${ownerKey}`
    )
  },
  Effect.mapError((error) =>
    error instanceof StorageError
      ? error
      : new StorageError({
          reason: "Unavailable",
          issue: `the storage waits for the database: ${error.message}`
        })
  )
)

const readMark = Database.use(({ documents }) => documents.get(collection, "mark")).pipe(
  Effect.map((found) => Option.getOrUndefined(found)?.document["key"] as string | undefined),
  Effect.catchTag("CollectionNotFound", () => Effect.undefined)
)

/** The key of the mark in a backup's state. */
export const markIn = ({ collections }: State) => {
  const found = Tree.get(collections, collection)
  return (found && Base.get(found, "mark"))?.document["key"] as string | undefined
}

/** A backup or file, if the storage has one. */
export const anyContent = (storage: Storage["Service"]) =>
  Stream.runHead(Stream.concat(storage.list("backups"), storage.list("files")))

/** All nodes may do this at once. The first write to the database wins. */
const makeMark = Effect.gen(function* () {
  const storage = yield* Storage
  const { execute } = (yield* Database).documents
  if (Option.isSome(yield* anyContent(storage)))
    return (
      (yield* readMark) ??
      (yield* refused(
        `the storage has files or backups of another cloud, or of this one before it lost its data; bring that back with "distri restore STORAGE --data FOLDER", or give this cloud an empty folder or prefix`
      ))
    )
  const key = `marks/${yield* (yield* SecureRandom.SecureRandom).ulid}`
  yield* storage.put(key, Stream.empty)
  yield* execute({ _tag: "CreateCollection", collection }).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void),
    Effect.andThen(execute({ _tag: "AddDocument", collection, document: { _id: "mark", key } })),
    Effect.catchTag("DuplicateKey", () => storage.delete(key))
  )
  return (yield* readMark)!
})

/** A cloud without a mark has never stored anything, so no storage can lack its contents. */
export const hasMark = Effect.fnUntraced(function* (key: string | undefined) {
  const storage = yield* Storage
  // A rehearsal starts from the backup of a real cloud, with an empty storage.
  if (key === undefined || storage === (yield* StandIn)?.storage) return true
  return yield* Effect.catchIf(Effect.as(Stream.runDrain(storage.get(key)), true), isNotFound, () =>
    Effect.succeed(false)
  )
})

const requireMark = Effect.fnUntraced(function* (key: string | undefined) {
  if (yield* hasMark(key)) return
  // With its mark in another cloud's storage, this cloud would become the owner, and delete that cloud's backups.
  return yield* refused(
    (yield* isOfAnotherCloud(key))
      ? `this node's storage is not the one that its cloud has used: it has the backups or files of another cloud, and this node changes nothing there. If this cloud started empty while the storage was not mounted, stop all nodes, move their data folders away, and run "distri restore STORAGE --data FOLDER" for each node. Otherwise give this node the storage of its own cloud`
      : `this node's storage is not the one that its cloud has used, or is not mounted; give all nodes the same, which on several machines is a bucket. To move a storage, copy all of it; to go on without its contents, create the empty file ${key} in the new one`
  )
})

const isOfAnotherCloud = Effect.fnUntraced(function* (own: string | undefined) {
  const storage = yield* Storage
  const marks = (yield* Stream.runCollect(storage.list("marks"))).map(({ key }) => key)
  if (marks.includes(own!) || marks.every((key) => key === clockKey)) return false
  return Option.isSome(yield* anyContent(storage))
})

/** Fails unless the storage has the mark both before and after `request`, since it may be mounted or unmounted meanwhile. */
export const withMark = <A, E, R>(
  storage: Storage["Service"],
  key: string | undefined,
  request: Effect.Effect<A, E, R>
) => {
  const check = Effect.provideService(requireMark(key), Storage, storage)
  return check.pipe(Effect.andThen(request), Effect.tap(check))
}

const readOwner = Effect.catchTag(Storage.use(readOwnership), "SchemaError", () =>
  refused(`${ownerKey} in the storage is damaged; delete it`)
)
