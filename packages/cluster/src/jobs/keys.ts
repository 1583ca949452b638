/**
 * Runs the jobs under one key one after the other (WF23). They form a _line_, of which only the _head_ is pending,
 * so a worker needs to know nothing of keys. A head that is given up holds its line.
 *
 *   queued --first in its line--> pending --> completed
 *                                  |   ^
 *                                  v   | retry
 *                                  failed
 *
 * An offer only adds a queued job, and so conflicts with nothing. One write, `advance`, gives a line its head, and may
 * be repeated at any time. A worker sends it with the outcome of a head. Whatever else leaves a line without a head,
 * each runner sees it in the changes of its replica, and sends that write.
 */
import { Database } from "@distri/database/node/Database"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import type { Change } from "@distri/store/watch/Change"
import * as Effect from "effect/Effect"
import * as Iterable from "effect/Iterable"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import {
  createIndex,
  fromLocalReplica,
  isTransient,
  type Job,
  jobIndexes,
  Jobs,
  open,
  retryTransient
} from "../storage/collections.ts"
import type { Commit } from "../storage/groupCommit.ts"
import { followJobs } from "./changes.ts"

const { collection } = Jobs
const keysPerPass = 200

/** By the alphabet, `completed` < `failed` < `pending` < `queued`. So a head comes first, if the line has one. */
export const firstInLine = (key: string) => ({
  collection,
  filter: { key, state: { $gte: "failed" } },
  sort: [
    ["state", 1],
    ["offeredAt", 1],
    ["position", 1]
  ] as const
})

/** Makes the first job of the line pending, if it is queued. It is never refused. */
export const advance = (key: string, changes?: Pick<Operators, "max">): SingleOperation => ({
  _tag: "UpdateDocuments",
  ...firstInLine(key),
  limit: 1,
  min: { state: "pending" },
  ...changes
})

/** The key whose head this is, if any. */
const keyHeldBy = (job: Job | undefined) =>
  job?.state === "pending" || job?.state === "failed" ? job.key : undefined

/** Keeps `keys` to those whose line may lack a head. */
const note = (keys: Set<string>, change: Change): void => {
  const before = change.before?.document as Job | undefined
  const after = change.after?.document as Job | undefined
  const [held, holds] = [keyHeldBy(before), keyHeldBy(after)]
  if (holds !== undefined) keys.delete(holds)
  else if (held !== undefined) keys.add(held)
  else if (after?.state === "queued") keys.add(after.key!)
}

/** Gives a head to each line that lacks one, until the scope closes. */
export const keepLinesMoving = Effect.fnUntraced(function* (commit: Commit) {
  const database = yield* Database
  const { documents } = database
  const jobs = yield* open(Jobs)
  const keys = new Set<string>()
  const hasWork = Latch.makeUnsafe(true)
  let hasMissedChanges = true
  yield* followJobs({
    onChange: (change) => {
      note(keys, change)
      if (keys.size > 0) hasWork.openUnsafe()
    },
    onMissed: () => {
      hasMissedChanges = true
      hasWork.openUnsafe()
    }
  })

  const sort = [
    ["queue", 1],
    ["at", 1],
    ["position", 1]
  ] as const
  const findAllKeys = Stream.runForEach(
    jobs.stream({ filter: { state: "queued" }, sort }, { ...fromLocalReplica, limit: 1000 }),
    ({ document }) => Effect.sync(() => keys.add(document.key!))
  )

  const giveHead = Effect.fnUntraced(function* (key: string) {
    // A change that is noted during the read puts the key back.
    keys.delete(key)
    const { found } = yield* documents.read(firstInLine(key), { ...fromLocalReplica, limit: 1 })
    if (found[0]?.document["state"] === "queued")
      yield* commit({ checks: [], operations: [advance(key)], length: 0 })
  })

  const pass = Effect.gen(function* () {
    if (hasMissedChanges) {
      hasMissedChanges = false
      yield* findAllKeys
    }
    if (keys.size > 0) yield* retryTransient(createIndex(database, jobIndexes.line))
    while (keys.size > 0) {
      const some = Array.from(Iterable.take(keys, keysPerPass))
      yield* Effect.forEach(some, giveHead, { concurrency: "unbounded", discard: true })
    }
  })

  yield* Effect.all([hasWork.await, hasWork.close, pass]).pipe(
    Effect.catch((error) => {
      hasMissedChanges = true
      const report = isTransient(error)
        ? Effect.void
        : Effect.logError(`jobs with a key cannot start: ${error.message}`)
      return Effect.andThen(report, Effect.delay(hasWork.open, isTransient(error) ? 500 : 10_000))
    }),
    Effect.forever,
    Effect.forkScoped
  )
})
