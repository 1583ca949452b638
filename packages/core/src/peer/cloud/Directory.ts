/**
 * The collections that a cloud keeps for peers, and how handlers read and write them. Their names and fields
 * are a stored format.
 *
 * Handlers use optimistic concurrency: a handler reads linearizably, and commits one batch whose `ifRev`
 * conditions (expected document revisions) and unique keys fail if the data has changed.
 * `handleDatabaseErrors` then runs it again. Clients cannot access these collections through the database
 * services.
 *
 * A handler that rejects a request commits nothing, so no condition checks that its reads are still
 * current. The rejection must be correct even if other writes came between those reads.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { SingleOperation } from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import { ensure } from "@distri/features/declarations/part"
import * as Collection from "@distri/database/collection/Collection"
import { DocumentDecodeError } from "@distri/database/collection/schema/CollectionError"
import { Database } from "@distri/database/node/Database"
import { ReadError, WatchError, WriteError } from "@distri/database/protocol/DatabaseError"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { LogMember } from "@distri/log/protocol/LogMember"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { PeerIdentity } from "@distri/rpc/request/Access"
import { redirectAmbiguous, redirectUnavailable } from "@distri/database/node/replica/redirect"
import { PeerId } from "@distri/rpc/transport/PeerId"
import { ExpiresMs } from "../Grant.ts"
import { Addresses, ConnectRequest, type DatabaseError } from "../Protocol.ts"
import { CatalogEntry, GrantId, GrantStatus, PeerName, ResourceRequest } from "../Records.ts"
import { Signed } from "../Signed.ts"

const _id = Schema.String
/** The database deletes the document at this time, by the timestamps of the replicated log. Null: never. */
const ExpiryTime = Schema.NullOr(Schema.DateTimeUtcFromDate)
const indexOn = <const Key extends string>(key: Key, { unique = false } = {}) => ({
  name: key,
  keys: [key] as const,
  unique
})

/**
 * A grant's secret share (see `../Grant.ts`), encrypted with the data key (see `Vault.ts`) whose id is `key`.
 */
const SealedShare = Schema.Struct({ key: Schema.String, bytes: Schema.Uint8Array })
export type SealedShare = typeof SealedShare.Type

export const collections = {
  /** `edition` counts the changes to the peer's published resources. */
  peers: Collection.make(`${systemPrefix}peers`, {
    document: Schema.Struct({ _id: PeerId, name: PeerName, card: Signed, edition: Schema.Natural }),
    indexes: [indexOn("name", { unique: true })]
  }),
  /** The invites that were used, each with the peer that used it. */
  invites: Collection.make(`${systemPrefix}invites`, {
    document: Schema.Struct({ _id, peer: PeerId })
  }),
  /** The published resources. `_id` is `hashParts(owner, name)` (see `../bytes.ts`). */
  resources: Collection.make(`${systemPrefix}resources`, {
    document: Schema.Struct({ _id, ...CatalogEntry.fields }),
    indexes: [indexOn("owner")]
  }),
  /** Viewers' requests for grants. `_id` is `hashParts(owner, viewer, name)`. */
  requests: Collection.make(`${systemPrefix}requests`, {
    document: Schema.Struct({
      _id,
      ...Struct.omit(ResourceRequest.fields, ["id"]),
      until: ExpiryTime
    }),
    indexes: [indexOn("owner"), indexOn("viewer")],
    expires: "until"
  }),
  grants: Collection.make(`${systemPrefix}grants`, {
    document: Schema.Struct({
      _id: GrantId,
      /** `hashParts(owner, viewer, name)`. It is unique, so a viewer has one grant per resource. */
      slot: Schema.String,
      ...Struct.pick(GrantStatus.fields, ["owner", "ownerName", "viewer", "viewerName", "name"]),
      contentId: Schema.String,
      terms: Signed,
      quota: Schema.Struct({
        limit: Schema.Natural,
        used: Schema.Natural,
        isRevoked: Schema.Boolean,
        expiresMs: ExpiresMs
      }),
      /** How many times the owner has changed the grant. */
      changes: Schema.Natural,
      until: ExpiryTime
    }),
    indexes: [indexOn("slot", { unique: true }), indexOn("owner"), indexOn("viewer")],
    expires: "until"
  }),
  /** The shares of active grants. */
  shares: Collection.make(`${systemPrefix}shares`, {
    document: Schema.Struct({ _id: GrantId, share: SealedShare, until: ExpiryTime }),
    expires: "until"
  }),
  /**
   * The `TakeView` replies of the last 2 minutes, so that a retry gets the same reply and uses no second
   * view. `_id` is `hashParts(viewer, grant, nonce)`.
   */
  views: Collection.make(`${systemPrefix}views`, {
    document: Schema.Struct({
      _id,
      share: SealedShare,
      used: Schema.Natural,
      remaining: Schema.Natural,
      until: ExpiryTime
    }),
    expires: "until"
  }),
  /**
   * Connection requests between peers. `_id` is `ConnectRequest.session`, and `answer` the callee's
   * addresses.
   */
  connectRequests: Collection.make(`${systemPrefix}calls`, {
    document: Schema.Struct({
      _id,
      ...ConnectRequest.fields,
      answer: Schema.NullOr(Addresses),
      until: ExpiryTime
    }),
    expires: "until"
  }),
  /** The data keys of `Vault`. `sealed` has one encrypted copy for each key in `CloudKeys.sealing`. */
  keys: Collection.make(`${systemPrefix}keys`, {
    document: Schema.Struct({ _id, sealed: Schema.Array(Schema.Uint8Array) })
  })
}

type CollectionsByName = typeof collections
export type Stored<Name extends keyof CollectionsByName> = Collection.Type<CollectionsByName[Name]>

/** An operation for `commit`. It is an effect, because encoding its document can fail. */
export type Operation = Effect.Effect<SingleOperation, InvalidDocument>

export class Directory extends Context.Service<
  Directory,
  { readonly [Name in keyof CollectionsByName]: Collection.Client<CollectionsByName[Name]> } & {
    /** The name of the cloud. */
    readonly cloud: string
    /** Whether this node lets the client key `name` vouch for a user. */
    readonly isTrusted: (name: string) => boolean
    /** Waits until the collections exist. */
    readonly awaitCollections: Effect.Effect<void>
    /** Applies all of the operations, or none. */
    readonly commit: (...operations: ReadonlyArray<Operation>) => Effect.Effect<unknown, WriteError>
    /** The timestamp of the last applied log entry. Documents expire by this clock. */
    readonly appliedTimeMs: Effect.Effect<number>
    /** The timestamp that a new log entry would get. This node's own clock may be far from it. */
    readonly logTimeMs: Effect.Effect<number, WriteError>
  }
>()("@distri/core/peer/Directory") {
  static readonly layer = Layer.effect(
    Directory,
    Effect.gen(function* () {
      // `time` is optional in the type only: `Database.layer` provides it.
      const { documents, host, time = Clock.currentTimeMillis } = yield* Database
      const { local } = yield* LogMember
      const creationFiber = yield* ensure(Object.values(collections))
      // A document that does not decode fails the read, because a grant, name or key must not look absent.
      const clients = Record.map(collections, (collection: Collection.Any) =>
        Collection.over(documents, collection)
      )
      // `time` is the timestamp of the last entry, which is old if the log is idle. So this first writes an
      // entry that changes nothing: no key has an empty id.
      const readLogTime = Effect.andThen(clients.keys.deleteAll({ _id: "" }), time)
      return Directory.of({
        ...(clients as unknown as Pick<Directory["Service"], keyof CollectionsByName>),
        cloud: local.info.cluster,
        isTrusted: (name) => host!.gate.options.trusted.has(name),
        awaitCollections: Fiber.join(creationFiber),
        commit: (...unencoded) =>
          Effect.flatMap(Effect.all(unencoded), (operations) =>
            documents.execute({ _tag: "Batch", operations })
          ),
        appliedTimeMs: time,
        logTimeMs: extrapolateClock(readLogTime)
      })
    })
  )
}

export const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) =>
  Number(nanos / 1_000_000n)
)

/** Reads `clock` at most once a second, and adds the time that has passed since. */
const extrapolateClock = <E>(clock: Effect.Effect<number, E>) => {
  let last = { clockMs: 0, readAtMs: -Infinity }
  return Effect.gen(function* () {
    if ((yield* monotonicMs) - last.readAtMs > 1000)
      last = { clockMs: yield* clock, readAtMs: yield* monotonicMs }
    return last.clockMs + (yield* monotonicMs) - last.readAtMs
  })
}

export const dayMs = 24 * 60 * 60_000

/** The `until` field for a document that should expire in `ms` milliseconds. */
export const expiresIn = (ms: number) =>
  Directory.use(({ logTimeMs }) => Effect.map(logTimeMs, (now) => DateTime.makeUnsafe(now + ms)))

/** Turns the `Option` that a `get` returns into its value, or undefined. */
export const orUndefined = <A, E>(get: Effect.Effect<Option.Option<A>, E>) =>
  Effect.map(get, Option.getOrUndefined)

/** The calling peer. The service's `callers` rule has already rejected callers without a client key. */
export const currentPeer = Effect.flatMap(PeerIdentity, (identity) =>
  identity._tag === "Client" ? Effect.succeed(identity) : Effect.die("the caller has no client key")
)

const ReadOrWriteError = Schema.Union([WriteError, ReadError, WatchError, DocumentDecodeError])
type ReadOrWriteError = typeof ReadOrWriteError.Type
const isReadOrWriteError = Schema.is(ReadOrWriteError)

/**
 * Runs a handler again, with no limit on attempts, if another write came between its reads and its commit,
 * or its session, cursor or watch has ended. `backOffOrFail` decides for each of the database's errors.
 */
export const handleDatabaseErrors = <A, E, R>(
  body: Effect.Effect<A, E, R>
): Effect.Effect<A, Exclude<E, ReadOrWriteError> | DatabaseError, R | Directory> =>
  body.pipe(
    Effect.catch((error) =>
      isReadOrWriteError(error)
        ? Effect.andThen(backOffOrFail(error), () => handleDatabaseErrors(body))
        : Effect.fail(error as Exclude<E, ReadOrWriteError>)
    )
  )

/** Backs off if this node can retry the body. Otherwise sends the caller to another node, or fails. */
const backOffOrFail = (error: ReadOrWriteError): Effect.Effect<void, DatabaseError, Directory> => {
  const backoff = Effect.flatMap(Random.nextIntBetween(1, 20), Effect.sleep)
  switch (error._tag) {
    case "BatchRefused":
      return backOffOrFail(error.reason)
    case "RevisionMismatch":
    case "DuplicateKey":
    case "DocumentNotFound":
    case "SessionExpired":
    case "Stale":
    case "CursorExpired":
    case "ResumeExpired":
    case "SlowConsumer":
      return backoff
    case "CollectionNotFound":
      return Directory.use(({ awaitCollections }) =>
        Effect.andThen(awaitCollections, backoff)
      ).pipe(
        Effect.timeoutOrElse({
          duration: "5 seconds",
          orElse: () => backOffOrFail(new Unavailable({ reason: "Joining" }))
        })
      )
    // A redirect ends the handler. Without one, as when too little time is left, the call fails with `error`.
    case "Unavailable":
      return Effect.andThen(redirectUnavailable(error), Effect.fail(error))
    case "Ambiguous":
      return Effect.andThen(redirectAmbiguous, Effect.fail(error))
    case "Overloaded":
    case "DatabaseFull":
      return Effect.fail(error)
    default:
      return Effect.die(error)
  }
}
