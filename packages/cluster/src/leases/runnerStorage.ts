/**
 * Implements Effect Cluster's `RunnerStorage` for one runner: its registration, and its locks on shards.
 *
 * The runner has one lease, which expires by the log's clock. A lock names its owner's lease, and is free
 * once that lease has ended. So one write renews all locks of a runner. If its lease ends, the runner is
 * missing from `getRunners`, so Effect Cluster registers it again, which creates a new lease.
 *
 * When a move holds the writes, the runner gives up its lease at once. So no error of a refused write is stored as a
 * result, even if the move is cancelled (PG110).
 *
 * In an update, `currentDate: { until: leaseMs }` sets the lease's expiry to the log's time plus `leaseMs`.
 */
import { Database } from "@distri/database/node/Database"
import { restartsOften } from "@distri/rpc/base/RestartsOften"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { SingleOperation } from "@distri/store/command/Command"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import { PersistenceError } from "effect/cluster/ClusterError"
import * as RunnerStorage from "effect/cluster/RunnerStorage"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { makeReadable } from "../storage/changed.ts"
import {
  fromLocalReplica,
  ignoreObsolete,
  isDuplicate,
  Leases,
  Locks,
  open
} from "../storage/collections.ts"

/**
 * Returns operations that change nothing, but refuse their batch unless this runner still owns the shard
 * (WF3). Returns `undefined` if the runner knows that it does not.
 */
export type Fence = (shard: string) => ReadonlyArray<SingleOperation> | undefined

/** When a runner took a shard whose owner had ended without releasing it. */
export interface Takeover {
  readonly version: number
  readonly atMs: number
}

/** What a runner knows of its hold on shards, without asking the database. */
export interface Ownership {
  readonly fence: Fence
  /** Whether the lease was renewed in time, by this node's clock. If not, nothing may start (WF14). */
  readonly isLeaseLive: () => boolean
  /** Whether the runner hands its shards over, because it stops. */
  readonly isLeaving: () => boolean
  readonly takeoverOf: (shard: string) => Takeover | undefined
  /** The present lease, with an operation that refuses its batch once that has ended. */
  readonly lease: () => Pick<Lease, "id" | "check"> | undefined
  /** Calls `listener` whenever the runner may have got more shards. */
  readonly onShards: (listener: () => void) => void
  /** Calls `listener` soon after the runner has given up its lease for a move. */
  readonly onHold: (listener: () => void) => void
}

interface Lease {
  readonly id: string
  readonly check: SingleOperation
  /** The fences of its locks, by shard. */
  readonly held: Map<string, ReadonlyArray<SingleOperation>>
  /** When the runner last tried to acquire or refresh each shard. */
  readonly wantedAtMs: Map<string, number>
  readonly takeovers: Map<string, Takeover>
  /** By the monotonic clock, as are the times in `wantedAtMs`. */
  renewedAtMs: number
  isLeaving?: boolean
}

export const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) =>
  Number(nanos / 1_000_000n)
)
/** A Snowflake id has 10 bits for the machine id. */
const machineIdCount = 1024
const lockPageSize = 1000
const claimsPerBatch = 100
/** A stopping runner does not wait long for a leader, because its lease expires anyway. */
const shutdownOptions = { timeout: "2 seconds" } as const

const openLeases = open(Leases)

const unlist = (leases: Effect.Success<typeof openLeases>, lease: Lease) => {
  lease.isLeaving = true
  return ignoreObsolete(leases.update(lease.id, { set: { isListed: false } }, shutdownOptions))
}

export const make = Effect.fnUntraced(function* (leaseMs: number) {
  const leases = yield* openLeases
  const createLease = yield* makeCreateLease(leaseMs)
  const lockManager = yield* makeLockManager(leaseMs)
  const renewalMutex = Semaphore.makeUnsafe(1)
  let current: Lease | undefined
  const listeners: Array<() => void> = []
  const notify = Effect.sync(() => listeners.forEach((listener) => listener()))
  let ownAddress: string | undefined
  const { isHeld, onHold } = yield* followHold(() => (current = undefined))

  const withLease = <A, E>(ifUnregistered: A, use: (lease: Lease) => Effect.Effect<A, E>) =>
    PersistenceError.refail(
      Effect.suspend(() => (current === undefined ? Effect.succeed(ifUnregistered) : use(current)))
    )

  // Effect Cluster calls `refresh` before each reply. Most calls can skip the renewal, because the write of a
  // reply checks the lease itself (see `Fence`).
  const renewIfDue = Effect.fnUntraced(function* (lease: Lease) {
    const nowMs = yield* monotonicMs
    if (nowMs - lease.renewedAtMs < leaseMs / 4) return
    const { matched } = yield* leases.updateOne(
      { _id: lease.id },
      { currentDate: { until: leaseMs } }
    )
    const hasLeaseEnded = matched === 0
    if (hasLeaseEnded) return lease.held.clear()
    lease.renewedAtMs = nowMs
    yield* lockManager.reconcile(lease, nowMs)
  }, renewalMutex.withPermits(1))

  const storage = RunnerStorage.makeEncoded({
    getRunners: leases.stream({ filter: { isListed: true } }, fromLocalReplica).pipe(
      Stream.filter(({ document }) => current !== undefined || document.address !== ownAddress),
      Stream.map(({ document }) => [document.runner, document.isHealthy] as const),
      Stream.runCollect,
      PersistenceError.refail
    ),
    register: Effect.fnUntraced(function* (address, runner, isHealthy) {
      const renewedAtMs = yield* monotonicMs
      const { id, machineId } = yield* createLease(address, runner, isHealthy)
      const shards = { held: new Map(), wantedAtMs: new Map(), takeovers: new Map() }
      ownAddress = address
      if (!isHeld()) current = { id, check: checkOf(id), renewedAtMs, ...shards }
      return machineId
    }, PersistenceError.refail),
    // The lease stays, so that the runner keeps its locks while it hands its shards over.
    unregister: () => withLease(undefined, (lease) => unlist(leases, lease)),
    setRunnerHealth: (address, isHealthy) =>
      PersistenceError.refail(leases.updateAll({ address }, { set: { isHealthy } })),
    acquire: (_, shards) =>
      withLease([], (lease) =>
        heldAfter(lease, shards, Effect.andThen(lockManager.acquire(lease, shards), notify))
      ),
    refresh: (_, shards) => withLease([], (lease) => heldAfter(lease, shards, renewIfDue(lease))),
    release: (_, shard) => withLease(undefined, (lease) => lockManager.release(lease, shard)),
    releaseAll: () => withLease(undefined, lockManager.releaseAll)
  })
  const clock = yield* Clock.Clock
  const ownership: Ownership = {
    fence: (shard) => current?.held.get(shard),
    isLeaseLive: () =>
      current !== undefined &&
      Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n) - current.renewedAtMs < leaseMs,
    isLeaving: () => current?.isLeaving === true,
    takeoverOf: (shard) => current?.takeovers.get(shard),
    lease: () => current,
    onShards: (listener) => void listeners.push(listener),
    onHold
  }
  return { storage: restartsOften() ? withQuickStop(storage) : storage, ownership }
})

/** Calls `giveUp` as a hold begins, and the listeners later, because the fiber that applies the log must run no handler. */
const followHold = Effect.fnUntraced(function* (giveUp: () => void) {
  const host = (yield* Database).host!
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const listeners: Array<() => void> = []
  const notify = Effect.map(Effect.yieldNow, () => listeners.forEach((listener) => listener()))
  WriteHold.onChange(host, (isHeld) => {
    if (!isHeld) return
    giveUp()
    run(notify)
  })
  const isHeld = () => WriteHold.isHeld(host)
  const onHold = (listener: () => void) => void listeners.push(listener)
  return { isHeld, onHold }
})

/** Effect's own delays after a change of the runners, which its polls drive, are over by then. */
const aloneAfterMs = 10_000
/** Effect gives up on `getRunners` after 5 s. */
const longPollMs = 4000

/** Makes Effect's poll for runners wait for a change of the leases, while there is only one runner. */
export const asLongPoll = Effect.fnUntraced(function* (
  getRunners: RunnerStorage.RunnerStorage["Service"]["getRunners"]
) {
  const changed = yield* makeReadable(Leases.collection)
  // Effect's loop must not run inside the call that publishes a state.
  const nextChange = Effect.andThen(changed.await, Effect.yieldNow)
  let aloneSinceMs = Infinity
  return Effect.gen(function* () {
    const [sinceMs, nowMs] = [aloneSinceMs, yield* monotonicMs]
    aloneSinceMs = Infinity
    if (nowMs - sinceMs >= aloneAfterMs) yield* Effect.timeoutOption(nextChange, longPollMs)
    changed.closeUnsafe()
    const runners = yield* getRunners
    if (runners.length === 1) aloneSinceMs = Math.min(sinceMs, nowMs)
    return runners
  })
})

/**
 * A stopping runner releases each of its 300 shards by a write of its own, so that others take over early. This one
 * leaves them to the `releaseAll` that follows (DA24).
 */
const withQuickStop = (
  storage: RunnerStorage.RunnerStorage["Service"]
): RunnerStorage.RunnerStorage["Service"] => {
  let isStopping = false
  return {
    ...storage,
    register: (...given) =>
      Effect.suspend(() => {
        isStopping = false
        return storage.register(...given)
      }),
    unregister: (address) =>
      Effect.suspend(() => {
        isStopping = true
        return storage.unregister(address)
      }),
    release: (address, shard) =>
      Effect.suspend(() => (isStopping ? Effect.void : storage.release(address, shard)))
  }
}

/** Marks `shards` as wanted, runs `update`, and returns those of them that the lease then holds. */
const heldAfter = Effect.fnUntraced(function* <E>(
  lease: Lease,
  shards: ReadonlyArray<string>,
  update: Effect.Effect<void, E>
) {
  const nowMs = yield* monotonicMs
  for (const shard of shards) lease.wantedAtMs.set(shard, nowMs)
  yield* update
  return shards.filter((shard) => lease.held.has(shard))
})

/**
 * A fence is two no-op updates: the first fails if the lease has ended, the second if the lock has changed. `max`
 * changes nothing, because no machine id is below 0.
 */
const fencesOf = (id: string) => {
  const ofLease = checkOf(id)
  return (shard: string, ifRev: LogIndex): ReadonlyArray<SingleOperation> => [
    ofLease,
    { _tag: "UpdateDocument", collection: Locks.collection, id: shard, set: { lease: id }, ifRev }
  ]
}

const checkOf = (id: string) =>
  ({ _tag: "UpdateDocument", collection: Leases.collection, id, max: { machineId: 0 } }) as const

/** A new lease ends the earlier one of its address, so a restarted node gets its shards back at once. */
const makeCreateLease = Effect.fnUntraced(function* (leaseMs: number) {
  const { documents, host } = yield* Database
  const random = yield* SecureRandom
  const { collection } = Leases
  return (address: string, runner: string, isHealthy: boolean) =>
    Effect.gen(function* () {
      const id = yield* random.ulid
      const machineId = Math.floor((yield* Random.next) * machineIdCount)
      const set = { address, runner, machineId, isHealthy, isListed: true }
      const currentDate = { until: leaseMs }
      yield* documents.execute({
        _tag: "Batch",
        operations: [
          { _tag: "DeleteDocuments", collection, filter: { address } },
          { _tag: "UpdateDocument", collection, id, set, currentDate, upsert: true }
        ]
      })
      return { id, machineId }
    }).pipe(
      // Another runner has the same machine id: draw again.
      Effect.retry({ while: isDuplicate }),
      // Effect Cluster logs this only at the debug level.
      Effect.tapError(({ message }) =>
        WriteHold.unlessHeld(
          host,
          Effect.logWarning(`this node could not register as a runner, and tries again: ${message}`)
        )
      )
    )
})

const makeLockManager = Effect.fnUntraced(function* (leaseMs: number) {
  const { documents, version } = yield* Database
  const [leases, locks] = [yield* open(Leases), yield* open(Locks)]
  const { collection } = Locks

  const changed = yield* makeReadable(collection)
  let loaded: { readonly id: string; readonly size: number } | undefined

  const reloadHeld = Effect.fnUntraced(function* ({ held, id }: Lease) {
    loaded = undefined
    changed.closeUnsafe()
    const found = yield* Stream.runCollect(
      locks.stream({ filter: { lease: id } }, fromLocalReplica)
    )
    const fenceOf = fencesOf(id)
    held.clear()
    for (const { document, rev } of found) held.set(document._id, fenceOf(document._id, rev))
    loaded = { id, size: held.size }
  }, Semaphore.makeUnsafe(1).withPermits(1))

  const acquire = Effect.fnUntraced(function* (lease: Lease, shards: ReadonlyArray<string>) {
    // The locks are read first, and linearizably. So the local replica then lacks a lock's lease only if that
    // lease has ended.
    const lockDocuments = yield* Stream.runCollect(locks.stream({}, { limit: lockPageSize }))
    const ownerByShard = new Map(
      lockDocuments.map(({ document }) => [document._id, document.lease])
    )
    const leaseDocuments = yield* Stream.runCollect(leases.stream({}, fromLocalReplica))
    const liveLeases = new Set(leaseDocuments.map(({ document }) => document._id))
    if (!liveLeases.has(lease.id)) return lease.held.clear()
    const set = { lease: lease.id }
    const takeover = { version: yield* version, atMs: yield* Clock.currentTimeMillis }
    // A claim changes nothing if another runner has taken the lock since the read.
    const claims = shards.flatMap((id): Array<SingleOperation> => {
      const owner = ownerByShard.get(id)
      if (owner === undefined)
        return [{ _tag: "UpdateDocument", collection, id, setOnInsert: set, upsert: true }]
      if (liveLeases.has(owner)) return []
      lease.takeovers.set(id, takeover)
      return [{ _tag: "UpdateDocuments", collection, filter: { _id: id, lease: owner }, set }]
    })
    for (const operations of Arr.chunksOf(claims, claimsPerBatch))
      yield* documents.execute({ _tag: "Batch", operations })
    yield* reloadHeld(lease)
  })

  const release = ({ held, id }: Lease, shard: string) =>
    Effect.suspend(() => {
      held.delete(shard)
      return ignoreObsolete(locks.delete(shard, { if: { lease: id } }))
    })

  return {
    acquire,
    release,
    releaseAll: ({ held, id }: Lease) =>
      Effect.map(locks.deleteAll({ lease: id }, shutdownOptions), () => held.clear()),
    /** Releases locks that were not wanted for `leaseMs`, such as those of an `acquire` that timed out. */
    reconcile: Effect.fnUntraced(function* (lease: Lease, nowMs: number) {
      // A release that has failed changes only `held`.
      const isCurrent =
        !changed.isOpen() && loaded?.id === lease.id && loaded.size === lease.held.size
      if (!isCurrent) yield* reloadHeld(lease)
      const unwanted = [...lease.held.keys()].filter(
        (shard) => nowMs - lease.wantedAtMs.get(shard)! > leaseMs
      )
      yield* Effect.forEach(unwanted, (shard) => release(lease, shard), { concurrency: 100 })
    })
  }
})
