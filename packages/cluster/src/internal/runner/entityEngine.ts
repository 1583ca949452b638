/** Loads the engine of 0.1.0 if the cloud has not switched to the journal, or still has one of its runs (WF44). */
import { Database } from "@distri/core/database/node/Database"
import { lazyModule } from "@distri/core/lazyModule"
import * as Effect from "effect/Effect"
import { constTrue, identity } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import * as RunMessages from "../entities/runMessages.ts"
import type * as Seam from "../legacy/seam.ts"
import { fromLocalReplica, type Request, Requests, retryTransient } from "../storage/collections.ts"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { makeSwitch } from "../workflows/handover.ts"

const legacy = lazyModule(() => import("../legacy/seam.ts"))

/** Uses each part of the journal as it is. */
const none: Seam.EntityEngine = {
  ...RunMessages.none,
  layer: (journal) => Layer.effect(WorkflowEngine, journal),
  retention: identity,
  isEmpty: constTrue,
  deleteExpired: () => Effect.succeed(0),
  operator: Effect.succeed,
  storage: Effect.succeed,
  entities: identity
}

export const make = Effect.fnUntraced(function* (options: Omit<Seam.Options, "handover">) {
  const { documents, host } = yield* Database
  const handover = yield* makeSwitch
  const start = Effect.flatMap(legacy, (seam) => seam.make({ ...options, handover }))
  if (!handover.isMade()) return yield* start

  const mayHaveRuns = Latch.makeUnsafe()
  host!.onChanges({
    push: (_, changes) => {
      for (const each of changes)
        if (each.kind === "added" && each.collection === Requests.collection)
          if ((each.after!.document as Request).entityType.startsWith(workflowPrefix))
            mayHaveRuns.openUnsafe()
    },
    reset: () => void mayHaveRuns.openUnsafe()
  })
  const filter = { isPending: { $in: [false, true] }, entityType: { $prefix: workflowPrefix } }
  const sort = ["isPending", "entityType", "finishedAt"].map((path) => [path, 1] as const)
  const query = { collection: Requests.collection, filter, sort }
  const hasRuns = Effect.suspend(() =>
    documents.read(query, { ...fromLocalReplica, limit: 1 })
  ).pipe(
    retryTransient,
    Effect.map(({ found }) => found.length > 0),
    Effect.orDie
  )
  if (yield* hasRuns) return yield* start

  // A node that has not applied the switch may still start a run, and then die. `start` imports such a run.
  yield* Effect.all([mayHaveRuns.await, mayHaveRuns.close, Effect.sleep("1 second")]).pipe(
    Effect.andThen(hasRuns),
    Effect.repeat({ until: (has) => has }),
    Effect.andThen(start),
    Effect.forkScoped
  )
  return none
})
