/** A queue for tests, and ways to see what its jobs do and cost. */
import { Client, Database, ListJobs, SteerJobs } from "@distri/core"
import { Effect, Schedule, Schema } from "effect"
import { Queue } from "../src/index.ts"
import { Jobs } from "../src/storage/collections.ts"
import { eventually } from "./cloud.ts"

export class Mails extends Queue.make("mails", Schema.String, {
  maxAttempts: 3,
  retrySchedule: Schedule.exponential("200 millis")
}) {}

/** What handlers have told. */
export const makeDiary = () => {
  const lines: Array<string> = []
  return {
    lines,
    note: (line: string) => Effect.sync(() => void lines.push(line)),
    until: (count: number) => eventually(Effect.succeed(lines), ({ length }) => length >= count)
  }
}

export const untilJobs = (state: "pending" | "completed" | "failed", count: number) =>
  eventually(
    Client.use(({ call }) => call(ListJobs, { queue: Mails.queue, state })),
    ({ jobs }) => jobs.length === count
  ).pipe(Effect.map(({ jobs }) => jobs))

export const steer = (action: "cancel" | "retry" | "delete", id: string) =>
  Client.use(({ call }) => call(SteerJobs, { queue: Mails.queue, id, action }))

/** From now on, counts this node's reads of due jobs and its writes of jobs. */
export const countAccesses = Database.useSync(({ documents }) => {
  const counts = { reads: 0, writes: 0 }
  const { execute, read } = documents
  const countedRead: typeof read = (query, options) => {
    if (query.collection === Jobs.collection && query.filter?.["state"] === "pending")
      counts.reads += 1
    return read(query, options)
  }
  const countedExecute: typeof execute = (command, options) => {
    if (JSON.stringify(command).includes(Jobs.collection)) counts.writes += 1
    return execute(command, options)
  }
  Object.assign(documents, { read: countedRead, execute: countedExecute })
  return counts
})
