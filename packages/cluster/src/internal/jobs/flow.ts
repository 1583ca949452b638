/**
 * Flow control for the workers of this node: pauses, limits, turns and priorities.
 *
 * A queue without them is claimed by one write with a filter (`jobClaims.ts`). A queue is claimed by _lanes_
 * (`laneClaims.ts`) if its consumer has such options, or once this node has seen a job with a lane in it. In both cases,
 * a worker looks for a pause after its claim has committed, so no claim that follows a pause starts a job (WF99).
 */
import { CloudNode } from "@distri/core/cloud/CloudNode"
import { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Latch from "effect/Latch"
import {
  createIndex,
  hasIndex,
  type Job,
  jobIndexes,
  Jobs,
  retryTransient
} from "../storage/collections.ts"
import type { Consumer } from "./consumer.ts"
import { follow } from "./changes.ts"
import type { Claims } from "./outcomes.ts"
import type { Held } from "./leases.ts"
import { groupOf } from "./pure/Lanes.ts"
import * as Controls from "./controls.ts"
import * as ControlsView from "./controlsView.ts"
import { LaneClaims, type Parts } from "./claims.ts"
import * as Policy from "./policy.ts"
import { lanesAfter, QueueView } from "./queueView.ts"

type Shared = Pick<Parts, "claims" | "controller" | "leaseMs" | "self"> & {
  readonly database: Database["Service"]
}

/** A worker does not wait longer for its replica. It gives its job back instead. */
const behindMaxMs = 2000

const createIndexes = Effect.fnUntraced(function* (database: Database["Service"]) {
  for (const index of [jobIndexes.lanes, jobIndexes.claims]) yield* createIndex(database, index)
})

/** The flow control of one queue from which this node takes jobs. */
export class QueueFlow {
  /** Called when a claim may have become possible. */
  onChange = () => {}
  /** Present if the queue is claimed by lanes. */
  lanes: LaneClaims | undefined
  view: QueueView | undefined
  hasSeenLane = false
  /** Whether `prepare` has nothing to do, apart from loading the views. */
  isPrepared = false
  readonly name: string
  private readonly queue: string
  private readonly shared: Shared
  private consumer: Consumer = {}

  constructor(shared: Shared, name: string, queue: string) {
    this.shared = shared
    this.name = name
    this.queue = queue
  }

  /** A worker of Effect's `PersistedQueue` has no policy, and follows that of the node's consumer. */
  use(consumer: Consumer): void {
    if (consumer.policy === undefined || consumer.policy === this.consumer.policy) return
    this.consumer = consumer
    this.isPrepared = false
  }

  get isReady(): boolean {
    const { view: controls } = this.shared.controller
    if (!this.isPrepared || !controls.mirror.isLoaded) return false
    if (this.lanes === undefined) return !this.hasSeenLane
    return this.view!.isLoaded && controls.claimsOf(this.queue) !== undefined
  }

  get stoppedMs(): number {
    return this.shared.controller.view.stoppedMs(this.queue)
  }

  readonly prepare = Effect.fnUntraced({ self: this }, function* (this: QueueFlow) {
    const { consumer, name, queue, shared } = this
    const { controller, database } = shared
    const { groupOfJob = () => Effect.undefined, policy = Policy.none } = consumer
    yield* controller.awaitVersion(0)
    if (hasIndex(database, jobIndexes.claims))
      this.hasSeenLane ||= (yield* lanesAfter(database.documents, queue, "", 1)).length > 0
    const hasLanes = this.hasSeenLane || Policy.needsLanes(policy)
    if (hasLanes) yield* createIndexes(database)
    if (hasLanes || controller.view.claimsOf(queue) !== undefined) yield* this.declare()
    if (hasLanes) {
      const view = (this.view ??= new QueueView(queue, controller.view.clock))
      yield* Effect.andThen(controller.catchUp, view.load(database.documents))
      this.lanes = new LaneClaims({ ...shared, name, view, policy, groupOfJob })
    }
    this.isPrepared = consumer === this.consumer
  })

  private readonly declare = Effect.fnUntraced({ self: this }, function* (this: QueueFlow) {
    const { documents, exists, view } = this.shared.controller
    const { policy } = this.consumer
    const { groupLimits, limits } = policy ?? Policy.none
    const declared = { limits, groupLimits, hasGroups: policy?.groupOf !== undefined }
    const stored = view.claimsOf(this.queue)?.document.declared
    if (stored !== undefined && (policy === undefined || Equal.equals(stored, declared))) return
    if (!exists()) yield* Controls.create(documents)
    yield* documents.execute({
      _tag: "UpdateDocument",
      collection: Controls.Controls.collection,
      id: Controls.claimsIdOf(this.queue),
      set: { name: this.name, declared },
      upsert: true
    })
  })

  /** Waits until this node knows of every pause before the claim of `held`. */
  awaitClaim({ rev }: Held): Effect.Effect<void> {
    const { awaitVersion, isAt } = this.shared.controller
    return isAt(rev) ? Effect.void : Effect.ignore(Effect.timeout(awaitVersion(rev), behindMaxMs))
  }

  /** Ask this right before the handler starts. */
  mayStart({ job: { lane }, mayStart, rev }: Held): Effect.Effect<boolean> {
    const { isAt, view } = this.shared.controller
    const isStopped =
      this.stoppedMs > 0 || (lane !== undefined && view.stoppedMs(groupOf(lane)) > 0)
    if (isStopped || !isAt(rev)) return Effect.succeed(false)
    return mayStart?.() ?? Effect.succeed(true)
  }
}

export const make = Effect.fnUntraced(function* (claims: Claims, leaseMs: number) {
  const [database, { node: self }] = [yield* Database, yield* CloudNode]
  const controller = yield* ControlsView.make
  const shared = { claims, controller, database, leaseMs, self }
  const [byQueue, byName] = [new Map<string, QueueFlow>(), new Map<string, QueueFlow>()]

  controller.view.listeners.add((name, stopped) => {
    for (const flow of name === undefined ? byName.values() : [byName.get(name)]) {
      if (stopped !== undefined) flow?.view?.lanes.wakeGroup(stopped)
      flow?.onChange()
    }
  })
  // The offering node may be the only one that runs. A consumer that starts later finds the lanes by the indexes.
  const hasSeenLane = Latch.makeUnsafe()
  yield* Effect.andThen(hasSeenLane.await, retryTransient(createIndexes(database))).pipe(
    Effect.ignore,
    Effect.forkScoped
  )
  // One follower for both collections, so that no plan sees a claim's document without its jobs.
  yield* follow([Jobs.collection, Controls.Controls.collection], {
    onVersion: controller.follower.onVersion,
    onChange: (change) => {
      if (change.collection !== Jobs.collection) return controller.follower.onChange(change)
      const job = (change.after ?? change.before)!.document as Job
      const flow = byQueue.get(job.queue)
      if (job.lane !== undefined) hasSeenLane.openUnsafe()
      if (flow === undefined) return
      const isFirstLane = job.lane !== undefined && !flow.hasSeenLane
      if (isFirstLane) flow.hasSeenLane = true
      if (flow.view?.apply(change) === true || isFirstLane) flow.onChange()
    },
    onMissed: () => {
      for (const flow of byQueue.values()) {
        flow.isPrepared = false
        flow.view?.invalidate()
      }
      controller.follower.onMissed()
    }
  })

  return {
    controller,
    of: (name: string, queue: string): QueueFlow => {
      const flow = byQueue.get(queue) ?? new QueueFlow(shared, name, queue)
      byQueue.set(queue, flow)
      byName.set(name, flow)
      return flow
    }
  }
})

export type Flow = Effect.Success<ReturnType<typeof make>>
