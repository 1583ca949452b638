/** Deletes documents that are beyond a bound, through the data path of `db` (KP4). */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import type { Document } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { Bounds } from "@distri/database/node/bounds/bounds"
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import type * as LocalMutations from "@distri/functions/node/LocalMutations"
import { asSystem } from "@distri/functions/System"
import { isTransient } from "../upgrades/rewriting.ts"
import { hasSamePosition } from "./groups.ts"

interface Failure {
  readonly document: Document
  readonly issue: string
}

/**
 * Deletes nothing if `record`, the stored bound, has changed. Returns the documents that it cannot delete. Halves a
 * mutation that fails, since it may just be too large.
 */
export const deleteUnchanged = Effect.fnUntraced(function* (
  run: LocalMutations.Run,
  definition: Any,
  record: Stored,
  all: ReadonlyArray<Stored>
): Effect.fn.Return<ReadonlyArray<Failure>, unknown> {
  const deleting = run("distri/Keep", asSystem(deleteAll(definition, record, all)))
  const exit = yield* Effect.exit(Effect.flatMap(deleting, Effect.fromResult))
  if (exit._tag === "Success") return exit.value
  const error = Object(Cause.squash(exit.cause))
  if (error.name === "InvariantViolation" || isTransient(error) || error._tag === "DatabaseFull")
    return yield* Effect.failCause(exit.cause)
  if (all.length === 1)
    return [{ document: all[0]!.document, issue: String(error.message ?? error) }]
  const halves = Arr.split(all, 2)
  return (yield* Effect.forEach(halves, (it) =>
    deleteUnchanged(run, definition, record, it)
  )).flat()
})

const filterOf = (some: ReadonlyArray<Stored>) => ({
  _id: { $in: some.map(({ document }) => document._id) }
})

const deleteAll = Effect.fnUntraced(function* (
  definition: Any,
  record: Stored,
  all: ReadonlyArray<Stored>
) {
  const [{ find, get }, write] = [yield* DbRead, yield* DbWrite]
  const { collection, declaredBound } = definition
  const refused: Array<Failure> = []
  if ((yield* get(Bounds, collection))?.rev !== record.rev) return refused
  const asRead = new Map(all.map(({ document }) => [document._id, document]))
  const found = yield* find(definition, { collection, filter: filterOf(all) })
  const unchanged = found.filter(({ document }) =>
    hasSamePosition(declaredBound!, document, asRead.get(document._id)!)
  )
  if (unchanged.length === 0) return refused
  const oneByOne = Effect.forEach(unchanged, ({ document }) =>
    write(definition, { _tag: "DeleteDocument", collection, id: document._id }).pipe(
      Effect.catchTags({
        ConditionFailed: ({ message: issue }) => Effect.succeed(refused.push({ document, issue })),
        // The cascade of an earlier one has deleted it.
        DocumentNotFound: () => Effect.void
      })
    )
  )
  yield* write(definition, {
    _tag: "DeleteDocuments",
    collection,
    filter: filterOf(unchanged)
  }).pipe(Effect.catchTag("ConditionFailed", () => oneByOne))
  return refused
})
