/**
 * Shows and deletes the signals whose run does not exist (WF138). A signal may come before its run, so its sender
 * cannot be told of a wrong key. An operator sees it as a held message, whose id is that of its mark (`markOrphan`).
 */
import { Masker } from "@distri/features/monitoring/failures/Masker"
import type { HeldMessage } from "@distri/features/admin/services/Work"
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Effect from "effect/Effect"
import { fromLocalReplica, ignoreObsolete } from "../storage/collections.ts"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { asText, dateOf } from "../storage/envelopes.ts"
import { notFound, refuse } from "../storage/lookups.ts"
import { secretsOfStep } from "../storage/values.ts"
import { type Exit, outcomeOfExit } from "./outcomes.ts"
import * as Removal from "./removal.ts"
import * as Store from "./store.ts"

/** The mark of an earlier release names no run. */
type Mark = Pick<Store.Run, "_id" | "at"> & Partial<Pick<Store.Run, "id" | "workflow">>

const together = { concurrency: 100 }
const cause =
  "this signal waits for a run that does not exist; start the run, or delete the signal if its key is wrong or its run was deleted"

const show = (mark: Mark, signals: ReadonlyArray<Store.Step>): HeldMessage => {
  const masker = new Masker()
  masker.add(secretsOfStep(signals[0]!))
  const outcome = outcomeOfExit(JsonMarks.parse(signals[0]!.exit!) as Exit)
  return {
    id: mark._id.replace(/(.*)\?/, "signal-$1"),
    entityType: workflowPrefix + (mark.workflow ?? "unknown"),
    entityId: mark.id ?? "unknown",
    tag: signals.map(({ name }) => name).join(", "),
    state: "waiting",
    payload: masker.text(asText(outcome.cause ?? outcome.value, masker)),
    sentAt: dateOf(mark.at),
    cause
  }
}

/** Whether the id of a held message means signals. `Workflow/NAME` means all of that workflow. */
export const meansSignals = (id: string): boolean =>
  id.startsWith("signal-") || id.startsWith(workflowPrefix)

export const make = Effect.fnUntraced(function* (store: Store.Store) {
  const { documents } = yield* Database
  const { deleteOrphan } = yield* Removal.make
  /** None once the run has started. */
  const signalsOf = Effect.fnUntraced(function* ({ _id }: Mark) {
    const run = _id.slice(0, -1)
    if ((yield* store.getRun(run)) !== undefined) return []
    const journal = yield* store.journalOf(run)
    return journal.flatMap(({ document }) => (document.kind === "signal" ? document : []))
  })
  const deleteIfStale = Effect.fnUntraced(function* ({ document, rev: ifRev }: Found<Mark>) {
    if ((yield* signalsOf(document)).length > 0) return false
    const deletion = { collection: Store.runs, id: document._id, ifRev }
    yield* ignoreObsolete(documents.execute({ _tag: "DeleteDocument", ...deletion }))
    return true
  })
  const find = (id: string) =>
    id.startsWith(workflowPrefix)
      ? store.runsIn("orphan", { workflow: id.slice(workflowPrefix.length) })
      : Effect.map(store.getRun(`${id.replace("signal-", "")}?`), (mark) => (mark ? [mark] : []))

  return {
    /** Deletes the marks whose run has started, and returns how many. */
    deleteStale: (marks: ReadonlyArray<Found<Mark>>) =>
      Effect.map(Effect.filter(marks, deleteIfStale, together), ({ length }) => length),
    /** The oldest, and the number of all. */
    list: Effect.fnUntraced(function* (limit: number) {
      const marks = (yield* store.runsIn("orphan", {}, limit)).map(({ document }) => document)
      const signals = yield* Effect.forEach(marks, signalsOf, together)
      const held = marks.flatMap((mark, at) => (signals[at]![0] ? show(mark, signals[at]!) : []))
      if (marks.length < limit) return { held, count: held.length }
      const all = yield* documents.count(Store.runs, { state: "orphan" }, fromLocalReplica)
      return { held, count: held.length + Math.max(0, all - limit) }
    }),
    steer: Effect.fnUntraced(function* (id: string, action: "retry" | "delete") {
      const marks = yield* find(id)
      if (marks.length === 0) return yield* notFound(`message ${JSON.stringify(id)}`)
      if (action === "retry") return yield* refuse(cause)
      if ((yield* Effect.forEach(marks, deleteOrphan, together)).includes(false))
        return yield* refuse(`the message ${id} has just changed; look at it again`)
    })
  }
})
