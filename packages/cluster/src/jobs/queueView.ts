/** This node's view of the jobs of one queue with lanes: which lanes have jobs, and which jobs have a claim. */
import type { Documents } from "@distri/database/protocol/Documents"
import type { Change } from "@distri/store/watch/Change"
import * as Effect from "effect/Effect"
import { fromLocalReplica, type Job, Jobs } from "../storage/collections.ts"
import { groupOf, Lanes } from "./pure/Lanes.ts"
import type { LogClock } from "./logClock.ts"
import { Mirror, readAll } from "./mirror.ts"
import { slotOf } from "./stored.ts"

const { collection } = Jobs
const pageMax = 512
const ungroupedMax = 10_000

/** For the index `claims`. */
export const unclaimedIn = (queue: string) => ({ queue, claim: null, state: "pending" })

export const claimedIn = (documents: Documents, queue: string) =>
  readAll<Job>(documents, {
    collection,
    filter: { queue, claim: { $gt: "" } },
    sort: ["claim", "state", "lane"].map((path) => [path, 1] as const)
  })

export const withSlots = (claimed: Iterable<{ readonly document: Job }>) =>
  Array.from(claimed, ({ document }) => document).filter((job) => slotOf(job) !== "lent")

/** The lanes of up to `limit` unclaimed jobs, from the first lane above `after`. */
export const lanesAfter = (documents: Documents, queue: string, after: string, limit: number) =>
  Effect.map(
    documents.read(
      { collection, filter: { ...unclaimedIn(queue), lane: { $gt: after } }, sort: [["lane", 1]] },
      { ...fromLocalReplica, limit }
    ),
    ({ found }) => [...new Set(found.map(({ document }) => (document as Job).lane!))]
  )

export class QueueView {
  /** `seenMs` is that of the last renewal. */
  readonly claimed = new Mirror<Job>()
  readonly lanes = new Lanes()
  /** Whether a pending job may lack a lane. */
  mayLackLanes = true
  /** Whether this node's consumer gives each job a group. */
  hasGroups = false
  /** The ids of the pending jobs that have a lane, but no group. Undefined if any job may be one. */
  ungrouped: Set<string> | undefined
  readonly queue: string
  private readonly clock: LogClock
  private hasLanes = false

  constructor(queue: string, clock: LogClock) {
    this.queue = queue
    this.clock = clock
  }

  /** Returns whether the change may allow another claim, or shortens a lease. */
  apply({ after, before, id }: Change): boolean {
    const [was, job] = [before?.document as Job | undefined, after?.document as Job | undefined]
    if (job?.claim !== undefined) {
      const isSameLease = was?.claim === job.claim && Number(was.at) === Number(job.at)
      const known = isSameLease ? this.claimed.all.get(id) : undefined
      this.claimed.set(
        id,
        { document: job, rev: after!.rev },
        known?.seenMs ?? this.clock.monotonicMs()
      )
      if (slotOf(job) !== "lent") return was?.claim !== job.claim
      this.lanes.wakeGroup(groupOf(job.lane!))
      return true
    }
    if (was?.claim !== undefined) {
      this.claimed.set(id, undefined, 0)
      if (was.lane !== undefined) this.lanes.wakeGroup(groupOf(was.lane))
    }
    if (job?.state !== "pending") return was?.claim !== undefined
    if (job.lane === undefined) this.mayLackLanes = true
    else this.lanes.wake(job.lane)
    if (this.hasGroups && job.lane !== undefined && job.group === undefined)
      if (this.ungrouped !== undefined && this.ungrouped.add(id).size > ungroupedMax)
        this.ungrouped = undefined
    return true
  }

  invalidate(): void {
    this.claimed.invalidate()
    this.hasLanes = false
    this.mayLackLanes = true
  }

  get mayLackGroups(): boolean {
    return this.hasGroups && this.ungrouped?.size !== 0
  }

  /** A job occupies a slot while it has a claim (WF95), unless it has lent it (WF130). */
  get running(): ReadonlyArray<Job> {
    return withSlots(this.claimed.all.values())
  }

  get isLoaded(): boolean {
    return this.claimed.isLoaded && this.hasLanes
  }

  /** Reads about two jobs for each lane, however long it is. */
  readonly load = Effect.fnUntraced(
    { self: this },
    function* (this: QueueView, documents: Documents, hasGroups: boolean) {
      this.hasGroups = hasGroups
      this.ungrouped = undefined
      yield* this.claimed.load(claimedIn(documents, this.queue), (found) =>
        this.claimed.set(found.document._id, found, this.clock.monotonicMs())
      )
      for (let [after, limit] = ["", 1]; ;) {
        const lanes = yield* lanesAfter(documents, this.queue, after, limit)
        if (lanes.length === 0) break
        for (const lane of lanes) this.lanes.wake(lane)
        ;[after, limit] = [lanes.at(-1)!, Math.min(2 * lanes.length, pageMax)]
      }
      this.hasLanes = true
    }
  )
}
