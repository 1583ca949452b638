/**
 * Starts the import of old workflow runs, and loads its code only if such runs exist (WF44).
 *
 * Release 0.1.0 stored a run as requests to an entity of Effect's cluster engine. So did later releases up to 0.6.0,
 * until the cloud enabled language 4. Nothing in this release executes these requests.
 */
import { Database } from "@distri/database/node/Database"
import { lazyModule } from "@distri/rpc/base/lazyModule"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { fromLocalReplica, type Request, Requests, retryTransient } from "../storage/collections.ts"
import { workflowPrefix } from "../storage/effectInternals.ts"
import type { Options } from "./importRuns.ts"

const importer = lazyModule(() => import("./importRuns.ts"))

/** The filter and the order match the index `state`. */
const query = {
  collection: Requests.collection,
  filter: { isPending: { $in: [false, true] }, entityType: { $prefix: workflowPrefix } },
  sort: ["isPending", "entityType", "finishedAt"].map((path) => [path, 1] as const)
}

/**
 * Returns when every old run is in the journal (WF41), and dies if a run cannot be converted (WF46).
 *
 * A node of 0.6.0 that lags behind the log can still store a start or a signal in the old format. These are imported
 * in the background, until the scope closes (WF45).
 */
export const start = Effect.fnUntraced(function* (options: Omit<Options, "query">) {
  const { barrier, documents } = yield* Database
  const arrived = yield* watchArrivals
  const hasOldRuns = Effect.suspend(() =>
    documents.read(query, { ...fromLocalReplica, limit: 1 })
  ).pipe(
    retryTransient,
    Effect.map(({ found }) => found.length > 0),
    Effect.orDie
  )
  const importIfAny = Effect.fnUntraced(function* (name: "atStart" | "importAll") {
    if (yield* hasOldRuns) yield* (yield* importer)[name]({ ...options, query })
  })

  yield* Effect.orDie(importIfAny("atStart"))
  // A listener learns of a change before a read can see it, so the barrier comes first.
  yield* Effect.all([arrived.await, arrived.close, retryTransient(barrier)]).pipe(
    Effect.andThen(importIfAny("importAll")),
    Effect.catch(({ message }) => Effect.logError(message)),
    Effect.forever,
    Effect.forkScoped
  )
})

/** Returns a latch that opens whenever a request of an old run may have been added. */
const watchArrivals = Effect.map(Database, ({ host }) => {
  const arrived = Latch.makeUnsafe()
  host!.onChanges({
    push: (_, changes) => {
      for (const each of changes)
        if (each.kind === "added" && each.collection === Requests.collection)
          if ((each.after!.document as Request).entityType.startsWith(workflowPrefix))
            arrived.openUnsafe()
    },
    reset: () => void arrived.openUnsafe()
  })
  return arrived
})
