/**
 * Elects a leader among the nodes, with a lease in a compare-and-set register of `streams.ts`. NATS orders
 * the log; this leader writes the snapshots and compacts the log (JS4).
 *
 * Every node reads the lease once a second. The leader renews it, and stores the log's commit index and fault
 * tolerance in it, for the other nodes. A node takes over a lease that it has seen unchanged for `leaseMs`,
 * so no clocks are compared.
 */
import type { EngineNode, EngineStatus } from "@distri/log/protocol/LogEngine"
import { Address } from "@distri/rpc/transport/Address"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { codes } from "./connection.ts"
import type { LogState } from "./logState.ts"
import * as Monitor from "./monitor.ts"
import { makeRegister, type Streams } from "./streams.ts"

const renewEvery = "1 second"
const leaseMs = 4000

/** A stored format. `EngineStatus` describes the fields; `holder` is its `leader`. */
const Lease = Schema.Struct({
  /** Absent before the first election, and after the holder has resigned. */
  holder: Schema.optional(Schema.Struct({ node: Schema.String, address: Address })),
  term: Schema.Natural,
  commit: Schema.Natural,
  faultTolerance: Schema.Int,
  /** As in `LogState`. Earlier releases ignore it. */
  isShortOfRoom: Schema.optional(Schema.Boolean)
})

const initialLease: typeof Lease.Type = {
  term: 0,
  commit: 0,
  faultTolerance: Monitor.outageFaultTolerance
}

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

export const start = Effect.fnUntraced(function* (
  streams: Streams,
  state: LogState,
  { address, mayLead = true, node }: EngineNode["Service"]
) {
  let lease = initialLease
  const { get, compareAndSet } = makeRegister(streams, "lease", Lease, lease)
  const monitor = Monitor.make(streams, state)
  const lock = yield* Semaphore.make(1)
  /** The latest revision of the lease that this node has read, and when it first read that revision. */
  let seen = { revision: -1, sinceMs: 0 }
  let renewedAtMs = -Infinity
  let hasResigned = !mayLead
  /** A holder that is set aside stops renewing, so another node takes over after `leaseMs`. */
  let isAside = false
  const isHolder = () => lease.holder?.node === node && lease.holder.address === address

  const read = Effect.gen(function* () {
    const { revision, value } = yield* get
    if (revision !== seen.revision) seen = { revision, sinceMs: yield* nowMs }
    lease = value
    state.observe(lease.commit)
    state.isShortOfRoom = lease.isShortOfRoom === true
  })

  const acquireOrRenew = Effect.gen(function* () {
    yield* read
    const isFree = lease.holder === undefined || (yield* nowMs) - seen.sinceMs > leaseMs
    const hasLostEntries = state.regression !== undefined
    if (hasResigned || isAside || hasLostEntries || !(isFree || isHolder())) return
    // A new holder takes over what its predecessor found, until a snapshot of its own fits.
    state.snapshotLacksRoom ||= !isHolder() && state.isShortOfRoom
    const faultTolerance = yield* monitor.inspect
    // A leader that has restarted begins a new term.
    const term = lease.term + (isHolder() && renewedAtMs > -Infinity ? 0 : 1)
    const { commitIndex: commit, isShortOfRoom } = state
    const next = { holder: { node, address }, term, commit, faultTolerance, isShortOfRoom }
    const beforeSwapMs = yield* nowMs
    yield* compareAndSet(seen.revision, next)
    lease = next
    renewedAtMs = beforeSwapMs
  }).pipe(
    // The compare-and-set lost to another write.
    Effect.catchIf(
      ({ code }) => code === codes.wrongLastSequence || code === codes.concurrentWrite,
      () => read
    ),
    // During an outage the leader cannot renew either, so restart the expiry timer at the next read.
    Effect.tapError(() => Effect.sync(() => (seen.revision = -1))),
    Effect.matchEffect({ onFailure: monitor.onFailure, onSuccess: monitor.onSuccess }),
    lock.withPermits(1)
  )

  const resign = Effect.gen(function* () {
    if (hasResigned) return
    hasResigned = true
    // After a renewal `seen.revision` is stale, and another node may have taken over since.
    if (isHolder()) yield* read
    if (!isHolder()) return
    lease = { ...lease, holder: undefined }
    yield* compareAndSet(seen.revision, lease)
  }).pipe(Effect.ignore, lock.withPermits(1))

  yield* Effect.addFinalizer(() => resign)
  yield* acquireOrRenew
  yield* Effect.forkScoped(Effect.forever(Effect.delay(acquireOrRenew, renewEvery)))
  return {
    resign,
    setAside: (value: boolean) => void (isAside = value),
    /** Unlike `isHolder`, false once the lease may have expired. */
    leads: Effect.map(nowMs, (ms) => !isAside && isHolder() && ms - renewedAtMs < leaseMs),
    status: Effect.sync((): EngineStatus => ({
      leader: lease.holder,
      term: lease.term,
      commit: state.commitIndex,
      faultTolerance: monitor.isFailing() ? Monitor.outageFaultTolerance : lease.faultTolerance
    }))
  }
})
