/** The operator's reads and writes. They use only the public API. */
import { Client, ListJobs } from "distri"
import { PostgresEngine } from "distri/postgres"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import * as path from "node:path"
import { patiently, temporaryFolder } from "../api/support.ts"
import { Offer, type Place, type QueueName, queueNames } from "./app.ts"

/** Returns a new folder with the contents of an archive in `folder`. */
export const unpack = (folder: string, name: string) => {
  const target = temporaryFolder()
  execFileSync("tar", [
    "--no-same-owner",
    "-xzf",
    path.join(folder, `${name}.tar.gz`),
    "-C",
    target
  ])
  return target
}

/** A node allocates whole segments, so small ones keep the archive small. */
export const inFolder = (folder: string): Place => ({
  data: path.join(folder, "data"),
  log: { segmentBytes: 256 * 1024 }
})

export const schema = "record"
export const onPostgres = (url: string): Place => ({
  engine: PostgresEngine.layer({ url, schema })
})

export const offer = (queue: QueueName, job: string, priority: 1 | 3 | 5 = 3) =>
  Client.use(({ call }) => call(Offer, { queue, job, priority }, patiently))

export const storedIn = Effect.fnUntraced(function* (collection: string) {
  const { documents } = yield* Client
  const { found } = yield* documents.read(
    { collection, sort: [["_id", 1]] },
    { ...patiently, limit: 200 }
  )
  return found.map(({ document }) => document)
})

/** The lines of each queue's trace. */
export const traces = Effect.map(
  storedIn("traces"),
  (documents) =>
    Object.fromEntries(documents.map(({ _id, lines }) => [_id, lines])) as {
      readonly [Name in QueueName]?: ReadonlyArray<string>
    }
)

/** The pending jobs of each queue, by id. */
export const pending = Effect.gen(function* () {
  const { call } = yield* Client
  const lists = yield* Effect.forEach(queueNames, (queue) =>
    Effect.map(call(ListJobs, { queue, state: "pending" }, patiently), ({ jobs }) => [
      queue,
      jobs.toSorted((a, b) => a.id.localeCompare(b.id))
    ])
  )
  return Object.fromEntries(lists)
})

const paused = (id: string, priority?: number) => ({
  id,
  group: id[0],
  priority,
  waitsFor: "paused"
})

/** The jobs that must wait until they are resumed. */
export const pausedJobs = {
  mails: [paused("a1", 5), paused("a2"), paused("a3"), paused("b1"), paused("b2"), paused("c1", 1)],
  imports: [paused("a1")]
}

/** The jobs that must wait for a day. */
export const timedJobs = {
  reports: [{ id: "a4", waitsFor: "rate" }],
  tags: [{ id: "a4", group: "a", waitsFor: "rate" }],
  hooks: [
    { id: "a1", attempts: 1 },
    { id: "a2", attempts: 0, waitsFor: "rate" }
  ]
}
