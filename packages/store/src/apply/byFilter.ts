/** Applies the operations that update or delete the documents that match a filter. */
import * as Tally from "../advice/Tally.ts"
import { type DeleteDocuments, operatorNames, type UpdateDocuments } from "../command/Command.ts"
import { documentMaxBytes, selectionMaxBytes } from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import type { Found } from "../command/Result.ts"
import * as Selection from "../query/Selection.ts"
import * as Changes from "../update/Changes.ts"
import { updateInSteps } from "../update/Update.ts"
import { isId, ofFilter } from "../value/Canonical.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { removeStored, toFound, updateStored } from "./documents.ts"
import * as Draft from "./Draft.ts"

/** @category combinators */
export const remove = Work.fn(function* (
  draft: Draft.Draft,
  op: typeof DeleteDocuments.Type
): Work.Steps<Draft.Outcome> {
  const selected = yield* select(draft, op)
  if ("_tag" in selected) return selected
  const { collection, matches } = selected
  if (matches.length > 0) {
    const removal = Work.reduce(matches, collection, (remaining, stored) =>
      removeStored(draft, remaining, stored)
    )
    Draft.putCollection(draft, collection, yield* Work.wait(removal))
  }
  const written = Draft.writtenResult(draft, matches.length, matches.length)
  if (op.returning === undefined) return written
  return { ...written, found: matches.map((stored) => toFound(draft, stored)) }
})

/**
 * Updates the matches. Once the updated documents add up to `selectionMaxBytes`, an update with a `limit`
 * stops and returns the cursor `next`. An update without a `limit` is refused at that point, and so is one in
 * a batch, because a batch returns no cursor. A large mutation has a higher limit.
 *
 * @category combinators
 */
export const update = Work.fn(function* (
  draft: Draft.Draft,
  op: typeof UpdateDocuments.Type,
  isInBatch: boolean
): Work.Steps<Draft.Outcome> {
  const changes = yield* Work.wait(Changes.of(op))
  // Valid operators give a tree of changes, whose root is a `Branch`. Anything else is a refusal.
  if (changes._tag !== "Branch") return changes
  const selected = yield* select(draft, op)
  if ("_tag" in selected) return selected
  const { matches, selection } = selected
  if (matches.length === 0 && op.upsert === true)
    return yield* upsert(draft, op, selection, changes)
  // The operands are processed again for each match, so if there can be several, each match is charged at
  // least the operands' size.
  const operandBytes = op.limit === 1 ? 0 : bytesOfOperands(op)
  const found: Array<Found> = []
  let matched = 0
  let modified = 0
  for (const stored of matches) {
    const excess = Draft.checkLarge(draft)
    if (excess !== undefined) return excess
    if (!draft.isLarge && draft.updatedBytes >= selectionMaxBytes) {
      if (op.limit === undefined || isInBatch) return tooManyBytes
      break
    }
    const bytesBefore = draft.updatedBytes
    const outcome = yield* Work.wait(updateStored(draft, op, changes, stored.document, stored))
    if (outcome._tag !== "Written") return withDocumentId(stored.document["_id"], outcome)
    draft.updatedBytes = Math.max(draft.updatedBytes, bytesBefore + operandBytes)
    Work.spend(operandBytes)
    matched += 1
    modified += outcome.modified
    found.push(...(outcome.found ?? []))
  }
  const lastUpdated = matches[matched - 1]
  const mayHaveMore =
    lastUpdated !== undefined && (matched === op.limit || matched < matches.length)
  const next = mayHaveMore
    ? yield* Work.wait(Selection.cursorAfter(selection, lastUpdated))
    : undefined
  draft.returnedBytes += next?.length ?? 0
  const id = op.limit === 1 ? lastUpdated?.document["_id"] : undefined
  return {
    ...Draft.writtenResult(draft, matched, modified, id),
    ...(op.returning !== undefined && { found }),
    ...(next !== undefined && { next })
  }
})

/** The size of the update's operands and constraints, or `documentMaxBytes` if they cannot be serialized. */
const bytesOfOperands = (op: typeof UpdateDocuments.Type): number => {
  const operands = [
    ...operatorNames.flatMap<unknown>((name) => op[name] ?? []),
    ...(op.constraints ?? []).map(({ filter }) => filter)
  ]
  // Serialized like a filter, because they contain dotted paths and `$` names.
  const canonical = ofFilter(operands)
  return canonical._tag === "Canonical" ? canonical.bytes : documentMaxBytes
}

const tooManyBytes: OperationRefused = {
  _tag: "LimitReached",
  what: "bytes of documents in an update by filter; give it a limit, and continue with `next`",
  max: selectionMaxBytes
}

const withDocumentId = (id: string, refused: OperationRefused): OperationRefused =>
  refused._tag === "InvalidDocument"
    ? { ...refused, issue: `${refused.issue} (in "${id}")` }
    : refused

/** Finds the matches of `op`, and sets a savepoint. A result with a `_tag` is a refusal. */
function* select(draft: Draft.Draft, op: Draft.LargeSearch["operation"]) {
  const collection = Draft.getCollection(draft, op.collection)
  if (collection === undefined) return Draft.collectionNotFound(op.collection)
  const selection = Selection.parse(op, draft.language)
  if (selection._tag !== "Selection") return selection
  const search = Tally.measure(
    () => Selection.select(selection, collection, draft.state.time),
    (found, tally) => {
      if ("_tag" in found) return
      const large = { ...tally, operation: op, selected: found.length }
      draft.largeSearches = [...(draft.largeSearches ?? []), large]
    }
  )
  const matches = yield* Work.wait(search)
  if ("_tag" in matches) return matches
  // Keeps the earlier state intact: the command may be refused after some of the documents were written.
  Draft.savepoint(draft)
  return { collection, selection, matches }
}

/** Adds a document. As in MongoDB, it starts with the fields that the filter requires to equal a value. */
function* upsert(
  draft: Draft.Draft,
  op: typeof UpdateDocuments.Type,
  { filter }: Selection.Selection,
  changes: Changes.Root
): Work.Steps<Draft.Outcome> {
  const equalities: Record<string, Value> = {}
  for (const node of Selection.conjunctsOf(filter))
    if (node._tag === "Field" && node.test._tag === "Eq")
      equalities[node.path.text] = node.test.value
  const { _id = op.replace?.["_id"] ?? op.newId, ...set } = equalities
  if (!isId(_id))
    return { _tag: "InvalidDocument", path: "_id", issue: "expected a string of 1 to 128 bytes" }
  const initial = yield* Work.wait(updateInSteps({ _id }, { set }))
  if (initial._tag !== "Updated") return initial
  return yield* Work.wait(updateStored(draft, op, changes, initial.document, undefined))
}
