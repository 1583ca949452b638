/**
 * Applies one write to a copy of a transaction's draft, and records the reads on which its result depends:
 *
 * - A successful write by id reads nothing. The commit applies it again, so increments do not conflict.
 * - A failed write reads the documents that made it fail.
 * - A write by filter reads its matches. So does a write that only the application's schema can check.
 *
 * The commit cannot validate any other rejection by the store, so such a rejection aborts the transaction.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import type { Draft } from "@distri/store/apply/Draft"
import type {
  DeleteDocuments,
  SingleOperation,
  Update,
  UpdateDocument
} from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import type { Refused } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import * as Tree from "@distri/store/tree/Tree"
import { copy } from "@distri/store/value/Copy"
import type { Change } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import type { Any } from "@distri/database/collection/schema/Definition"
import {
  completionOf,
  isDependent,
  resolveAll
} from "@distri/database/collection/defaults/completeUpdate"
import { checkTarget } from "@distri/database/collection/schema/impossibleId"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import { reject } from "@distri/database/protocol/refusals"
import { selectionOf, validatorOf } from "@distri/database/collection/validators"
import { explainDuplicate } from "@distri/database/node/upgrades/transitions"
import type { Permit } from "../access/permit.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Returned } from "../dbWrites.ts"
import * as Limits from "../limits.ts"
import type * as Checks from "../references/checks.ts"
import type { Uncounted } from "../stored/uncounted.ts"
import { checkWritable, writtenIn } from "./access.ts"
import type { RecordedWrite } from "./batch.ts"
import type { Transaction } from "./Transaction.ts"

export interface Write {
  readonly definition: Any
  readonly operation: DbOperation
  /** Present if access rules restrict the writer. */
  readonly permit?: Permit | undefined
  /** From the validation of the handler's operation. It is ignored once a step has rewritten that. */
  readonly parsed?: Validate.Parsed | undefined
  /** A correction only stores what reads already show, so it needs no checks. */
  readonly isCorrection?: boolean
}

/** The transactions of a group commit run on each other's drafts, and so share `uncounted`. */
export type OwnDraft = Draft & { readonly uncounted: Map<string, Uncounted> }

interface Accepted {
  /** The copy. Its `changes` are those of this write alone. */
  readonly draft: OwnDraft
  /** What the commit will apply. */
  readonly recorded: ReadonlyArray<RecordedWrite>
  /** What the handler gets. */
  readonly result: Returned
}

export interface Applied extends Write, Accepted, Checks.Applied {
  readonly hasFiles: boolean
}

type Single = Exclude<DbOperation, { readonly _tag: "Batch" }>

/** Returns an error if the operation is malformed or far too large. */
export const validate = (tx: Transaction, operation: DbOperation): Write["parsed"] | Error => {
  const excess = tx.writeLimits.checkSize(tx, operation)
  if (excess) return excess
  let parsed: Write["parsed"]
  for (const single of singlesOf(operation)) {
    const checked = single === operation ? Validate.parse(single) : Validate.check(single)
    if (checked?._tag === "Parsed") parsed = checked
    // A missing target fails later, after the rules.
    else if (checked && !checkTarget(single))
      return Limits.withCure(tx.meter.name, errorOf(checked))
  }
  // The documents that the committed batch returns are reserved for the mutation's outcome.
  return "returning" in operation && !("filter" in operation)
    ? new Error("a write of a mutation has no returning; read the document with db")
    : parsed
}

export const applyToCopy = (tx: Transaction, write: Write, hasFiles = false) => {
  const { definition, operation, permit } = write
  // An update must read its document to tell which files are new.
  const readsMatches =
    "filter" in operation || validatorOf(operation) || (hasFiles && "id" in operation)
  const applying = readsMatches ? applyToMatches(tx, write) : applyById(tx, write)
  return Effect.mapEager(applying, ({ draft, recorded, result }): Applied => {
    const changes = draft.changes as ReadonlyArray<Change>
    const after = tx.source(draft)
    return { definition, operation, permit, hasFiles, draft, recorded, result, changes, after }
  })
}

/** If an update's defaults depend on its document, it reads the document only when its guard fails (DB82). */
const applyById = (tx: Transaction, write: Write): Effect.Effect<Accepted, DbError> => {
  if (!isDependent(write.operation)) return applyBlind(tx, write)
  const { guard } = completionOf(write.operation)!
  if (guard === undefined) return applyToMatches(tx, write)
  const { upsert: _, ...update } = write.operation as typeof UpdateDocument.Type
  const operation = { ...update, if: { $and: [update.if ?? {}, guard] } }
  return Effect.catchEager(applyBlind(tx, { ...write, operation }), () => applyToMatches(tx, write))
}

const applyBlind = (tx: Transaction, write: Write): Effect.Effect<Accepted, DbError> => {
  const singles = singlesOf(write.operation)
  const work = workOf(tx.draft, write.operation, write.parsed)
  const applying =
    singles.length > batchMax
      ? tx.runWork(work)
      : tx.runShortWork(singles[0]?.collection ?? "", work)
  return Effect.flatMapEager(applying, ({ draft, result }) => {
    if (result._tag !== "Written") return fail(tx, write, result)
    const recorded = singles.map((operation) => ({ operation }))
    return Effect.succeed({ draft, recorded, result: { id: result.id } })
  })
}

const applyToMatches = Effect.fnUntraced(function* (
  tx: Transaction,
  write: Write
): Effect.fn.Return<Accepted, DbError> {
  const operation = write.operation as Single
  const { matches } = yield* tx.read(selectionOf(operation), Limits.matches)
  if ("filter" in operation) yield* checkWritable(tx, write, matches)
  const operations = isDependent(operation)
    ? yield* resolveAll(operation as Update, matches)
    : [operation]
  const resolved = (
    operations.length > 1 ? { _tag: "Batch", operations } : operations[0]
  ) as DbOperation
  const plain = yield* tx.runWork(workOf(tx.draft, resolved))
  const isLarge =
    plain.result._tag === "Written"
      ? plain.result.matched < matches.length
      : errorOf(plain.result)._tag === "LimitReached"
  const { draft, result } = isLarge
    ? yield* tx.runWork(workOf({ ...tx.draft, isLarge: true }, resolved))
    : plain
  if (result._tag !== "Written") return yield* fail(tx, write, result)
  const validator = validatorOf(operation)
  // Only the rules can judge a write that collides with a hidden document, so they come first here too.
  if (validator && write.permit) yield* checkWritable(tx, write, writtenIn(draft.changes))
  for (const change of draft.changes)
    if (validator !== undefined && change.kind !== "dropped" && change.after !== undefined)
      yield* validator.check(copy(change.after.document)).pipe(Effect.catch(tx.abort))
  const deleted =
    operation._tag === "DeleteDocuments"
      ? matches.map(({ document }) => document["_id"])
      : undefined
  const { found, id, matched, modified } = result
  const recorded = operations.map((each) => {
    const { returning: _, ...rest } = each as typeof DeleteDocuments.Type
    return { operation: rest, deleted, isLarge }
  })
  return {
    draft,
    recorded,
    result: { matched, modified, ...pickDefined({ id, found: copy(found) }) }
  }
})

/** Fails a write, and reads the documents that made it fail. The matches of a filter are already recorded. */
export const fail = (
  tx: Transaction,
  { definition, operation }: Write,
  refused: Refused
): Effect.Effect<never, DbError> => {
  const error = errorOf(refused)
  if (!isDbError(error)) return tx.abort(Limits.withCure(tx.meter.name, error))
  const tried = refused._tag === "BatchRefused" ? refused.position + 1 : 1
  const singles = singlesOf(operation).slice(0, tried)
  const ids = new Set(singles.flatMap(idsOf))
  const isDuplicate = error._tag === "DuplicateKey"
  if (isDuplicate) ids.add(error.id)
  const { collection } = singles[0]!
  return Effect.andThen(
    Effect.forEach(ids, (id) => tx.get(collection, id)),
    Effect.fail(isDuplicate ? explainDuplicate(tx.draft.state, definition, error) : error)
  )
}

/** An external engine may repeat the work, so each repetition makes its own copy. */
export const workOf =
  (original: OwnDraft, operation: DbOperation | SingleOperation, parsed?: Write["parsed"]) =>
  () => {
    const draft = copyOf(original)
    return Work.andThen(applyOperation(draft, operation, parsed), (result) => ({ draft, result }))
  }

/** Copy-on-write: under a new edit, a write copies the tree nodes that it changes. */
export const copyOf = (draft: OwnDraft): OwnDraft => ({
  before: draft.before,
  state: { ...draft.state },
  edit: Tree.makeEdit(),
  changes: [],
  language: draft.language,
  nowMs: draft.nowMs,
  updatedBytes: draft.updatedBytes,
  isLarge: draft.isLarge,
  returnedBytes: 0,
  largeSearches: draft.largeSearches,
  uncounted: draft.uncounted
})

export const errorOf = (refused: Refused) =>
  Result.merge(reject(refused._tag === "BatchRefused" ? refused.reason : refused))

export const singlesOf = (operation: DbOperation): ReadonlyArray<Single> =>
  operation._tag === "Batch" ? operation.operations : [operation]

const idsOf = (operation: Single): ReadonlyArray<string> => {
  if (operation._tag === "AddDocument") return [String(Validate.documentOf(operation)["_id"])]
  return "id" in operation ? [operation.id] : []
}

const isDbError = (error: { readonly _tag: string }): error is DbError =>
  error._tag === "DuplicateKey" ||
  error._tag === "DocumentNotFound" ||
  error._tag === "ConditionFailed"
