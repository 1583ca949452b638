/**
 * The document database of a cloud, as one node sees it.
 *
 * A write is appended to the replicated log and returns once this node has applied it. A read is served
 * from this node's replica (its copy of the database, whatever its role in the log), once the replica is
 * recent enough for the requested consistency.
 *
 * `@distri/store` is the pure state machine that applies commands. This service adds the I/O around it:
 * appending to the log, waiting, watches and snapshots.
 *
 * **Gotchas**
 *
 * A write that fails with `Ambiguous` may have taken effect. Retry with the same idempotency key.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import type * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Written } from "@distri/store/command/Result"
import { digestInSteps } from "@distri/store/state/Digest"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { Halt } from "@distri/rpc/base/Halt"
import { ReplicatedLog, type Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import type { Memory } from "@distri/rpc/base/Load"
import type { Request } from "@distri/rpc/request/RequestContext"
import { hasTracer } from "@distri/rpc/wire/Tracing"
import { databaseKey } from "../protocol/databaseKey.ts"
import type { ReadError, WatchError, WriteError } from "../protocol/DatabaseError.ts"
import type { Documents, Found, Queries, ReadOptions } from "../protocol/Documents.ts"
import type { FunctionHost } from "./FunctionHost.ts"
import type { Integrity } from "./replica/Integrity.ts"
import * as Aggregations from "./reads/aggregations.ts"
import * as BuildSteps from "./upkeep/buildSteps.ts"
import * as Changes from "./replica/changes.ts"
import { copying } from "./copies.ts"
import { checkedDocuments } from "../collection/checkedDocuments.ts"
import { makeScan } from "../collection/outdatedReads.ts"
import { usingInTransactions, withUseChecks } from "../collection/uses.ts"
import { buildStatuses, collectionInfos, describeCollection } from "./replica/descriptions.ts"
import * as Expiry from "./upkeep/expiry.ts"
import { followRevisions } from "./reads/followRevisions.ts"
import { type Fullness, makeMonitor } from "./writes/fullness.ts"
import { start as startChecks } from "./integrity/integrity.ts"
import { guardReads } from "../caller/gated.ts"
import * as LiveQuery from "../caller/liveQuery.ts"
import { limitsOf, type Usage, usageOf } from "./replica/limits.ts"
import { makeHost } from "./makeHost.ts"
import * as MissingIndexes from "./missingIndexes.ts"
import { CurrentReferences } from "./references/references.ts"
import { CloudCapacity, OtherNodes } from "./replica/otherNodes.ts"
import * as Pacer from "../caller/pacer.ts"
import * as Reads from "./reads/reads.ts"
import * as Replica from "./replica/replica.ts"
import * as SlowQueries from "./reads/slowQueries.ts"
import * as SnapshotCursors from "./reads/snapshotCursors.ts"
import * as Snapshots from "./replica/snapshots.ts"
import { limitCache } from "./replica/vectorCache.ts"
import { tracedDocuments } from "../caller/tracedDocuments.ts"
import * as Reservations from "./direct/reservations.ts"
import * as TransactionHosts from "./direct/host.ts"
import type { PreviewHost } from "../protocol/transactionRequests.ts"
import * as Transactions from "../caller/direct/transactions.ts"
import * as Watch from "./reads/watch.ts"
import * as Writes from "./writes.ts"
import type { RunTransaction } from "../collection/Transaction.ts"
import type { WatchPoll, WatchReply } from "../protocol/WatchPoll.ts"
import { publicDatabase } from "./gatedDatabase.ts"

export interface CollectionInfo {
  readonly name: string
  readonly documents: number
  readonly bytes: number
  /** The version of its last change. */
  readonly version: LogIndex
}

export interface Options {
  /**
   * This node's address. Cursors and watch replies include it, so that a client can return to this node.
   * Default: `local`.
   */
  readonly home?: string | undefined
  /**
   * Bytes of entries to apply between two compactions of the log. Default 24 MiB. Must be less than half of
   * what the log retains, because up to twice this amount is kept.
   */
  readonly compactAfterBytes?: number | undefined
  /**
   * Soft limit on the total size of documents and index entries. Writes that add more get `DatabaseFull`.
   * In memory, an entry of an index on `$words` counts 8 bytes. Default: none, or 1 GiB if `memory` is unknown.
   */
  readonly maxBytes?: number | undefined
  /** Soft limit on the number of documents. Default: none, or 1,000,000 if `memory` is unknown. */
  readonly maxDocuments?: number | undefined
  /**
   * Soft limit on the write results that are stored for retries until their session acknowledges them.
   * Default 64 MiB, less on a small heap.
   */
  readonly maxResultBytes?: number | undefined
  /** The documents that one search of a write or a transaction may examine. Default: any; 30,000 on PostgreSQL. */
  readonly maxScanned?: number | undefined
  /** How many changes this node buffers for watchers. Default 100,000. The buffer holds at most 64 MiB. */
  readonly changesMax?: number | undefined
  /** This process's memory, which further limits the database and its buffers. Default: unlimited. */
  readonly memory?: Memory | undefined
}

/**
 * `Database.layer` provides the optional members too, unless their comment says otherwise.
 *
 * @category services
 */
export class Database extends Context.Service<
  Database,
  {
    /** Untyped reads, writes and watches on this node's replica. */
    readonly documents: Documents & Queries

    /** Runs a function as a serializable transaction; see `Transaction.ts`. */
    readonly transaction: RunTransaction

    /** For queries and mutations: this node's replica, and its way into the log. */
    readonly host?: FunctionHost

    /** For a client's transaction: does a dry run of its writes so far on a snapshot, and then a read. */
    readonly preview: PreviewHost["preview"]
    /** For a client's transaction that had a conflict: acquires an advisory lock on its documents. */
    readonly reserve: PreviewHost["reserve"]

    /**
     * Like `documents.execute`, for a remote caller that can retry on another node with the same key. If
     * the outcome is unknown and this node has no leader, fails with `Ambiguous` early instead of at the
     * timeout.
     */
    readonly executeForRemoteCaller: Documents["execute"]

    /** Opens a write session for a remote caller. Idempotent for the same `id`. Default timeout 10 s. */
    readonly openSession: (
      id?: string,
      timeout?: Duration.Input
    ) => Effect.Effect<string, WriteError>

    /**
     * Appends independent user writes to the log together, and returns their results in the same order. The
     * caller has encoded each with `CommandCodec` and given it a sequence number in a session, so a retry
     * takes effect once and gets the same result. Handles unknown outcomes like `executeForRemoteCaller`.
     */
    readonly executeAll: (
      commands: ReadonlyArray<Uint8Array>,
      timeout: Duration.Input
    ) => Effect.Effect<ReadonlyArray<Result.Result<Written, WriteError>>, WriteError>

    /** The synchronous fast path of `documents.get`. Returns `undefined` if the read would have to wait. */
    readonly getNow?: (
      collection: string,
      id: string,
      options: ReadOptions,
      request: Request
    ) => Effect.Effect<Option.Option<Found>, ReadError> | undefined

    /**
     * Reads the documents of `ids` from one version; `null` marks a missing document. If they exceed
     * 768 KiB, returns only the first ones, but at least one.
     */
    readonly getAll: (
      collection: string,
      ids: ReadonlyArray<string>,
      options?: ReadOptions
    ) => Effect.Effect<ReadonlyArray<Found | null>, ReadError>

    /** Serves one long poll of a remote watch. */
    readonly poll: (request: WatchPoll) => Effect.Effect<WatchReply, WatchError>

    /** The whole database as it is now, encoded like a snapshot of the log. */
    readonly backup: Stream.Stream<Uint8Array, Unavailable>
    /** Like `backup`, but of whatever this node has applied. Needs no leader. Absent if an engine keeps the documents. */
    readonly localBackup?: Stream.Stream<Uint8Array>

    /** The index of the last applied entry. */
    readonly version: Effect.Effect<LogIndex>
    /** Returns `version`, and whether the replica is running (see `running`), synchronously. */
    readonly versionNow?: () => { readonly version: LogIndex; readonly isRunning: boolean }
    /** The log's timestamp of the last applied entry, in ms since 1970. */
    readonly time?: Effect.Effect<number>

    /**
     * Waits until this node has everything that was acknowledged anywhere before the call. A node
     * that starts is ready when this first succeeds.
     */
    readonly barrier: Effect.Effect<LogIndex, Unavailable>

    /**
     * Fails if this node's replica has stopped permanently. It then serves only `local` reads. Also fails, with the
     * reason `Behind`, while a damaged replica is repaired.
     */
    readonly running: Effect.Effect<void, Unavailable>

    /** Whether the replica is right. Absent if an engine keeps the documents. */
    readonly integrity?: Integrity

    /** The size of the database, and how close it is to its limits. */
    readonly usage?: () => Usage
    /** Like `usage`, with the nearest limit, the largest collections and a forecast. */
    readonly fullness?: () => Fullness

    /** The reads of this node that have examined far more documents than they returned. */
    readonly slowQueries?: Pick<SlowQueries.SlowQueries, "list" | "total">

    /** The indexes and the expiry that the definitions in use declare, and that the database lacks. */
    readonly missingIndexes?: MissingIndexes.MissingIndexes

    /** The application's collections and those of `@distri/cluster`, but no other system collections. */
    readonly collections: Effect.Effect<ReadonlyArray<CollectionInfo>>

    /**
     * Calls `listener` with the id and revision of every document: now if the collection exists, and whenever
     * this node applies a change to it. For small collections only.
     */
    readonly follow?: (
      collection: string,
      listener: (revisions: ReadonlyMap<string, LogIndex>) => void
    ) => void

    /** A hash of the database. Equal on all nodes at the same version; if not, they have diverged. */
    readonly digest: Effect.Effect<{ readonly version: LogIndex; readonly digest: string }>
  }
>()(databaseKey) {
  static readonly layer = (
    options: Options = {}
  ): Layer.Layer<Database, never, ReplicatedLog | Halt | SecureRandom.SecureRandom> =>
    Layer.effect(Database, make(options))
}

const withSpans = (database: Database["Service"]) =>
  Effect.map(Effect.context<never>(), (context) =>
    hasTracer(context)
      ? { ...database, documents: tracedDocuments<never>(database.documents) }
      : database
  )

/** Starts the replica, and the components that read it, write to it, and follow its changes. */
const startParts = Effect.fnUntraced(function* (options: Options) {
  const { changesMax, home = "local", memory } = options
  const budgets = memoryBudgets(memory?.heapBytes)
  limitCache(budgets.vectors)
  const changes = yield* Changes.make({ changesMax, footprintMax: budgets.changes })
  const logSnapshots = yield* Snapshots.make(options.compactAfterBytes ?? 24 * mebibyte, {
    condemn: (damage) => replica.condemn(damage),
    damage: () => replica.damage()
  })
  const cursors = SnapshotCursors.make(budgets.cursors)
  const transactionSnapshots = TransactionHosts.makeSnapshots(budgets.cursors)
  const followers = new Set<Replica.ChangeListener>()
  const slowQueries = yield* SlowQueries.make
  const dropOldStates = () => {
    cursors.clear()
    transactionSnapshots.clear()
  }
  const changeListener = {
    searched: slowQueries.recordWrite,
    push: (index: LogIndex, entryChanges: ReadonlyArray<Change | Dropped>) => {
      changes.push(index, entryChanges)
      cursors.recordChanges(entryChanges)
      transactionSnapshots.recordChanges(entryChanges)
      for (const follower of followers) follower.push(index, entryChanges)
    },
    reset: (index: LogIndex, collections: State["collections"]) => {
      logSnapshots.restored(index)
      changes.reset(index, collections)
      dropOldStates()
      for (const follower of followers) follower.reset(index, collections)
    }
  }
  const replica: Replica.Replica = yield* Replica.make(changeListener, logSnapshots.applied)
  replica.subscribe(slowQueries.onState)
  const reads = yield* Reads.make(replica, cursors, home, slowQueries.observe)
  const { documents: external } = yield* ReplicatedLog
  const limits = limitsOf(options, external !== undefined, (yield* CloudCapacity)?.current)
  replica.subscribe(limits.heap.observe)
  const missingIndexes = MissingIndexes.make(replica, reads, yield* CurrentReferences)
  const writes = yield* Writes.make(replica, reads, limits, missingIndexes, options.maxScanned)
  const watches = yield* Watch.make({ ...reads, changes, replica, home, external })
  yield* Effect.forkScoped(logSnapshots.makeRoomWhenFull(replica.state))
  yield* Effect.forkScoped(logSnapshots.writeWhenRequested(replica.state))
  const sweepSnapshots = Effect.map(Clock.currentTimeMillis, transactionSnapshots.sweep)
  const { check, fullness } = yield* makeMonitor(replica.current, limits, external !== undefined)
  const eachSecond = Effect.all([reads.sweep, sweepSnapshots, check, missingIndexes.check])
  yield* Expiry.run(replica, limits, eachSecond, writes.cascadeGate)
  yield* BuildSteps.run(replica, limits, writes.enableLanguageFloor)
  const transactions = yield* startTransactions(reads, transactionSnapshots, home)
  const checks = Replica.isOwn(replica) && {
    integrity: yield* startChecks(replica, logSnapshots, dropOldStates)
  }
  return {
    checks,
    followers,
    fullness,
    ...transactions,
    limits,
    maxScanned: options.maxScanned,
    replica,
    reads,
    writes,
    watches,
    slowQueries,
    missingIndexes
  }
})

const startTransactions = Effect.fnUntraced(function* (
  reads: Reads.Reads,
  snapshots: ReturnType<typeof TransactionHosts.makeSnapshots>,
  home: string
) {
  const onReserve = new Set<Parameters<FunctionHost["onReserve"]>[0]>()
  const { isReserved, reserve } = yield* Reservations.make
  const transactionHost = yield* TransactionHosts.make(reads, snapshots, home, reserve, (each) =>
    onReserve.forEach((listener) => listener(each))
  )
  return { isReserved, onReserve, transactionHost }
})

const make = Effect.fnUntraced(function* (options: Options) {
  const { documents: external, info } = yield* ReplicatedLog
  const { cluster } = info
  const { reserveOnLeader } = yield* OtherNodes
  const parts = yield* startParts(options)
  const { limits, missingIndexes, reads, replica, transactionHost, watches, writes } = parts
  // The leader queues the reservations (advisory locks) of all nodes and clients. If this node leads or
  // reaches no leader, `reserveOnLeader` returns false, and `reserve` uses this node's own queue.
  const reserve: PreviewHost["reserve"] = (reservation) =>
    Effect.flatMap(reserveOnLeader(reservation), (isReserved) =>
      isReserved ? Effect.void : transactionHost.reserve(reservation)
    )
  const { execute, transaction } = yield* Transactions.make<never>({
    execute: writes.execute,
    preview: copying(transactionHost.preview),
    reserve,
    // A reservation that names no transaction takes no lock: it only waits for the existing ones.
    awaitReserved: (keys) => reserveOnLeader({ keys, leaseMs: 0 })
  })
  const { groupAt, ...aggregations } = Aggregations.make(
    reads,
    memoryBudgets(options.memory?.heapBytes).groups
  )
  const openChanges = Watch.localChanges(watches.poll)
  const home = { onUse: missingIndexes.onDirectUse, scan: makeScan<never>(reads.read, openChanges) }

  const raw = Database.of({
    documents: withUseChecks(
      checkedDocuments<never>(
        guardReads<never>({
          execute,
          read: reads.read,
          get: reads.get,
          count: reads.count,
          explain: reads.explain,
          describe: (name, readOptions = {}) =>
            Effect.flatMap(reads.stateFor(readOptions), describeCollection(name)),
          builds: (readOptions = {}) => Effect.map(reads.stateFor(readOptions), buildStatuses),
          ...aggregations,
          live: LiveQuery.make({ ...reads, openChanges }),
          watch: watches.watch
        })
      ),
      home
    ),
    transaction: usingInTransactions(transaction, home),
    missingIndexes,
    host: yield* makeHost(parts, groupAt, reserve),
    ...transactionHost,
    executeForRemoteCaller: writes.executeForRemoteCaller,
    executeAll: writes.executeAll,
    openSession: writes.openSession,
    getNow: reads.getNow,
    getAll: reads.getAll,
    poll: watches.poll,
    ...(external === undefined ? backupsOf(parts, cluster) : { backup: external.backup }),
    version: Effect.map(replica.state, ({ index }) => index),
    versionNow: () => ({ version: replica.current().index, isRunning: replica.isRunning() }),
    time: Effect.map(replica.state, ({ time }) => time),
    barrier: reads.barrier,
    running: replica.ensureRunning,
    ...parts.checks,
    usage: () => usageOf(replica.current(), limits),
    fullness: parts.fullness,
    slowQueries: parts.slowQueries,
    collections: Effect.map(replica.state, collectionInfos),
    follow: followRevisions(replica, external?.resident),
    digest: Effect.flatMap(replica.state, digestWith(yield* Pacer.make))
  })
  const database = publicDatabase(yield* withSpans(raw))
  yield* Effect.provideService(writes.cascadeGate.start, Database, database)
  return database
})

const backupsOf = (
  { reads, replica }: Effect.Success<ReturnType<typeof startParts>>,
  cluster: string
) => {
  const encode = (state: State) => Snapshots.encodeAudited(state, cluster, replica)
  return {
    // Without options, the read is linearizable.
    backup: Stream.unwrap(Effect.map(reads.stateFor({}), encode)),
    // Its type has no error. `TakeBackup` turns the defect back into one.
    localBackup: Stream.orDie(Stream.unwrap(Effect.map(replica.state, encode)))
  }
}

const digestWith = (pacer: Pacer.Pacer) => (state: State) =>
  Effect.map(
    pacer.start(() => digestInSteps(state)),
    (digest) => ({ version: state.index, digest })
  )

const mebibyte = 1024 * 1024
