/** Decides which ended jobs are deleted: after `keepFinished` (WF10), and when space is short (WF51). */
import { Database } from "@distri/database/node/Database"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import { idsPerFilterMax, type Job, Jobs, valuesOf } from "../storage/collections.ts"
import type { Retention } from "../workflows/retention.ts"
import * as Sweep from "../storage/sweep.ts"
import { openStates } from "./stored.ts"

type EndState = "completed" | "failed"

const { collection } = Jobs
const order = ["at", "position"] as const

export type JobRetention = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (retention: Pick<Retention, "replayTest">) {
  const { barrier, documents } = yield* Database
  const sweep = yield* Sweep.make

  /** A job may have been retried, and even have ended again, since it was read. */
  const deleteUnchanged = (jobs: ReadonlyArray<Job>) =>
    Effect.forEach(
      Arr.chunksOf(jobs, idsPerFilterMax),
      (page) => {
        const _id = { $in: page.map((job) => job._id) }
        const $and = [{ state: { $nin: openStates } }, { at: { $lte: page.at(-1)!.at } }]
        return documents.execute({ _tag: "DeleteDocuments", collection, filter: { _id, $and } })
      },
      { concurrency: 4 }
    ).pipe(Effect.map((all) => Num.sumAll(all.map(({ matched }) => matched))))

  /** One range for each queue. */
  const rangesOf = <E>(state: EndState, mayGo: (job: Job) => Effect.Effect<boolean, E>) => {
    const visit = (page: ReadonlyArray<{ readonly document: Job }>) => {
      const jobs = page.map(({ document }) => document)
      return Effect.flatMap(Effect.filter(jobs, mayGo, { concurrency: 100 }), deleteUnchanged)
    }
    return Effect.map(valuesOf(documents, Jobs, { state }, "queue", ...order), (queues) =>
      queues.map((queue) => ({
        collection,
        filter: { state, queue },
        order,
        hasDates: true,
        visit
      }))
    )
  }

  /** None that a run may offer again, and none that holds the later jobs of its key (WF27). */
  const toDelete = (state: EndState) =>
    Effect.flatMap(retention.replayTest, (mayBeOfferedAgain) =>
      rangesOf(state, ({ at, key, run }) =>
        Effect.map(mayBeOfferedAgain(run, at.getTime()), (may) => !may && key === undefined)
      )
    )

  return {
    toDelete,
    /** A completed job has only its id left. If no caller has chosen that, no one will offer it again. */
    toDrop: Effect.map(
      rangesOf("completed", ({ isAnonymous }) => Effect.succeed(isAnonymous === true)),
      (ranges) => ranges.map((range) => ({ ...range, isFinal: true }))
    ),
    /** For `PersistedQueue.layerCleanup`. */
    deleteJobs: Effect.fnUntraced(function* (state: EndState, untilMs: number) {
      yield* barrier
      const pass = { beforeMs: untilMs + 1, hasNews: true }
      for (const range of yield* toDelete(state)) yield* sweep(range, pass)
    })
  }
})
