/** Chooses the next jobs of a queue with lanes, on this node's replica. `laneClaims.ts` commits the choice. */
import type { Documents, Found } from "@distri/core/database/protocol/Documents"
import * as Effect from "effect/Effect"
import { fromLocalReplica, type Job, Jobs } from "../../storage/collections.ts"
import { earliestFirst } from "../outcomes.ts"
import { groupOf, inTurns, priorities } from "./Lanes.ts"
import type { Limits } from "../controls.ts"
import type { ControlsView } from "../controlsView.ts"
import { countByGroup, type QueueView } from "../queueView.ts"

/** The first due jobs of a lane. */
interface Head {
  readonly lane: string
  readonly jobs: ReadonlyArray<Found<Job>>
  /** Whether the lane has further due jobs that its group may start. */
  readonly hasMore: boolean
  /** Lets the lane sleep, if it has no further due job. Call it once `jobs` are claimed. */
  readonly onClaimed: () => void
}

export interface Plan {
  /** In the order of their turns. Every prefix keeps the limits too. */
  readonly jobs: ReadonlyArray<Found<Job>>
  readonly onClaimed: (jobs: ReadonlyArray<Found<Job>>) => void
}

interface Options {
  readonly documents: Documents
  readonly controls: ControlsView
  readonly view: QueueView
  readonly groupLimits: Limits
  /** By priority: the lane that was served last. */
  readonly turns: ReadonlyArray<string>
}

/** Returns a function that reads up to `limit` jobs of a lane, of whose group `planned` jobs are chosen already. */
const makeReadHead = ({ controls, documents, groupLimits, view }: Options) => {
  const { claimed, lanes } = view
  const { version } = lanes
  const running = countByGroup(groupLimits.running === undefined ? [] : claimed.all.values())
  return (lane: string, limit: number, planned: number) => {
    const group = groupOf(lane)
    const room = controls.roomOf(group, groupLimits, running.get(group) ?? 0)
    const nowMs = controls.clock.now()
    if (room.jobs === 0) lanes.rest(lane, version, nowMs + room.waitMs)
    if (room.jobs <= planned) return Effect.undefined
    const count = Math.min(limit, room.jobs - planned)
    const filter = { state: "pending", lane, claim: { $exists: false } }
    const reading = documents.read(
      { collection: Jobs.collection, filter, sort: earliestFirst },
      { ...fromLocalReplica, limit: count + 1 }
    )
    return Effect.map(reading, (page): Head | undefined => {
      const found = page.found as ReadonlyArray<Found<Job>>
      const due = found.filter(({ document }) => document.at.getTime() <= nowMs)
      // A page also ends at its limit of bytes.
      const isAllDue = due.length === found.length
      const hasMoreDue = due.length > count || (isAllDue && page.next !== undefined)
      const onClaimed = () => {
        if (!hasMoreDue) lanes.rest(lane, version, found[due.length]?.document.at.getTime())
      }
      if (due.length === 0) return void onClaimed()
      const jobs = due.slice(0, count)
      return { lane, jobs, hasMore: hasMoreDue && planned + jobs.length < room.jobs, onClaimed }
    })
  }
}

/** Chooses up to `limit` jobs. It keeps the limits of groups, and the caller keeps those of the queue. */
export const make = Effect.fnUntraced(function* (options: Options, limit: number) {
  const readHead = makeReadHead(options)
  const jobs: Array<Found<Job>> = []
  const heads: Array<Head> = []
  const planned = new Map<string, number>()
  for (const priority of priorities) {
    const circle = options.view.lanes.circle(priority, options.turns[priority - 1] || undefined)
    const wanted = limit - jobs.length
    const own: Array<Head> = []
    while (own.length < wanted) {
      const lanes = take(circle, wanted - own.length)
      if (lanes.length === 0) break
      const each = Math.ceil(wanted / (own.length + lanes.length))
      const read = (lane: string) => readHead(lane, each, planned.get(groupOf(lane)) ?? 0)
      const found = yield* Effect.forEach(lanes, read, { concurrency: "unbounded" })
      own.push(...found.filter((head) => head !== undefined))
    }
    jobs.push(...inTurns(evenly(own)).slice(0, wanted))
    heads.push(...own)
    if (jobs.length === limit || own.some(({ hasMore }) => hasMore)) break
    for (const head of own) {
      const group = groupOf(head.lane)
      planned.set(group, (planned.get(group) ?? 0) + head.jobs.length)
    }
  }
  const onClaimed: Plan["onClaimed"] = (claimed) => {
    const all = new Set(claimed)
    for (const head of heads) if (all.has(head.jobs.at(-1)!)) head.onClaimed()
  }
  return { jobs, onClaimed } satisfies Plan as Plan
})

/** No lane gets more turns than one of which too few jobs were read. */
const evenly = (heads: ReadonlyArray<Head>) => {
  const turns = Math.min(...heads.map(({ hasMore, jobs }) => (hasMore ? jobs.length : Infinity)))
  return heads.map(({ jobs }) => jobs.slice(0, turns))
}

/** Unlike `Iterator.take`, it leaves the iterator open. */
const take = <A>(iterator: Iterator<A>, count: number) => {
  const items: Array<A> = []
  while (items.length < count) {
    const next = iterator.next()
    if (next.done) break
    items.push(next.value)
  }
  return items
}
