/** What a cloud of `app.ts` goes through: 0.6.0 runs `write`, and a later release starts twice. */
import { Client, Database, ListJobs, ListSchedules, SteerSchedule } from "distri"
import { Array, Effect } from "effect"
import * as assert from "node:assert/strict"
import { becomes, fails, has, patiently, reaches, same, settled } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { add, compareByClient, contentsOf, storedIn } from "../shared/documents.ts"
import type { StoredCollection } from "../shared/documents.ts"
import { traceOf } from "../shared/traces.ts"
import { AddResults, yearMs, DeleteCustomer, Edit, EraseOrder, PlanReports } from "./app.ts"
import { SaveOrder } from "./app.ts"

const due = new Date("2100-01-01T00:00:00Z")

const saveOrder = (_id: string, customerId: string, cents: number) =>
  Client.use((client) => {
    const options = { ...patiently, idempotencyKey: `${_id} ${cents}` }
    return client.call(SaveOrder, { _id, customerId, cents, due }, options)
  })

const keyedOrder = saveOrder("1", "ada", 100)

const edit = (id: string, text: string, waitMs: number) => call(Edit, { id, text, waitMs })

const resultIds = Effect.map(storedIn("results"), (all) => all.map(({ _id }) => _id))

const pendingPages = Effect.map(
  call(ListJobs, { queue: "indexings", state: "pending" }),
  ({ jobs }) => jobs
)

const distantDueMs = Effect.map(pendingPages, (jobs) =>
  jobs.find(({ id }) => id === "distant")!.at.getTime()
)

const schedules = Effect.map(
  call(ListSchedules, { queue: "reports" }),
  ({ schedules }) => schedules
)

/** The collections that no background work changes. */
const readCollections = Effect.gen(function* () {
  const { documents } = yield* Client
  const collections: Record<string, StoredCollection> = {}
  for (const name of ["customers", "orders", "totals", "order-history", "pins"]) {
    const definition = yield* documents.describe!(name, patiently)
    collections[name] = {
      documents: yield* contentsOf(documents, name),
      definition
    }
  }
  return collections
})

/** Some of it goes into a snapshot. Kill the node as soon as this returns, because nothing holds up the bound. */
export const write = Effect.gen(function* () {
  const receipt = yield* keyedOrder
  yield* saveOrder("2", "bob", 20)
  yield* saveOrder("3", "ada", 3)
  yield* call(PlanReports, undefined)
  yield* call(AddResults, { monitorId: "a", first: 1, last: 8 })
  yield* becomes("the results", resultIds, ["a1", "a6", "a7", "a8"])
  yield* edit("distant", "first", 80 * yearMs)
  yield* edit("running", "first", 0)
  const page = yield* traceOf("page running", 1)
  yield* (yield* Database).integrity?.writeSnapshot ?? Effect.void

  yield* saveOrder("1", "ada", 150)
  yield* call(EraseOrder, "3")
  const lines = {
    running: yield* traceOf("schedule running", 1),
    ticking: yield* traceOf("schedule ticking", 4),
    page
  }
  for (const text of ["second", "third"]) yield* edit("running", text, 1000)
  for (const text of ["first", "second", "third"]) yield* edit("waiting", text, 120_000)
  const stored = {
    receipt,
    lines,
    distantDueMs: yield* distantDueMs,
    collections: yield* readCollections
  }
  yield* call(AddResults, { monitorId: "b", first: 1, last: 8 })
  return stored
})

export type Stored = Effect.Success<typeof write>

/** Only reads, so it also passes while writes are held. */
export const isUnchanged = Effect.fnUntraced(function* (stored: Stored) {
  yield* compareByClient(stored.collections)
  same("when the distant job is due", yield* distantDueMs, stored.distantDueMs)
  has("the schedules", yield* schedules, [
    { id: "owned", everyMs: 366 * 86_400_000, group: "blue", isPaused: false },
    { id: "paused", cron: "0 6 29 2 *", zone: "Europe/Berlin", isPaused: true, nextAt: undefined },
    { id: "running", cron: "*/2 * * * * *", zone: "UTC", group: "red", isPaused: false },
    { id: "ticking", everyMs: 2000, group: "red", isPaused: false }
  ])
})

/** Each job has run both steps once, with one idempotency key, before the next began. Returns a word for each job. */
const jobsIn = (
  subject: string,
  lines: ReadonlyArray<string>,
  before: ReadonlyArray<string> = []
) => {
  same(`the stored steps of ${subject}`, lines.slice(0, before.length), before)
  const pairs = Array.chunksOf(lines, 2).filter(({ length }) => length === 2)
  for (const [begin, end] of pairs) same(subject, end, begin.replace(/^begin /, "end "))
  return pairs.map(([begin]) => begin.split(" ")[1]!)
}

/** The schedule goes on, runs for no time twice, and makes up only for the latest time that it has missed. */
const scheduleGoesOn = Effect.fnUntraced(function* (id: "running" | "ticking", stored: Stored) {
  const subject = `schedule ${id}`
  const sinceMs = Date.now()
  const hasNew = (lines: ReadonlyArray<string>) =>
    jobsIn(subject, lines).some((time) => Date.parse(time) > sinceMs)
  const lines = yield* settled(traceOf(subject), hasNew)
  assert.ok(hasNew(lines), `the ${subject} has not gone on: ${lines}`)
  const times = jobsIn(subject, lines, stored.lines[id])
  same(`the times of the ${subject}`, times, [...new Set(times)].toSorted())
  const gapsMs = times.slice(1).map((time, index) => Date.parse(time) - Date.parse(times[index]!))
  assert.ok(Math.max(...gapsMs) > 60_000, `the ${subject} has made up for every missed time`)
})

const textsOf = (id: string, before?: ReadonlyArray<string>) =>
  Effect.map(traceOf(`page ${id}`), (lines) => jobsIn(`page ${id}`, lines, before))

const hasFinished = Effect.fnUntraced(function* (stored: Stored) {
  yield* becomes("the pending pages", pendingPages, [])
  same("the page running", yield* textsOf("running", stored.lines.page), ["first", "third"])
  same("the page waiting", yield* textsOf("waiting"), ["third"])
  same("the page distant", yield* textsOf("distant"), ["third"])

  yield* scheduleGoesOn("running", stored)
  yield* scheduleGoesOn("ticking", stored)
  const remaining = ["paused", "running", "ticking"].map((id) => ({ id, isPaused: false }))
  yield* reaches("the schedules", schedules, remaining)

  yield* becomes("the results", resultIds, ["a1", "a7", "a8", "a9", "b6", "b7", "b8"])
  yield* becomes("the orders", storedIn("orders"), [
    { _id: "1", customerId: "ada", cents: 170, due }
  ])
  yield* becomes("the totals", storedIn("totals"), [{ _id: "ada", cents: 170 }])

  const history = Client.use(({ documents }) => contentsOf(documents, "order-history"))
  const kept = stored.collections["order-history"]!.documents.filter(
    ({ document }) => (document as { tenant: string }).tenant === "ada"
  )
  const changes = [{ field: "cents", before: 150, after: 170 }]
  yield* reaches("the history", history, [...kept, { document: { documentId: "1", changes } }])
})

/** Builds on the stored data with new writes, and waits for the work that was under way. */
export const firstStart = Effect.fnUntraced(function* (stored: Stored) {
  same("the receipt", yield* keyedOrder, stored.receipt)
  yield* isUnchanged(stored)
  // A direct write would skip the trigger.
  yield* fails("InvalidCommand", add("orders", { _id: "4", customerId: "ada", cents: 4, due }))
  yield* becomes("the results", resultIds, ["a1", "a6", "a7", "a8", "b6", "b7", "b8"])

  // The first offer has stored the deadline, 19 years after the job is due.
  yield* edit("distant", "second", 99 * yearMs)
  same("the deadline", yield* distantDueMs, stored.distantDueMs + 19 * yearMs)
  yield* edit("distant", "third", 0)

  same("the jobs of the paused schedule", yield* traceOf("schedule paused"), [])
  yield* call(SteerSchedule, { queue: "reports", id: "paused", action: "resume" })
  yield* saveOrder("1", "ada", 170)
  yield* call(AddResults, { monitorId: "a", first: 9, last: 9 })
  // The customer takes an order, a total, a history and a schedule with it.
  yield* call(DeleteCustomer, "bob")
  yield* hasFinished(stored)
})

export const secondStart = Effect.fnUntraced(function* (stored: Stored) {
  same("the receipt", yield* keyedOrder, stored.receipt)
  yield* hasFinished(stored)
})
