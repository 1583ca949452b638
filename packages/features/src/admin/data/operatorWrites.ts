/**
 * An operator's writes, as blocks of a mutation. They use `db` as the system. The types of a program keep its writes
 * within the schema, so these check their results instead (DA44), before any trigger gets them (TG17).
 */
import * as Effect from "effect/Effect"
import { InvalidCommand, InvalidDocument, RevisionMismatch } from "@distri/store/command/Refusal"
import { equals } from "@distri/store/value/Compare"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { completeUpdate } from "@distri/database/collection/defaults/completeUpdate"
import { RetiredDuplicate } from "@distri/database/node/upgrades/transitions"
import { DbRead } from "@distri/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/functions/DbWrite"
import { CurrentTransaction } from "@distri/functions/transaction/Transaction"
import { Operator, TriggerFailed } from "@distri/functions/transaction/triggers"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { type EditByFilter, EditRefused } from "../services/BulkEditServices.ts"
import { DocumentMisfit, type Edit } from "../services/EditServices.ts"
import { operatorHeader } from "../../triggers/TriggerServices.ts"
import { findIssues } from "./misfits.ts"
import { identify, type Origin, toStored, upgraded } from "./wholeDocuments.ts"

/** Names the request's operator to the triggers of `commit`, and gives the operator their failure. */
export const asOperator = <A, E>(commit: Effect.Effect<A, E>, how?: Omit<Operator, "name">) =>
  Effect.flatMap(CurrentRequest, ({ headers }) => {
    const name = headers?.[operatorHeader]?.slice(0, 100) || "unknown"
    return Effect.provideService(commit, Operator, { name, ...how })
  }).pipe(
    Effect.catchDefect((defect) =>
      Effect.die(
        defect instanceof TriggerFailed
          ? new InvalidCommand({ path: "", issue: defect.message })
          : defect
      )
    )
  )

/** An export or a backup may have the fields of another release, so any field passes there. */
const known = (origin: Origin, before: Fields = {}) => (origin === "operator" ? before : undefined)

/** A `DuplicateKey` would lose that advice on the wire. */
const writer = DbWrite.useSync(
  (write) => (definition: Collection.Any, operation: DbOperation) =>
    Effect.mapError(write(definition, operation), (error) =>
      error instanceof RetiredDuplicate
        ? new InvalidDocument({ path: "", issue: error.message })
        : error
    )
)

/** Runs the triggers of the writes in `block` only after it has succeeded. */
const thenTriggers = <A, E, R>(block: Effect.Effect<A, E, R>) =>
  Effect.flatMap(CurrentTransaction, (tx) =>
    Effect.provideService(block, DbWrite, tx.writeInTrigger.bind(tx)).pipe(
      Effect.tap(() => tx.triggerQueue.after(Effect.void))
    )
  )

export const toAdd = Effect.fnUntraced(function* (
  definition: Collection.Any,
  given: Fields,
  origin: Origin
) {
  const { identified, newId } = yield* identify(definition, given)
  const isNew = !("_id" in given)
  const whole = yield* toStored(definition, identified, origin, known(origin), isNew)
  const { _id, ...withoutId } = whole
  const document: Fields = isNew ? withoutId : whole
  const { collection } = definition
  return { _tag: "AddDocument", collection, document, ...(newId && { newId }) } as const
})

export const editOne = Effect.fnUntraced(function* (
  definition: Collection.Any,
  given: Edit,
  origin: Origin
) {
  const [{ get }, write] = [yield* DbRead, yield* writer]
  const { collection } = definition
  if (given._tag === "AddDocument") {
    const { id } = yield* write(definition, {
      ...given,
      ...(yield* toAdd(definition, given.document, origin))
    })
    return { matched: 0, modified: 1, id: id! }
  }
  const { ifRev, ...edit } = { ...given, collection } as typeof given & { ifRev?: LogIndex }
  const { id } = edit
  const stored = yield* get(definition, id)
  if (stored !== undefined && ifRev !== undefined && stored.rev !== ifRev)
    return yield* new RevisionMismatch({ collection, id, expected: ifRev, actual: stored.rev })
  if (edit._tag === "DeleteDocument")
    return yield* Effect.as(write(definition, edit), { matched: 1, modified: 1, id })

  const before = stored && (yield* upgraded(definition, stored.document))
  const matched = Number(stored !== undefined)
  if (edit.replace !== undefined) {
    // The operator may have edited what `distri db get` printed.
    const mayBeOld = origin === "operator" && !equals(before, stored?.document)
    const whole = { _id: id, ...edit.replace }
    const replace = yield* toStored(
      definition,
      whole,
      mayBeOld ? "import" : origin,
      known(origin, before)
    )
    yield* write(definition, { ...edit, replace })
    return { matched, modified: Number(!equals(before, replace)), id }
  }
  yield* write(definition, yield* completeUpdate(definition.document.ast, edit))
  const result = yield* get(definition, id)
  return { matched, modified: yield* checkUpdate(definition, before, result?.document), id }
}, thenTriggers)

export const editMatches = Effect.fnUntraced(function* (
  definition: Collection.Any,
  edit: EditByFilter
) {
  const [{ find }, write] = [yield* DbRead, yield* writer]
  const { collection, filter } = edit
  const matches = yield* find(definition, { collection, filter })
  const matched = matches.length
  const $in = matches.map(({ document }) => document._id)
  const completed =
    edit._tag === "UpdateDocuments" ? yield* completeUpdate(definition.document.ast, edit) : edit
  yield* write(
    definition,
    "isOfRestore" in edit ? { _tag: "DeleteDocuments", collection, filter } : completed
  )
  if (edit._tag === "DeleteDocuments" || matched === 0) return { matched, modified: matched }
  const found = yield* find(definition, { collection, filter: { _id: { $in } } })
  const results = new Map(found.map(({ document }) => [document._id, document]))
  let modified = 0
  for (const { document } of matches)
    modified += yield* Effect.mapError(
      checkUpdate(definition, yield* upgraded(definition, document), results.get(document._id)),
      (reason) => new EditRefused({ reason, id: document._id })
    )
  return { matched, modified }
}, thenTriggers)

/** Returns 1 if the program reads another document now. There is no `result` if the update has let it expire. */
const checkUpdate = Effect.fnUntraced(function* (
  definition: Collection.Any,
  before: Fields | undefined,
  result: Fields | undefined
) {
  if (result === undefined) return 1
  const after = yield* upgraded(definition, result)
  // The result must fit as it is, or reads would upgrade its values again.
  const unfit = after === result ? [] : yield* findIssues(definition, result, undefined)
  const issues = unfit.length > 0 ? unfit : yield* findIssues(definition, after, before ?? {})
  if (issues.length > 0)
    return yield* new DocumentMisfit({ collection: definition.collection, issues })
  return Number(!equals(before, after))
})
