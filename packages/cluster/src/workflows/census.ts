/**
 * Counts the runs by workflow and state without a scan (WF54). The index is counted once, since an engine does that
 * entry by entry. From then on the counts follow the changes.
 */
import type { RunState } from "@distri/features/admin/services/Work"
import { Database } from "@distri/database/node/Database"
import type { Documents } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import { fromLocalReplica, Runs, valuesOf } from "../storage/collections.ts"
import * as Tally from "../storage/tally.ts"
import { wholeState } from "./shrunk.ts"
import * as Store from "./store.ts"

const openStates = ["running", "suspended", "waiting", "set-aside"]

export interface Count {
  readonly workflow: string
  readonly state: RunState
  readonly count: number
}

/** Makes an effect with the counts. A state may come twice. */
export const makeCounts = Effect.map(Tally.make(Store.runs, ["workflow", "state"]), (tally) =>
  Effect.map(tally, (groups) =>
    groups.flatMap(({ count, values: [workflow, state] }) =>
      state === "orphan" ? [] : [{ workflow, state: wholeState(state as string), count } as Count]
    )
  )
)

/** When the oldest run of the workflow that has not ended was started. `Infinity` if there is none. */
export const oldestOpenMsOf = (documents: Documents, workflow: string) =>
  Effect.map(
    documents.read(
      {
        collection: Store.runs,
        filter: { workflow, state: { $in: openStates } },
        sort: [["startedAt", 1]]
      },
      { ...fromLocalReplica, limit: 1 }
    ),
    ({ found }) => Number(found[0]?.document["startedAt"] ?? Infinity)
  )

/** Makes an effect with the same for all workflows. */
export const oldestOpenMs = Effect.map(Database, ({ documents }) =>
  valuesOf(documents, Runs, { workflow: { $gte: "" } }, "workflow", "state", "startedAt").pipe(
    Effect.flatMap(Effect.forEach((workflow) => oldestOpenMsOf(documents, workflow))),
    Effect.map((all) => Math.min(...all))
  )
)
