import { assert, it } from "@effect/vitest"
import { JobWait, pollMs } from "../../src/app/JobWait.ts"

const [second, minute, day] = [1000, 60_000, 86_400_000]

interface Item {
  readonly queue: string
  readonly id: string
  atMs: number
  /** A job with a period offers its successor under the same id. */
  readonly everyMs?: number
  readonly isSchedule?: true
}

/** Runs a wait against jobs that take no time. Returns the ids of those that have run, in order. */
const waitFor = (given: ReadonlyArray<Item>, withinMs?: number) => {
  const [wait, ran] = [new JobWait(withinMs), [] as Array<string>]
  let [items, nowMs] = [given.map((item) => ({ ...item })), 0]
  for (let polls = 0; polls < 1000; polls++) {
    const timed = items.map((item) => ({ catchUpMs: undefined, ...item, inMs: item.atMs - nowMs }))
    const idle = { attempts: 0, hasFailed: false, hasHitOutage: false, isRunning: false }
    const decision = wait.decide(
      timed.filter(({ isSchedule }) => !isSchedule).map((job) => ({ ...job, ...idle })),
      timed.filter(({ isSchedule }) => isSchedule)
    )
    if (decision._tag === "Done") return { ran, nowMs }
    nowMs += pollMs + (decision._tag === "Skip" ? decision.ms : 0)
    for (const item of items.filter(({ atMs }) => atMs <= nowMs)) {
      ran.push(item.id)
      item.atMs = nowMs + (item.everyMs ?? Infinity)
    }
    items = items.filter(({ atMs }) => atMs < Infinity)
  }
  throw new Error("the wait does not end")
}

const once = (id: string, atMs: number): Item => ({ queue: "reminders", id, atMs })
const probes = (count: number, more?: Partial<Item>) =>
  Array.from({ length: count }, (_, at): Item => {
    return { queue: "probes", id: `probe${at}`, atMs: 5 * second, everyMs: 5 * second, ...more }
  })

it("[SIM51] delayed jobs run in their order", () => {
  const { ran } = waitFor([once("expiry", 30 * day), once("reminder", day), once("mail", minute)])
  assert.deepStrictEqual(ran, ["mail", "reminder", "expiry"])
})

it.each([{}, { isSchedule: true }] as const)(
  "[SIM79] recurring work %j runs only a few times",
  (kind) => {
    const delays = Array.from({ length: 12 }, (_, at) => once(`late${at}`, minute * 3 ** at))
    const { ran } = waitFor([...probes(40, kind), ...delays])
    assert.includeMembers(ran, ["probe39", ...delays.map(({ id }) => id)])
    assert.isAtMost(ran.length, 4 * 40 + delays.length)
  }
)

it("[SIM80] a limited wait repeats recurring work, and leaves later jobs pending", () => {
  const { nowMs, ran } = waitFor([...probes(1), once("expiry", 2 * day)], day)
  assert.deepStrictEqual(ran, Array(12).fill("probe0"))
  assert.isBelow(nowMs, day)
})
