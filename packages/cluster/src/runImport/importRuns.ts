/**
 * Moves all old runs into the journal, and reports the progress (WF41). Any number of nodes may do so at once.
 *
 * A node of 0.6.0 may still execute a step of an old run. Once that node has applied language 4 or later, it starts no further
 * step, and moves the run itself when the step has ended. So a run in a step is left to the owner of its shard (WF40).
 * If the shard has no owner, no step can store its result any more, and a later owner starts none.
 */
import { Database } from "@distri/database/node/Database"
import type { Query } from "@distri/store/query/Query"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { MessageReads } from "../entities/messageReads.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import {
  fromLocalReplica,
  isTransient,
  Leases,
  Locks,
  open,
  type Request,
  retryTransient
} from "../storage/collections.ts"
import { messageOf } from "../storage/envelopes.ts"
import type { Store } from "../workflows/store.ts"
import { type OldRun, runOf } from "./conversion.ts"
import * as MoveRun from "./moveRun.ts"

export interface Options {
  /** Finds the requests of all old runs. */
  readonly query: Query
  /** The address in the leases of this node. */
  readonly address: string
  readonly ownership: Ownership
  readonly reads: MessageReads
  readonly store: Store
}

interface Progress {
  moved: number
  /** Why the latest pass has left a run behind. */
  obstacle: string | undefined
}

const concurrency = 32
const pauseMs = 250
const reportEveryMs = 10_000

/** Imports all runs, before this node registers as a runner. */
export const atStart = Effect.fnUntraced(function* (options: Options) {
  const { documents } = yield* Database
  const progress: Progress = { moved: 0, obstacle: "the database accepts no writes" }
  // The registration would end the previous lease of this node too, but the import would wait for it to expire.
  const endLease = documents.execute({
    _tag: "DeleteDocuments",
    collection: Leases.collection,
    filter: { address: options.address }
  })
  yield* Effect.raceFirst(Effect.orDie(retryTransient(endLease)), report(progress))
  const moved = yield* importAll(options)
  yield* Effect.logInfo(
    `all stored workflow runs are converted to the current format, ${moved} of them by this node`
  )
})

/** Returns how many runs this node has moved. If it cannot convert a run, it fails after moving the others. */
export const importAll = Effect.fnUntraced(function* (options: Options) {
  const progress: Progress = { moved: 0, obstacle: undefined }
  const pass = yield* makePass(options, progress)
  yield* Effect.forkScoped(report(progress))
  while (true) {
    const { failures, isEmpty, obstacle } = yield* retryTransient(pass).pipe(Effect.orDie)
    if (isEmpty) return progress.moved
    if (failures.size > 0) return yield* Effect.fail(refusalOf([...failures]))
    progress.obstacle = obstacle
    if (obstacle !== undefined) yield* Effect.sleep(pauseMs)
  }
}, Effect.scoped)

/** Never completes. */
const report = (progress: Progress) =>
  Effect.suspend(() =>
    progress.obstacle === undefined
      ? Effect.logInfo(
          `converting stored workflow runs to the current format: ${progress.moved} so far`
        )
      : Effect.logWarning(
          `background work on this node waits for the conversion of stored workflow runs: ${progress.obstacle}`
        )
  ).pipe(Effect.delay(reportEveryMs), Effect.forever)

const refusalOf = ([first, ...others]: ReadonlyArray<string>) =>
  new Error(
    `a stored workflow run cannot be converted to the current format${others.length > 0 ? `, nor can ${others.length} more` : ""}: ${first}. The run is unchanged. Distri 0.6.0 starts despite it, so run that release, and report this error`
  )

const nameOf = ({ executionId, workflow }: OldRun) => `the run ${executionId} of ${workflow}`

/** Returns an effect that tries to move each run. */
const makePass = Effect.fnUntraced(function* (options: Options, progress: Progress) {
  const { documents, host } = yield* Database
  const move = yield* MoveRun.make(options)
  const findOwners = yield* makeFindOwners(options.ownership)

  return Effect.gen(function* () {
    // From here on, nodes of 0.6.0 start no step of an old run.
    yield* host!.enableLanguageFloor
    // Before the runs are read, so that they include all that a former owner has stored.
    const ownerOf = yield* findOwners
    const failures = new Set<string>()
    let obstacle: string | undefined
    let isEmpty = true

    const tryMove = (run: OldRun) =>
      move(run, ownerOf).pipe(
        Effect.map((outcome) => {
          if (outcome._tag === "Moved") progress.moved++
          if (outcome._tag === "Changed") obstacle ??= `${nameOf(run)} keeps changing`
          if (outcome._tag === "InStep")
            obstacle = `${nameOf(run)} is in a step on ${outcome.owner}; wait until the step ends, or stop that node`
        }),
        Effect.catchIf(
          (error) => isTransient(error) || error._tag === "DatabaseFull",
          ({ message }) => Effect.sync(() => void (obstacle = message))
        ),
        Effect.catchCause((cause) =>
          Effect.sync(() => void failures.add(`${nameOf(run)}: ${messageOf(cause)}`))
        )
      )

    let cursor: string | undefined
    do {
      const page = yield* documents.read(options.query, {
        ...fromLocalReplica,
        limit: 1000,
        cursor
      })
      const runs = new Map<string, OldRun>()
      for (const request of page.found.map(({ document }) => document as Request)) {
        const run = Result.try(() => runOf(request))
        if (Result.isSuccess(run)) runs.set(run.success.entity, run.success)
        else failures.add(`the request ${request._id} to ${request.entityType}: ${run.failure}`)
        isEmpty = false
      }
      // Nodes that start together would otherwise compete for the same run.
      yield* Effect.forEach(yield* Random.shuffle(runs.values()), tryMove, { concurrency })
      cursor = page.next
    } while (cursor !== undefined)
    return { failures, obstacle, isEmpty }
  })
})

/** Returns an effect that reads which other node owns each shard. */
const makeFindOwners = Effect.fnUntraced(function* (ownership: Ownership) {
  const [locks, leases] = [yield* open(Locks), yield* open(Leases)]
  const all = { ...fromLocalReplica, limit: 1000 }

  return Effect.gen(function* () {
    // The locks are read first. So the lease of a lock is missing only if it has ended.
    const leaseByShard = new Map<string, string>()
    for (const { document } of yield* Stream.runCollect(locks.stream({}, all)))
      leaseByShard.set(document._id, document.lease)
    const nodeByLease = new Map<string | undefined, string>()
    for (const { document } of yield* Stream.runCollect(leases.stream({}, all)))
      nodeByLease.set(document._id, document.address.replace(/:0$/, ""))
    nodeByLease.delete(ownership.lease()?.id)
    return (shard: string) => nodeByLease.get(leaseByShard.get(shard))
  })
})
