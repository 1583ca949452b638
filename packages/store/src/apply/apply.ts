/**
 * Applies the entries of the log to the database: a pure function, so that every node which applies
 * the same entries has the same documents, the same results and the same changes.
 *
 * It never throws for what a command says. What cannot be done is a result as well, and it changes
 * nothing but the version and what its sender is answered.
 */
import { checkOutside, checkSender } from "../command/validate.ts"
import type { Batch, Command, Sender, SingleOperation } from "../command/Command.ts"
import type { Refused } from "../command/Refusal.ts"
import type { Result, Written } from "../command/Result.ts"
import { InvariantViolation } from "../invariant.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import type { LogIndex, LogTime } from "../value/LogIndex.ts"
import type { Change, Dropped } from "../watch/Change.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"
import * as collections from "./collections.ts"
import * as documents from "./documents.ts"
import { answer, remember } from "./deduplication.ts"
import { expireDocuments } from "./expiry.ts"
import * as sessions from "./sessions.ts"

/** @category models @since 0.1.0 */
export interface Entry {
  readonly index: LogIndex
  readonly time: LogTime
  /** None: the entry belongs to the log itself, and only moves the version. */
  readonly command?: Command | undefined
}

/** What an entry did, and what its sender is told. @category models @since 0.1.0 */
export interface Effects {
  readonly result?: Result | undefined
  /** In order; the `op` of each is its place here. */
  readonly changes: ReadonlyArray<Change | Dropped>
  /** What was thrown, for the node to report: only with `ApplyFailed`, and no part of the state. */
  readonly defect?: unknown
}

/** @category models @since 0.1.0 */
export interface Applied extends Effects {
  /** A new root; the old one stays as it was. */
  readonly state: State
}

/**
 * The state after `entry`, which comes right after the last applied one.
 *
 * @category combinators
 * @since 0.1.0
 */
export const apply = (before: State, entry: Entry): Applied => Work.finish(alone(before, entry))

const alone = (before: State, entry: Entry): Work.Work<Applied> =>
  Work.orElse(
    () => step(before, entry, Tree.makeEdit()),
    (defect) => {
      stopOn(defect)
      return failed(before, entry, defect)
    }
  )

/** The state after some entries, and what each of them did. @category models @since 0.1.0 */
export interface AppliedBatch {
  readonly state: State
  readonly applied: ReadonlyArray<Effects>
}

/**
 * As `apply` for one entry after the other, but copies a node of a tree once for all of them.
 *
 * @category combinators
 * @since 0.1.0
 */
export const applyBatch = (before: State, entries: ReadonlyArray<Entry>): AppliedBatch =>
  Work.finish(applyInSteps(before, entries))

/**
 * As `applyBatch`, with pauses between entries and inside them. `before` stays readable meanwhile.
 *
 * @category combinators
 * @since 0.1.0
 */
export const applyInSteps = (
  before: State,
  entries: ReadonlyArray<Entry>
): Work.Work<AppliedBatch> => {
  const edit = Tree.makeEdit()
  return Work.orElse(
    () => applyAll(before, entries, (state, entry) => step(state, entry, edit)),
    (defect) => {
      stopOn(defect)
      // It may have been thrown halfway through a change in place: one by one, each on its own.
      return applyAll(before, entries, alone)
    }
  )
}

const applyAll = (
  before: State,
  entries: ReadonlyArray<Entry>,
  one: (state: State, entry: Entry) => Work.Work<Applied>
): Work.Work<AppliedBatch> => {
  const all = { state: before, applied: [] as Array<Effects> }
  const note = ({ changes, defect, result, state }: Applied) => {
    all.state = state
    if (result === undefined) all.applied.push({ changes })
    else all.applied.push(defect === undefined ? { result, changes } : { result, changes, defect })
    return all
  }
  return Work.reduce(entries, all, ({ state }, entry) => Work.andThen(one(state, entry), note))
}

const step = (before: State, entry: Entry, edit: Tree.Edit): Work.Work<Applied> => {
  const tx = Transaction.make(before, entry, edit)
  const { command } = entry
  if (command === undefined) return { state: tx.state, changes: [] }
  const { sender } = command
  const nobody = checkSender(sender)
  if (nobody !== undefined) return { state: tx.state, result: nobody, changes: [] }
  const answered = answer(tx.state, sender)
  if (answered !== undefined) return { state: tx.state, result: answered, changes: [] }
  return Work.andThen(run(tx, command), (result): Applied => {
    if (result._tag !== "Written") return refused(before, entry, sender, result, edit)
    remember(tx, sender, result)
    return { state: tx.state, result, changes: tx.changes }
  })
}

/** Nothing of the command's draft is kept: it may be half done. */
const refused = (
  before: State,
  entry: Entry,
  sender: Sender,
  result: Result,
  edit: Tree.Edit
): Applied => {
  const tx = Transaction.make(before, entry, edit)
  remember(tx, sender, result)
  return { state: tx.state, result, changes: [] }
}

const failed = (before: State, entry: Entry, defect: unknown): Applied => {
  const { command } = entry
  if (command === undefined) throw defect
  // What was thrown would read otherwise on another version of the runtime.
  const result: Result = { _tag: "ApplyFailed", issue: "this release has a defect" }
  return { ...refused(before, entry, command.sender, result, Tree.makeEdit()), defect }
}

/** Other nodes need not run out of stack or memory where this one does, so it may not go on. */
const stopOn = (defect: unknown): void => {
  if (defect instanceof RangeError || defect instanceof InvariantViolation) throw defect
}

const run = (tx: Transaction.Transaction, { language, operation }: Command): Work.Work<Result> => {
  if (language > tx.state.language)
    return { _tag: "InvalidCommand", path: "language", issue: "it is not allowed yet" }
  const refused = checkOutside(operation)
  if (refused !== undefined) return refused
  switch (operation._tag) {
    case "Batch":
      return batch(tx, operation)
    case "OpenSession":
      return sessions.open(tx, operation)
    case "ExpireSessions":
      return sessions.expire(tx, operation)
    case "ExpireDocuments":
      return expireDocuments(tx)
    case "SetLanguage":
      tx.state.language = Math.max(tx.state.language, operation.language)
      return Transaction.written(tx, 0, 0)
    default:
      return single(tx, operation)
  }
}

/** @category combinators */
const single = (
  tx: Transaction.Transaction,
  op: SingleOperation
): Work.Work<Transaction.Outcome> => {
  switch (op._tag) {
    case "AddDocument":
      return documents.add(tx, op)
    case "UpdateDocument":
      return documents.update(tx, op)
    case "DeleteDocument":
      return documents.remove(tx, op)
    case "DeleteDocuments":
      return documents.removeMatches(tx, op)
    case "CreateCollection":
      return collections.create(tx, op)
    case "DeleteCollection":
      return collections.remove(tx, op)
    case "CreateIndex":
      return collections.createIndex(tx, op)
    case "DeleteIndex":
      return collections.removeIndex(tx, op)
  }
}

/** All or nothing; each sees what the earlier ones did. @category combinators */
const batch = Work.fn(function* (
  tx: Transaction.Transaction,
  { operations }: typeof Batch.Type
): Work.Steps<Written | Refused> {
  let matched = 0
  let modified = 0
  Transaction.savepoint(tx)
  for (let position = 0; position < operations.length; position += 1) {
    const work = single(tx, operations[position]!)
    const outcome = Work.isReady(work) ? work : yield* Work.wait(work)
    if (outcome._tag !== "Written") return { _tag: "BatchRefused", position, reason: outcome }
    matched += outcome.matched
    modified += outcome.modified
  }
  return Transaction.written(tx, matched, modified)
})
