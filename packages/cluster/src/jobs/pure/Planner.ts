/**
 * Chooses the next jobs of a queue, from its waiting jobs, its limits and the time (WF95 to WF98).
 *
 * Priorities go first to last, and the lanes of one priority take turns (`Lanes.ts`). The planner does no I/O: it
 * yields the lanes that it has to see, and gets their first jobs. So a plan reads about as many jobs as it chooses,
 * however many wait (WF103).
 */
import { groupOf, inTurns, type Lanes, priorities, priorityOf } from "./Lanes.ts"
import type { Room } from "./Rate.ts"

export interface Job {
  readonly lane: string
  readonly dueMs: number
}

export interface Input {
  readonly nowMs: number
  /** The most jobs to choose. It includes the limits of the whole queue. */
  readonly limit: number
  readonly lanes: Pick<Lanes, "circle">
  /** By priority: the lane that was served last. */
  readonly turns: ReadonlyArray<string>
  readonly roomOf: (group: string) => Room
}

/** Asks for the earliest unclaimed jobs of a lane. */
export interface Read {
  readonly lane: string
  readonly limit: number
}

export interface Page<J> {
  readonly jobs: ReadonlyArray<J>
  /** Whether further jobs follow. A page may end before its limit. */
  readonly hasNext: boolean
}

/** A lane that has no job to start before `untilMs`, or none at all. With `after`, that holds once this job is claimed. */
export interface Rest<J> {
  readonly lane: string
  readonly untilMs: number | undefined
  readonly after?: J | undefined
}

export interface Plan<J> {
  /** In the order of their turns. Every prefix keeps the limits too. */
  readonly jobs: ReadonlyArray<J>
  readonly rests: ReadonlyArray<Rest<J>>
}

export type Planning<J, A = Plan<J>> = Generator<ReadonlyArray<Read>, A, ReadonlyArray<Page<J>>>

/** The first due jobs of a lane. */
interface Head<J> {
  readonly jobs: ReadonlyArray<J>
  /** Whether the lane has further due jobs that its group may start. */
  readonly hasMore: boolean
}

export function* plan<J extends Job>(input: Input): Planning<J> {
  const [jobs, rests]: [Array<J>, Array<Rest<J>>] = [[], []]
  for (const priority of priorities) {
    const wanted = input.limit - jobs.length
    const heads = yield* readHeads(input, priority, wanted, countByGroup(jobs), rests)
    // No lane gets more turns than one of which too few jobs were read.
    const turns = Math.min(...heads.map((head) => (head.hasMore ? head.jobs.length : Infinity)))
    jobs.push(...inTurns(heads.map((head) => head.jobs.slice(0, turns))).slice(0, wanted))
    if (jobs.length === input.limit || turns < Infinity) break
  }
  return { jobs, rests }
}

/** The turns of the next plan, once `jobs` are claimed. */
export const turnsAfter = (jobs: ReadonlyArray<Job>, turns: ReadonlyArray<string>) =>
  priorities.map(
    (priority) =>
      jobs.findLast(({ lane }) => priorityOf(lane) === priority)?.lane ?? turns[priority - 1] ?? ""
  )

export const countByGroup = (
  jobs: Iterable<{ readonly lane?: string }>
): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>()
  for (const { lane = "" } of jobs) counts.set(groupOf(lane), (counts.get(groupOf(lane)) ?? 0) + 1)
  return counts
}

/** Reads lanes in turn, until `wanted` of them have a due job. `planned` counts the jobs of higher priorities. */
function* readHeads<J extends Job>(
  { lanes, nowMs, roomOf, turns }: Input,
  priority: number,
  wanted: number,
  planned: ReadonlyMap<string, number>,
  rests: Array<Rest<J>>
): Planning<J, ReadonlyArray<Head<J>>> {
  const circle = lanes.circle(priority, turns[priority - 1] || undefined)
  const heads: Array<Head<J>> = []
  while (heads.length < wanted) {
    const open: Array<{ lane: string; free: number }> = []
    while (heads.length + open.length < wanted) {
      const lane = circle.next().value
      if (lane === undefined) break
      const room = roomOf(groupOf(lane))
      const free = room.jobs - (planned.get(groupOf(lane)) ?? 0)
      if (room.jobs === 0) rests.push({ lane, untilMs: nowMs + room.waitMs })
      else if (free > 0) open.push({ lane, free })
    }
    if (open.length === 0) break
    const each = Math.ceil(wanted / (heads.length + open.length))
    // One more job tells when the lane is due next.
    const pages = yield open.map(({ free, lane }) => ({ lane, limit: Math.min(each, free) + 1 }))
    for (const [at, { free, lane }] of open.entries()) {
      const page = pages[at]!
      const due = page.jobs.filter(({ dueMs }) => dueMs <= nowMs)
      const jobs = due.slice(0, Math.min(each, free))
      const hasMoreDue =
        due.length > jobs.length || (due.length === page.jobs.length && page.hasNext)
      if (!hasMoreDue)
        rests.push({ lane, untilMs: page.jobs[due.length]?.dueMs, after: jobs.at(-1) })
      if (jobs.length > 0) heads.push({ jobs, hasMore: hasMoreDue && jobs.length < free })
    }
  }
  return heads
}
