/**
 * Lets the writes of a busy runner share log entries. Much of the cost of a write is for each entry, and replies
 * also share the checks of their fence. A write that finds the runner idle goes at once.
 */
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import { isTransient } from "./collections.ts"
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"

export interface Write {
  /** Operations that change nothing, but can refuse the batch. Equal objects are sent once. */
  readonly checks: ReadonlyArray<SingleOperation>
  readonly operations: ReadonlyArray<SingleOperation>
  /** The length of its JSON text. */
  readonly length: number
}

interface Waiting extends Write {
  readonly resume: (result: Effect.Effect<void, WriteError>) => void
}

const operationsMax = 100
/** A character takes up to six bytes, so this fits into an entry. */
const lengthMax = 128 * 1024
const inFlightMax = 2

/** Each write takes effect whole or not at all, whatever happens to the others. */
export type Commit = (write: Write) => Effect.Effect<void, WriteError>

export const make = Effect.gen(function* () {
  const { documents } = rawOf(yield* Database)
  const fork = yield* FiberSet.makeRuntime()
  const waiting: Array<Waiting> = []
  let inFlight = 0
  /** Whether the group that has ended last had several writes. */
  let wasShared = false
  let isClosed = false

  const execute = (group: ReadonlyArray<Write>) => {
    const checks = new Set(group.flatMap((write) => write.checks))
    const operations = [...checks, ...group.flatMap((write) => write.operations)]
    return Effect.asVoid(
      documents.execute(operations.length === 1 ? operations[0]! : { _tag: "Batch", operations })
    )
  }

  const commit = (group: ReadonlyArray<Waiting>): Effect.Effect<unknown> =>
    execute(group).pipe(
      Effect.catchIf(
        (error) => group.length > 1 && !isTransient(error),
        // A refused batch has changed nothing. Each write then gets its own answer.
        () =>
          Effect.asVoid(
            Effect.forEach(group, (write) => commit([write]), { concurrency: "unbounded" })
          )
      ),
      // Only the first answer resumes a caller.
      Effect.onExit((exit) =>
        Effect.sync(() => {
          wasShared = group.length > 1
          for (const { resume } of group) resume(exit)
        })
      ),
      Effect.exit
    )

  const commitNext = Effect.suspend(() =>
    waiting.length > 0 ? commit(takeGroup(waiting)) : Effect.void
  )
  // One entry wakes many writers, one after the other. The first would otherwise take a group for itself.
  const gatherAndCommit = Effect.andThen(Effect.yieldNow, commitNext)
  const drain = Effect.whileLoop({
    while: () => waiting.length > 0,
    body: () => (wasShared ? gatherAndCommit : commitNext),
    step: () => {}
  }).pipe(Effect.ensuring(Effect.sync(() => inFlight--)))

  // A writer that outlives the scope, such as the finalizer of a job, goes on by itself.
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const write of waiting.splice(0)) write.resume(execute([write]))
    })
  )

  const add: Commit = (write) =>
    Effect.callback((resume) => {
      if (isClosed) return resume(execute([write]))
      const entry = { ...write, resume }
      waiting.push(entry)
      if (inFlight < inFlightMax) {
        inFlight++
        fork(drain)
      }
      return Effect.sync(() => {
        const at = waiting.indexOf(entry)
        if (at >= 0) waiting.splice(at, 1)
      })
    })
  return add
})

/** Removes the first writes, as many as fit into one entry. */
const takeGroup = (waiting: Array<Waiting>) => {
  let [count, length] = [0, 0]
  const checks = new Set<SingleOperation>()
  const end = waiting.findIndex((write) => {
    for (const check of write.checks) checks.add(check)
    count += write.operations.length
    length += write.length
    return count + checks.size > operationsMax || length > lengthMax
  })
  return waiting.splice(0, end === -1 ? Infinity : Math.max(1, end))
}
