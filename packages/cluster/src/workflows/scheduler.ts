/**
 * Decides which runs this node executes. It follows the changes that the replica applies, and polls nothing.
 *
 * The node that starts a run puts its claim into the first write. A run that is due and has no owner is found by
 * the owner of its shard (`sweeps.ts`), and claimed (`claims.ts`). Either claim begins a replay (`replays.ts`).
 */
import { Database } from "@distri/database/node/Database"
import type { Change } from "@distri/store/watch/Change"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Queue from "effect/Queue"
import { Leases } from "../storage/collections.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import { leaseOf } from "./pure/Claim.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { Trials } from "../leases/trials.ts"
import * as Claims from "./claims.ts"
import type { Definition } from "./replay.ts"
import * as Replays from "./replays.ts"
import { expand } from "./shrunk.ts"
import * as Store from "./store.ts"
import * as Sweeps from "./sweeps.ts"
import * as Watchers from "./watchers.ts"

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
  const watchers = yield* Watchers.make(store, later)
  const awaitRest = (id: string) =>
    Effect.asVoid(watchers.awaitRun(id, ({ state }) => state !== "running"))
  const claims = yield* Claims.make({ ...options, awaitRest, commit, definitions })
  const [{ waiting }, logTimeMs] = [definitions, () => host.current().time]
  const owner = { store, version, logTimeMs, nextClaim: claims.next, waiting, awaitRest }
  const onEnd = (isOrphaned: boolean) => (isOrphaned ? sweeps.sweepSoon() : sweeps.onRoom())
  const replays: Replays.Replays = yield* Replays.make({ ...options, commit, later, onEnd, owner })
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
  readonly replays: Replays.Replays
  readonly sweeps: Effect.Success<ReturnType<typeof Sweeps.make>>
  readonly watchers: Watchers.Watchers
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
