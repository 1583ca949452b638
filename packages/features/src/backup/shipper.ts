/**
 * Lets the leader upload the log within seconds of an application's write (CB2). If it cannot continue the chain in the
 * storage, it begins a new one, for which `backups.ts` takes a backup (CB4).
 *
 * Of the 10 s that may be lost, 4 s collect writes. The rest is for an election, or for one upload that hangs.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { leaderTask } from "@distri/log/leaderTask"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as LiveChain from "./pure/LiveChain.ts"
import type { LogTail } from "./pure/LogTail.ts"
import { StandIn, type Storage } from "@distri/database/protocol/storage/Storage"
import { StorageError } from "@distri/database/protocol/storage/StorageError"
import { ArchiveView } from "./archiveView.ts"
import * as ChainWriter from "./chainWriter.ts"
import type { Claims } from "./claim.ts"
import type { StaleCheck } from "./staleCheck.ts"

const collectMs = 4000
const timeoutMs = { min: 3000, max: 30_000 }
/** Each so many bytes extend the timeout by its own length. */
const bytesPerTimeout = 8 * 1024 * 1024
const stopTimeoutMs = 2000
/** After a longer pause the storage is asked again: this process may have been resumed from a snapshot of its machine. */
const headMaxAgeMs = 60_000
/** About 8 s of retries. */
const failuresBeforeWarning = 6

const gap =
  "continuous backup has a gap, and starts again with a new backup: the log was compacted before it was uploaded. If this recurs while the storage works, raise log.retainedMaxBytes"

const lost = (what: string, isRepaired: boolean) =>
  `continuous backup ${isRepaired ? "has uploaded a part of the log again" : "has a gap, and starts again with a new backup"}: ${what} is missing from the storage; check that no lifecycle rule or other program deletes from its folder log`

const notUploaded = "the last writes were not uploaded; the next leader uploads them"

export type Shipper = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  { claimed, marked }: Claims,
  tail: LogTail,
  staleCheck: StaleCheck
) {
  const { barrier } = yield* RawDatabase
  const writer = yield* ChainWriter.make(storage, tail)
  const view = new ArchiveView(storage, tail)
  const lock = Semaphore.makeUnsafe(1)
  const [inTime, appendInTime] = [makeTimeout(() => 0), makeTimeout(() => tail.bytes)]
  let onLookDue: (() => void) | undefined
  let gapAtMs = -Infinity
  /** Writes that keep overflowing the tail would otherwise begin several chains a second. */
  const isGapTooSoon = () =>
    tail.nowMs() - gapAtMs < collectMs && (view.head?.end.index ?? Infinity) < tail.start.index

  const find = Effect.gen(function* () {
    const [{ cloud }, chains] = [yield* claimed, yield* marked(view.list)]
    const chain = LiveChain.of(chains, cloud)
    const head = chain?.last && { chain: chain.name, end: chain.last.to }
    if (head && !chain.isAbandoned && tail.continues(head.end)) tail.shipped(head.end)
    return { cloud, head, isAbandoned: chain?.isAbandoned, next: (chains[0]?.number ?? 0) + 1 }
  })
  const resume = Effect.gen(function* () {
    const { cloud, head, isAbandoned, next } = yield* inTime(find)
    // After the listing, so that a chain is ahead of this node only if it is of another history.
    yield* barrier
    const [hole, isLost] = [view.holeIn(head?.chain), view.found(head)]
    const continued =
      head && !hole && !isAbandoned ? yield* appendInTime(writer.append(head)) : undefined
    if (head && !continued) yield* inTime(staleCheck.repeat)
    const reached = continued ?? (yield* inTime(writer.begin(next, cloud)))
    if (head && !continued) gapAtMs = tail.nowMs()
    if (hole) yield* Effect.logWarning(lost(`the segment after version ${hole.index}`, false))
    else if (isLost) yield* Effect.logWarning(lost("the last segment", continued !== undefined))
    else if (head && !continued && !isAbandoned) yield* Effect.logWarning(gap)
    return reached
  })
  const ship = Effect.gen(function* () {
    const known = view.holeIn(view.head?.chain) ? undefined : view.head
    const isRecent = known !== undefined && tail.state.time - known.end.time < headMaxAgeMs
    const head = (isRecent && (yield* appendInTime(writer.append(known)))) || (yield* resume)
    const isTakeover = !view.hasResumed
    view.shipped(head)
    if ((head.chain !== known?.chain && view.needsBackup) || isTakeover) onLookDue?.()
    return head
  }).pipe(lock.withPermits(1))

  // Followers too: a leader that stops hands over to a node that may be stopping as well.
  const flush = Effect.gen(function* () {
    if (tail.lagMs === undefined || !staleCheck.mayHaveServed()) return true
    const { head, isAbandoned } = view.head ? { head: view.head, isAbandoned: false } : yield* find
    if (head === undefined || isAbandoned) return false
    return head.end.index >= tail.state.index || (yield* writer.append(head)) !== undefined
  })
  yield* Effect.addFinalizer(() => atStop(flush))

  return {
    view,
    run: task(ship, view, tail, isGapTooSoon),
    /** A backup, or a search for holes, should not wait for the next minute. */
    onLookDue: (listener: () => void) => void (onLookDue = listener),
    /** Call it before the backup begins, so that the backup is of a version within the chain. */
    link: (backup: string, kind: ArchiveKeys.Link["kind"]) =>
      Effect.flatMap(ship, ({ chain }) =>
        inTime(storage.put(ArchiveKeys.linkKey(chain, backup, kind), Stream.empty))
      )
  }
})

/** `flush` returns whether the storage has all writes. That of a test ends with its nodes, so it needs no warning. */
const atStop = Effect.fnUntraced(function* <E>(flush: Effect.Effect<boolean, E>) {
  const isStored = yield* Effect.interruptible(flush).pipe(
    Effect.timeout(stopTimeoutMs),
    Effect.orElseSucceed(() => false)
  )
  if (!isStored && (yield* StandIn) === undefined) yield* Effect.logWarning(notUploaded)
})

/** Handles its own failures, because a step that fails would rest from the budget of the other tasks. */
const task = (
  ship: Effect.Effect<unknown, unknown>,
  view: ArchiveView,
  tail: LogTail,
  isGapTooSoon: () => boolean
) => {
  let failures = 0
  const step = Effect.gen(function* () {
    const waitMs = collectMs - (tail.lagMs ?? 0)
    if (view.head !== undefined && waitMs > 0 && tail.bytes < tail.maxBytes / 8)
      return Math.min(waitMs, 250)
    if (isGapTooSoon()) return 250
    const exit = yield* Effect.exit(ship)
    if (exit._tag === "Success" && failures >= failuresBeforeWarning)
      yield* Effect.logInfo("continuous backup uploads the log again")
    failures = exit._tag === "Success" ? 0 : failures + 1
    // An entry that is large for the tail stays in it after its upload.
    if (exit._tag === "Success") return 10
    view.failure = Cause.prettyErrors(exit.cause)[0]?.message
    // From now on a listing tests the storage, before anything is compressed for it.
    if (failures > 2) view.head = undefined
    if (failures === failuresBeforeWarning)
      yield* Effect.logWarning(
        `continuous backup cannot upload the log, and retries: ${view.failure}`
      )
    return Math.min(125 * 2 ** failures, collectMs)
  })
  return leaderTask({
    name: "continuous backup",
    onChange: (wake) => (tail.onChange = wake),
    items: () =>
      Effect.sync(() => {
        view.isLeader = true
        return view.head === undefined || tail.lagMs !== undefined ? [""] : []
      }),
    step: () => Effect.map(step, (afterMs) => ({ afterMs, weight: 0 })),
    reset: () => {
      failures = 0
      view.stepDown()
    }
  })
}

/** Gives up early on a request that hangs, and adapts to a storage that is only slow. */
const makeTimeout = (bytes: () => number) => {
  let baseMs = timeoutMs.min
  return Effect.fnUntraced(function* <A, E>(work: Effect.Effect<A, E>) {
    const [startMs, scale] = [yield* monotonicMs, 1 + bytes() / bytesPerTimeout]
    const result = yield* Effect.timeoutOption(work, Math.ceil(baseMs * scale))
    const tookMs = (yield* monotonicMs) - startMs
    baseMs = Math.min(Math.max(timeoutMs.min, (2 * tookMs) / scale), timeoutMs.max)
    if (result._tag === "Some") return result.value
    return yield* new StorageError({
      reason: "Unavailable",
      issue: "the storage does not answer in time"
    })
  })
}
