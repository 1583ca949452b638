/* oxlint-disable no-restricted-globals -- fixed dates */
/** The pure rules of claims and of schedules, as tables. */
import { assert, it } from "@effect/vitest"
import { Lanes } from "../src/jobs/pure/Lanes.ts"
import * as Occurrence from "../src/jobs/pure/Occurrence.ts"
import * as Planner from "../src/jobs/pure/Planner.ts"
import * as Rate from "../src/jobs/pure/Rate.ts"
import { timesOf } from "../src/jobs/timing.ts"

interface Case {
  /** By lane, the due times of its jobs. It is now 10. */
  readonly lanes: Readonly<Record<string, ReadonlyArray<number>>>
  readonly limit: number
  readonly room?: Readonly<Record<string, number>>
  readonly turns?: ReadonlyArray<string>
}

const planOf = ({ lanes: waiting, limit, room = {}, turns = [] }: Case) => {
  const lanes = new Lanes()
  for (const lane of Object.keys(waiting)) lanes.wake(lane)
  const roomOf = (group: string) => ({ jobs: room[group] ?? Infinity, waitMs: 5 })
  const planning = Planner.plan<Planner.Job>({ nowMs: 10, limit, lanes, turns, roomOf })
  let [step, reads] = [planning.next(), 0]
  while (!step.done) {
    const pages = step.value.map(({ lane, limit }) => ({
      jobs: waiting[lane]!.slice(0, limit).map((dueMs) => ({ lane, dueMs })),
      hasNext: waiting[lane]!.length > limit
    }))
    reads += pages.flatMap(({ jobs }) => jobs).length
    step = planning.next(pages)
  }
  return { ...step.value, reads }
}

it.each<[string, Case, string]>([
  ["one lane goes by time", { lanes: { "3a": [1, 2, 3, 11] }, limit: 9 }, "3a1 3a2 3a3"],
  ["groups take turns", { lanes: { "3a": [1, 2, 3], "3b": [8, 9] }, limit: 4 }, "3a1 3b8 3a2 3b9"],
  ["the turns go on", { lanes: { "3a": [1], "3b": [2] }, limit: 1, turns: ["", "", "3a"] }, "3b2"],
  ["priorities go first", { lanes: { "3a": [1], "1b": [8, 9] }, limit: 2 }, "1b8 1b9"],
  ["a full group waits", { lanes: { "1a": [1], "3b": [2] }, limit: 2, room: { a: 0 } }, "3b2"],
  [
    "priorities share the room of a group",
    { lanes: { "1a": [1], "3a": [2, 3], "3b": [4] }, limit: 9, room: { a: 2 } },
    "1a1 3a2 3b4"
  ],
  [
    "no low priority passes unread jobs",
    { lanes: { "1a": [1, 2, 3, 4], "1b": [5], "3c": [6] }, limit: 4 },
    "1a1 1b5 1a2"
  ]
])("[WF95] [WF97] [WF98] in a plan, %s", (_, given, expected) => {
  assert.equal(
    planOf(given)
      .jobs.map(({ dueMs, lane }) => lane + dueMs)
      .join(" "),
    expected
  )
})

it("[WF103] a plan reads few jobs, and lets the lanes rest that have none to start", () => {
  const lanes = { "3a": Array(1000).fill(1), "3b": [40], "3c": [1], "3d": [2, 30] }
  const { reads, rests } = planOf({ lanes, limit: 4, room: { c: 0 } })
  assert.isBelow(reads, 8)
  assert.sameDeepMembers(
    rests.map(({ after, lane, untilMs }) => [lane, untilMs, after?.dueMs]),
    [
      ["3b", 40, undefined],
      ["3c", 15, undefined],
      ["3d", 30, 2]
    ]
  )
})

it.each([
  ["its own claim", 20, 100, [1, 2, 1, 3]],
  ["the claim into which it was merged", 25, 100, [1, 2, 2, 2]],
  ["nothing if no later claim is left", 31, 100, [1, 2, 2, 3]]
])("[WF109] a refund takes a job off %s", (_, at, windowMs, expected) => {
  const history: Array<Rate.Claim> = [
    [10, 1, 100],
    [20, 2, 400],
    [20, 2, 100],
    [30, 3, 100]
  ]
  assert.deepEqual(
    Rate.refund(history, at, windowMs).map(([, count]) => count),
    expected
  )
})

it.each<[string, Partial<Occurrence.Due>, number | undefined, number]>([
  ["a late step does not drift", { nowMs: 19 }, 13, 23],
  ["an open job skips it", { isPreviousOpen: true }, undefined, 23],
  ["overlap ignores an open job", { isPreviousOpen: true, overlap: "allow" }, 13, 23],
  ["an outage leaves the latest", { nowMs: 53 }, 53, 63],
  ["catching up leaves all", { nowMs: 53, catchUp: "all" }, 13, 23]
])("[WF112] of the occurrences of an interval, %s", (_, given, plannedMs, nextMs) => {
  const due = {
    dueMs: 13,
    nowMs: 13,
    overlap: "skip",
    catchUp: "once",
    isPreviousOpen: false
  } as const
  assert.deepEqual(Occurrence.step(Occurrence.interval(10, 3), { ...due, ...given }), {
    plannedMs,
    nextMs
  })
})

it.each([
  ["30 2 * * *", "2027-03-27T12:00Z", "03-28T01:30 03-29T00:30 03-30T00:30"],
  ["30 2 * * *", "2027-10-30T12:00Z", "10-31T00:30 11-01T01:30 11-02T01:30"],
  ["30 * * * *", "2027-10-31T00:00Z", "10-31T00:30 10-31T01:30 10-31T02:30"]
])("[WF112] %s in Berlin neither loses nor repeats a time after %s", (cron, from, expected) => {
  const { after } = timesOf({ cron, zone: "Europe/Berlin" })
  let ms = Date.parse(from)
  const times = [1, 2, 3].map(() => new Date((ms = after(ms))).toISOString().slice(5, 16))
  assert.equal(times.join(" "), expected)
})
