/**
 * Decides which runs this node executes. It follows the changes that the replica applies, and polls nothing.
 *
 * The node that starts a run puts its claim into the first write. A run that is due and has no owner is found by
 * the owner of its shard (`sweeps.ts`), and claimed (`claims.ts`). Either claim begins a replay.
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Queue from "effect/Queue"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Deferred from "effect/Deferred"
import { Database } from "@distri/database/node/Database"
import type { Change } from "@distri/store/watch/Change"
import { Leases } from "../storage/collections.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import { leaseOf } from "./pure/Claim.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { Trials } from "../leases/trials.ts"
import * as Claims from "./claims.ts"
import { type Definition, describe, Replay } from "./replay.ts"
import { expand } from "./shrunk.ts"
import * as Store from "./store.ts"
import * as Sweeps from "./sweeps.ts"
import type { Commit } from "../storage/groupCommit.ts"
import type { Owner } from "./owner.ts"
import { play } from "./play.ts"
import type { Run } from "./store.ts"

export interface Options {
  readonly ownership: Ownership
  readonly trials: Trials
  readonly leaseMs: number
  /** How long a stopping node waits for its activities. */
  readonly stopTimeout: Duration.Input
}

export type Scheduler = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (store: Store.Store, options: Options) {
  const { ownership, stopTimeout, trials } = options
  const host = (yield* Database).host!
  const version = () => host.current().index
  // Beyond this, the runs that a node starts go to the owners of their shards.
  const startedHereMax = (yield* Sweeps.ActiveMax) / 10
  const commit = yield* GroupCommit.make
  const later = yield* makeLater
  const definitions = yield* Claims.makeDefinitions
  const watchers = yield* makeWatchers(store, later)
  const awaitRest = (id: string) =>
    Effect.asVoid(watchers.awaitRun(id, ({ state }) => state !== "running"))
  const claims = yield* Claims.make({ ...options, awaitRest, commit, definitions })
  const [{ waiting }, logTimeMs] = [definitions, () => host.current().time]
  const owner = { store, version, logTimeMs, nextClaim: claims.next, waiting, awaitRest }
  const onEnd = (isOrphaned: boolean) => (isOrphaned ? sweeps.sweepSoon() : sweeps.onRoom())
  const replays: Replays = yield* makeReplays({ ...options, commit, later, onEnd, owner })
  const { active } = replays
  const sweeps = yield* Sweeps.make({ store, ownership, active, ...definitions, ...claims })
  const parts = { commit, definitions, later, ownership, replays, sweeps, watchers }
  yield* follow(parts)

  return {
    commit,
    version,
    awaitRun: watchers.awaitRun,
    definitions: definitions.all,
    /** The claim with which this node starts a run, or null if it leaves the run to the owner of its shard. */
    claimFor: (name: string) =>
      definitions.all.has(name) && active.size < startedHereMax && !trials.onlyEntities()
        ? claims.next()
        : null,
    register: Effect.fnUntraced(function* (definition: Definition) {
      const name = definition.workflow._tag
      if (definitions.all.has(name))
        throw new Error(
          `this node has two workflows that are named "${name}"; give each its own name`
        )
      definitions.add(definition)
      sweeps.sweepNow()
      yield* Effect.addFinalizer(() => definitions.remove(name, replays.stop(name, stopTimeout)))
    })
  }
})

/** Changes arrive before their state is published, so what reads or runs user code is put off. */
const makeLater = Effect.gen(function* () {
  const tasks = yield* Queue.make<() => void>()
  const runAll = Effect.map(Queue.takeAll(tasks), (all) => all.forEach((task) => task()))
  yield* Effect.forkScoped(Effect.forever(runAll, { disableYield: true }))
  return (task: () => void): void => void Queue.offerUnsafe(tasks, task)
})

interface Parts {
  readonly commit: GroupCommit.Commit
  readonly definitions: Claims.Definitions
  readonly later: Effect.Success<typeof makeLater>
  readonly ownership: Ownership
  readonly replays: Replays
  readonly sweeps: Effect.Success<ReturnType<typeof Sweeps.make>>
  readonly watchers: Watchers
}

/** Hands each change to the part that it concerns. */
const follow = Effect.fnUntraced(function* (parts: Parts) {
  const { commit, definitions, later, ownership, replays, sweeps, watchers } = parts
  const fork = yield* FiberSet.makeRuntime()
  let isClosed = false
  yield* Effect.addFinalizer(() => Effect.sync(() => void (isClosed = true)))

  const onClaim = (run: Store.Run, claim: string, isNew: boolean) => {
    if (leaseOf(claim) !== ownership.lease()?.id) return later(() => sweeps.onClaimOfOther(claim))
    const definition = definitions.all.get(run.workflow)
    if (definition !== undefined) return replays.begin(run, definition, isNew)
    // This node is stopping.
    const release = Store.updateOpen([run._id], { claim }, { set: { claim: null } })
    later(() => fork(Effect.ignore(commit({ checks: [], operations: [release], length: 0 }))))
  }
  const onRun = ({ after, before, id }: Change) => {
    const run = after && expand(after.document)
    const earlier = before?.document as Store.Run | undefined
    replays.onRun(id, run)
    if (run?.state !== "running") watchers.notify(id, run)
    if (run === undefined) return
    if (run.ended !== undefined) for (const parent of run.parents) replays.onArrival(parent, id)
    else if (run.claim === null) later(() => sweeps.onFree({ document: run, rev: after!.rev }))
    else if (run.claim !== earlier?.claim) onClaim(run, run.claim, earlier === undefined)
  }

  const { host } = yield* Database
  host!.onChanges({
    push: (_, changes) => {
      for (const change of isClosed ? [] : changes) {
        if (change.kind === "dropped") continue
        const { collection, id, kind } = change
        if (collection === Store.runs) onRun(change)
        else if (collection === Store.steps) replays.onArrival(Store.runOf(id), id)
        else if (collection === Leases.collection && kind === "added") sweeps.onNewLease(id)
        else if (collection === Leases.collection && kind !== "updated") later(sweeps.sweepNow)
      }
    },
    reset: () => {
      if (isClosed) return
      replays.onReset()
      watchers.notifyAll()
      later(sweeps.sweepNow)
    }
  })
  ownership.onShards(sweeps.sweepNow)
})

interface ReplaysOptions {
  readonly owner: Owner
  readonly commit: Commit
  readonly ownership: Ownership
  readonly leaseMs: number
  /** Puts off what reads or runs user code, because changes arrive before their state is published. */
  readonly later: (task: () => void) => void
  /** `isOrphaned`: it has ended without giving up its claim. */
  readonly onEnd: (isOrphaned: boolean) => void
}

export type Replays = Effect.Success<ReturnType<typeof makeReplays>>

/**
 * The replays that this node executes. One begins in one way only: this node applies a new claim of its own lease.
 * It is cut when the run has another claim, or the lease was not renewed in time.
 */
const makeReplays = Effect.fnUntraced(function* (options: ReplaysOptions) {
  const { commit, later, leaseMs, onEnd, owner, ownership } = options
  /** Those that hold their claim, by their run. */
  const active = new Map<string, Replay>()
  const fibers = new Map<Replay, Fiber.Fiber<void>>()
  const hasActive = Latch.makeUnsafe()

  // A node that is cut off ends its activities when another may start them.
  yield* Effect.map(Effect.delay(hasActive.await, leaseMs / 10), () => {
    if (active.size === 0) hasActive.closeUnsafe()
    const lease = ownership.isLeaseLive() ? ownership.lease()!.id : undefined
    for (const replay of active.values()) if (leaseOf(replay.claim) !== lease) replay.cut()
  }).pipe(Effect.forever, Effect.forkScoped)

  ownership.onHold(() => active.forEach((replay) => replay.cut()))

  const start = (replay: Replay, isNew: boolean) => {
    hasActive.openUnsafe()
    const played = Effect.catchCause(play(owner, replay, isNew), (cause) =>
      Effect.logError(`${describe(replay.run)} has stopped, and is replayed`, cause)
    )
    const fiber = replay.definition.fork(played)
    fibers.set(replay, fiber)
    fiber.addObserver(() => {
      fibers.delete(replay)
      if (active.get(replay.run._id) === replay) active.delete(replay.run._id)
      onEnd(replay.run.claim === replay.claim)
    })
  }

  return {
    active: active as ReadonlyMap<string, Replay>,
    begin: (run: Store.Run, definition: Definition, isNew: boolean): void => {
      const replay = new Replay(run, definition, commit, ownership.lease()!.check)
      active.set(run._id, replay)
      later(() => start(replay, isNew))
    },
    ...makeListeners(active, later),
    /** Lets the running activities of a workflow end within `timeout`, and gives its runs back. */
    stop: Effect.fnUntraced(function* (workflow: string, timeout: Duration.Input) {
      const own = [...active.values()].filter(({ run }) => run.workflow === workflow)
      for (const replay of own) replay.halt()
      // Those that have not started do so now, and release their run.
      yield* Effect.callback<void>((resume) => later(() => resume(Effect.void)))
      const all = own.flatMap((replay) => fibers.get(replay) ?? [])
      const ended = Effect.interruptible(Fiber.awaitAll(all))
      yield* Effect.timeoutOption(ended, timeout)
      for (const replay of own) replay.cut()
      yield* Effect.timeoutOption(ended, "2 seconds")
    })
  }
})

const makeListeners = (active: Map<string, Replay>, later: Options["later"]) => ({
  /** `run` is undefined if it was deleted. */
  onRun: (id: string, run: Store.Run | undefined): void => {
    const replay = active.get(id)
    if (replay === undefined) return
    const { cancel } = replay.run
    replay.run = run ?? { ...replay.run, claim: null }
    if (replay.run.claim !== replay.claim) {
      active.delete(id)
      later(() => replay.cut())
    } else if (replay.run.cancel === "now" && cancel !== "now") later(() => replay.abort())
  },
  /** `id` is that of a signal, or of a child that has ended. */
  onArrival: (run: string, id: string): void => {
    const replay = active.get(run)
    if (replay?.missed.has(id) !== true) return
    replay.isWoken = true
    const name = replay.missed.get(id)
    later(() => replay.wake(id, name))
  },
  /** Changes were skipped. */
  onReset: (): void => {
    for (const replay of active.values()) later(() => replay.cut())
  }
})

export type Watchers = Effect.Success<ReturnType<typeof makeWatchers>>

/** The fibers of this node that wait for a run: callers, parents and trials. */
const makeWatchers = Effect.fnUntraced(function* (
  store: Store.Store,
  later: (task: () => void) => void
) {
  /** Each gets the run as it is then, or undefined if it has to be read. */
  const waiting = new Map<string, Set<Deferred.Deferred<Run | undefined>>>()
  let isClosed = false
  yield* Effect.addFinalizer(() => {
    isClosed = true
    const all = [...waiting.values()].flatMap((each) => [...each])
    return Effect.forEach(all, Deferred.interrupt, { discard: true })
  })

  const notify = (id: string, run: Run | undefined): void => {
    const all = waiting.get(id)
    if (all === undefined) return
    waiting.delete(id)
    later(() => all.forEach((next) => Deferred.doneUnsafe(next, Effect.succeed(run))))
  }

  /**
   * Waits until the run satisfies `until`, which no running one does. Undefined if it is deleted. Interrupted if
   * the engine stops.
   */
  const awaitRun = (id: string, until: (run: Run) => boolean): Effect.Effect<Run | undefined> =>
    Effect.suspend(() => {
      if (isClosed) return Effect.interrupt
      // Before the read, so that no change falls in between.
      const next = Deferred.makeUnsafe<Run | undefined>()
      const all = waiting.get(id) ?? new Set()
      waiting.set(id, all.add(next))
      const leave = Effect.sync(() => {
        if (all.delete(next) && all.size === 0 && waiting.get(id) === all) waiting.delete(id)
      })
      const step = Effect.flatMap(store.getRun(id), (found) =>
        found === undefined || until(found.document)
          ? Effect.succeed({ isOver: true, run: found?.document })
          : Effect.map(Deferred.await(next), (run) => ({ isOver: !!run && until(run), run }))
      )
      return Effect.flatMap(Effect.ensuring(step, leave), ({ isOver, run }) =>
        isOver ? Effect.succeed(run) : awaitRun(id, until)
      )
    })

  return {
    awaitRun,
    notify,
    notifyAll: (): void => waiting.forEach((_, id) => notify(id, undefined))
  }
})
