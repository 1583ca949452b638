/**
 * Recognizes a database whose writes are held, because it moves to another engine (PG100).
 *
 * The hold is one document in a system collection. While the collection exists, nodes append no other writes. Once the
 * document is *sealed*, `apply` also refuses the writes that were already on their way.
 */
import type { Operation } from "../command/Command.ts"
import { isSameIndex } from "../state/definitions.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Draft from "./Draft.ts"

/** A stored format, like `id` and the field `isSealed`. */
export const collection = "distri--move"
export const id = "move"

/** It is never stored, so a retry takes effect after the hold has ended. */
export const refusal = {
  _tag: "InvalidCommand",
  path: "move",
  issue: "writes are held for a move to another engine"
} as const

export const find = ({ collections }: State) => {
  const found = Tree.get(collections, collection)
  return found && Tree.get(found.documents, id)
}

export const isHeld = ({ collections }: State): boolean =>
  Tree.get(collections, collection) !== undefined

/** Whether a node must not append the operation. */
export const holds = (state: State, operation: Operation): boolean =>
  isHeld(state) && !isExempt(state, operation)

/** Whether `apply` refuses the operation. */
export const seals = (state: State, operation: Operation): boolean =>
  find(state)?.document["isSealed"] === true && !isExempt(state, operation)

/** Lets a node start, and take backups. None of these writes changes what the copy needs. */
const isExempt = (state: State, operation: Operation): boolean => {
  if (operation._tag === "OpenSession") return true
  if (operation._tag === "Batch")
    return operation.operations.length > 0 && operation.operations.every(isBookkeeping)
  if (!("collection" in operation)) return false
  // A node declares its collections and indexes at each start, and cannot start without Distri's own.
  const declared = Tree.get(state.collections, operation.collection)
  if (operation._tag === "CreateCollection")
    return declared !== undefined || operation.collection.startsWith("distri--")
  if (declared && operation._tag === "CreateIndex") {
    const { index } = operation
    return declared.indexes.some(isSameIndex({ ...index, unique: index.unique === true }))
  }
  return isBookkeeping(operation)
}

const isBookkeeping = (operation: { readonly collection: string }) =>
  operation.collection === collection || operation.collection === "distri--storage"

/** The state at the same version, without the hold. */
export const without = (state: State): State => {
  const found = Tree.get(state.collections, collection)
  if (found === undefined) return state
  const draft = Draft.dryRun(state)
  Draft.drop(draft, found)
  return { ...draft.state, index: state.index }
}
