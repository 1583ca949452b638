/**
 * Finds the runs that this node should claim. Most are found as their change arrives. A _sweep_ reads all that are
 * running or waiting, after a lease has ended, a shard has come or a claim has failed.
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import { fromLocalReplica, Leases, retryTransient } from "../storage/collections.ts"
import * as Claim from "./pure/Claim.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import * as Store from "./store.ts"

type Run = Store.Run

interface Options {
  readonly store: Store.Store
  readonly ownership: Ownership
  readonly self: () => string
  /** The runs that this node replays. */
  readonly active: ReadonlyMap<string, unknown>
  readonly take: (found: Found<Run>) => Effect.Effect<unknown>
}

/** So many runs a node executes at a time. A child does not wait for room, because its parent may take that. */
export const ActiveMax = Context.Reference<number>("@distri/cluster/ActiveMax", {
  defaultValue: () => 10_000
})
const againMs = 250

export const make = Effect.fnUntraced(function* (options: Options) {
  const { active, ownership, self, store, take } = options
  const { documents, host } = yield* Database
  const clock = yield* Clock.Clock
  const activeMax = yield* ActiveMax
  const fork = yield* FiberSet.makeRuntime()
  /** The runs for which a claim is under way, or which wait for their trial. */
  const taking = new Set<string>()
  let liveLeases = new Set<string>()
  let isOutOfRoom = false
  const load = () => active.size + taking.size

  const consider = (found: Found<Run>): void => {
    const { _id, parents, shard } = found.document
    const view = {
      nowMs: clock.currentTimeMillisUnsafe(),
      lease: ownership.lease()?.id,
      liveLeases,
      self: self(),
      ownsShard: ownership.fence(shard) !== undefined,
      isReplaying: active.has(_id)
    }
    if (taking.has(_id) || !Claim.isDue(found.document, view)) return
    if (!ownership.isLeaseLive()) return sweepSoon()
    if (load() >= activeMax && parents.every(Store.isDetached)) return void (isOutOfRoom = true)
    taking.add(_id)
    host!.hurry()
    fork(take(found)).addObserver(() => {
      taking.delete(_id)
      onRoom()
      fork(reconsider(found))
    })
  }
  /** A change that came during a claim was not considered. Without one, the claim has failed. */
  const reconsider = ({ document, rev }: Found<Run>): Effect.Effect<void> =>
    Effect.map(store.getRun(document._id), (latest) => {
      if (latest?.rev === rev) sweepSoon()
      else if (latest !== undefined) consider(latest)
    })

  const sleepers = yield* makeSleepers(store, consider)
  const sweep = Effect.gen(function* () {
    // The runs are read first. So the lease of a claim is missing only if it has ended.
    const open = [...(yield* store.runsIn("running")), ...(yield* store.runsIn("waiting"))]
    const read = documents.read(
      { collection: Leases.collection },
      { ...fromLocalReplica, limit: 1000 }
    )
    const { found } = yield* Effect.orDie(retryTransient(read))
    liveLeases = new Set(found.map(({ document }) => document["_id"] as string))
    for (const each of open) consider(each)
    sleepers.lookAt(0)
  })

  const sweepAt: (ms: number) => void = yield* makeAlarm(sweep)
  const sweepSoon = () => sweepAt(clock.currentTimeMillisUnsafe() + againMs)
  const onRoom = (): void => {
    if (!isOutOfRoom || load() > activeMax / 2) return
    isOutOfRoom = false
    sweepAt(0)
  }

  return {
    /** For a run that has no claim, and has not ended. */
    onFree: (found: Found<Run>): void => {
      consider(found)
      const { at, state } = found.document
      if (state === "suspended" && at > 0) sleepers.lookAt(at)
    },
    onClaimOfOther: (claim: string): void => {
      if (!liveLeases.has(Claim.leaseOf(claim))) sweepSoon()
    },
    onNewLease: (id: string): void => void liveLeases.add(id),
    onRoom,
    sweepNow: () => sweepAt(0),
    sweepSoon
  }
})

/** Finds the suspended runs whose time has come. It reads each once, and nothing in between. */
const makeSleepers = Effect.fnUntraced(function* (
  store: Store.Store,
  onDue: (found: Found<Store.Run>) => void
) {
  /** Those that were due by this time have been found. */
  let foundUntilMs = -1

  const findDue = Effect.gen(function* () {
    const at = { $gt: foundUntilMs, $lte: yield* Clock.currentTimeMillis }
    foundUntilMs = at.$lte
    for (const found of yield* store.runsIn("suspended", { at })) onDue(found)
    const [next] = yield* store.runsIn("suspended", { at: { $gt: at.$lte } }, 1)
    if (next !== undefined) lookAt(next.document.at)
  })
  const setAlarm: (ms: number) => void = yield* makeAlarm(findDue)

  /** Says that a run is due at `ms`. With a time in the past, all that are due since then are found again. */
  const lookAt = (ms: number): void => {
    foundUntilMs = Math.min(foundUntilMs, ms - 1)
    if (ms < Store.never) setAlarm(ms)
  }
  return { lookAt }
})

/** The wall clock may be set during a sleep, so that is cut into pieces. They read nothing. */
const sleepMaxMs = 1000

/** Runs `task` at the earliest of the times that the returned function was given. It may begin inside that call. */
const makeAlarm = Effect.fnUntraced(function* (task: Effect.Effect<void>) {
  const isSet = Latch.makeUnsafe()
  let atMs = Infinity
  yield* Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    isSet.closeUnsafe()
    if (atMs === Infinity) return isSet.await
    if (atMs > nowMs)
      return Effect.asVoid(Effect.timeoutOption(isSet.await, Math.min(sleepMaxMs, atMs - nowMs)))
    atMs = Infinity
    return task
  }).pipe(Effect.forever, Effect.forkScoped)
  return (ms: number): void => {
    if (ms >= atMs) return
    atMs = ms
    isSet.openUnsafe()
  }
})
