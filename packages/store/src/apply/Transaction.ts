/**
 * An entry at work: the state so far, and what was changed in it.
 *
 * A draft is thrown away when its command is refused, so an operation may be half done when it
 * finds out. It need not look ahead.
 *
 * **Gotchas**
 *
 * Under `edit` trees are changed in place, those of earlier drafts of the same edit included. An
 * operation that can be refused after it changed something calls `protect` before.
 */
import type { OperationRefused } from "../command/Refusal.ts"
import type { Written } from "../command/Result.ts"
import { invariant } from "../invariant.ts"
import * as Footprint from "../state/Footprint.ts"
import type { Collection, State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { next, type LogIndex, type LogTime } from "../value/LogIndex.ts"
import type { Change, Dropped } from "../watch/Change.ts"

/** @category models */
export interface Transaction {
  /** The draft's own copy, so its fields are changed in place. */
  state: { -readonly [K in keyof State]: State[K] }
  edit: Tree.Edit
  readonly changes: Array<Change | Dropped>
}

/** What one operation came to. @category models */
export type Outcome = Written | OperationRefused

/** A draft of the entry right after `state`. @category constructors */
export const make = (
  state: State,
  { index, time }: { readonly index: LogIndex; readonly time: LogTime },
  edit: Tree.Edit
): Transaction => {
  invariant(index === next(state.index), "ST4: entries are applied in order, without gaps")
  invariant(time >= state.time, "ST4: the time of the log never goes back")
  return { state: { ...state, index, time }, edit, changes: [] }
}

/** What was made so far stays as it is, whatever comes of this draft. @category combinators */
export const savepoint = (tx: Transaction): void => {
  tx.edit = Tree.makeEdit()
}

/** @category getters */
export const collection = ({ state }: Transaction, name: string): Collection | undefined =>
  Tree.get(state.collections, name)

/** Puts `changed` in the place of `before`. @category combinators */
export const putCollection = (
  tx: Transaction,
  before: Collection | undefined,
  changed: Collection
): void => {
  const { edit, state } = tx
  const versioned = { ...changed, version: state.index }
  state.collections = Tree.set(state.collections, changed.name, versioned, edit)
  state.documents += changed.documents.size - (before?.documents.size ?? 0)
  state.bytes += changed.bytes - (before?.bytes ?? 0)
  state.footprint += Footprint.ofCollection(changed) - (before ? Footprint.ofCollection(before) : 0)
}

/** Takes a collection away, with all that is in it. @category combinators */
export const drop = (tx: Transaction, dropped: Collection): void => {
  const { bytes, documents, name, uid } = dropped
  const { changes, edit, state } = tx
  state.collections = Tree.remove(state.collections, name, edit)
  state.documents -= documents.size
  state.bytes -= bytes
  state.footprint -= Footprint.ofCollection(dropped)
  changes.push({ index: state.index, op: changes.length, collection: name, uid, kind: "dropped" })
}

/** Notes what was done to one document. @category combinators */
export const recordChange = (
  { changes, state: { index } }: Transaction,
  { name: collection, uid }: Collection,
  { after, before, kind }: Pick<Change, "kind" | "before" | "after">
): void => {
  const { _id: id } = (after ?? before)!.document
  const op = changes.length
  // Written out: a spread of the optional fields is slow, and gives each change a second object.
  if (before === undefined) changes.push({ index, op, collection, uid, id, kind, after: after! })
  else if (after === undefined) changes.push({ index, op, collection, uid, id, kind, before })
  else changes.push({ index, op, collection, uid, id, kind, before, after })
}

/** @category constructors */
export const written = (
  { state: { index } }: Transaction,
  matched: number,
  modified: number,
  id?: string
): Written =>
  id === undefined
    ? { _tag: "Written", version: index, matched, modified }
    : { _tag: "Written", version: index, matched, modified, id }

/** @category constructors */
export const noCollection = (name: string): OperationRefused => ({
  _tag: "CollectionNotFound",
  collection: name
})
