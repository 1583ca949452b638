/**
 * Keeps a mutation from removing the last required member of a group that still has members, such as
 * the owner of an organisation (AC45).
 *
 * Like a deferred constraint in SQL, the check runs when the handler has returned, so the order of its writes does
 * not matter. A group may be larger than a commit can validate, so the commit depends only on one remaining member.
 */
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import { ConditionFailed } from "@distri/store/command/Refusal"
import type { Document } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { idsAt } from "@distri/database/collection/checkedReferences"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { Edge } from "@distri/database/node/references/references"
import { correctionFor } from "../upgrades/reads.ts"
import { deletedIn } from "../references/checks.ts"
import { referring, visitReferrers } from "../references/edges.ts"
import { keptIn, valuesMax } from "../references/storage.ts"
import { noCorrection, scan } from "../stored/scan.ts"
import type { Applied, Write } from "./apply.ts"
import type { Transaction } from "./Transaction.ts"

export class Losses {
  /** The groups that may have lost a required member. */
  readonly groups = new Map<Any, Set<string>>()
  readonly deletedParents = new Map<Edge, Set<string>>()
}

/** A write by id is not a read, but its document may become the required member before the commit. */
export const readTarget = (tx: Transaction, { operation }: Write) =>
  "id" in operation ? tx.get(operation.collection, operation.id) : Effect.void

export const mayRemove = (tx: Transaction, { changes, definition }: Applied): boolean =>
  changes.some(({ before }) => before) &&
  (definition.requiredMember !== undefined || edgesToParent(tx.host, definition).length > 0)

type Check = Effect.Effect<void, ConditionFailed>

/** Decides when the check runs. */
const Defer = Context.Reference<(check: Check, tx: Transaction) => void>(
  "@distri/core/requiredMembers/Defer",
  {
    defaultValue: () => (check, tx) => {
      tx.run.defer("required members", check.pipe(Effect.catch(tx.abort)))
    }
  }
)

/** Checks right after `block`, and fails with a typed error. A dry run never reaches the end of its mutation. */
export const checkedAfter = <A, E, R>(block: Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    let deferred: Check = Effect.void
    const running = Effect.provideService(block, Defer, (check) => void (deferred = check))
    return Effect.tap(running, () => deferred)
  })

/** For a restore, whose intermediate states may lack a required member. */
export const unchecked = <A, E, R>(block: Effect.Effect<A, E, R>) =>
  Effect.provideService(block, Defer, () => {})

/** Whether a delete along this reference removes members without their group, as that of a user does. */
const removesMembers = ({ from: { requiredMember }, onDelete, path }: Edge) =>
  requiredMember !== undefined && onDelete === "cascade" && path !== requiredMember.groupBy

const edgesToParent = ({ references }: FunctionHost, { collection }: Any) =>
  references.to(collection).filter(removesMembers)

const lossesOf = (tx: Transaction) => (tx.losses ??= new Losses())

const addTo = <Key>(sets: Map<Key, Set<string>>, key: Key, value: string) =>
  sets.set(key, (sets.get(key) ?? new Set<string>()).add(value))

/** Schedules the check of the groups that the write affects. */
export const deferCheck = Effect.fnUntraced(function* (tx: Transaction, applied: Applied) {
  const { after: source, changes, definition } = applied
  const { deletedParents, groups } = lossesOf(tx)
  const note = (members: Any, document: Document) => {
    const rule = members.requiredMember
    if (rule?.matches(document)) addTo(groups, members, String(document[rule.groupBy]))
  }
  for (const { before } of changes) if (before) note(definition, before.document)
  for (const edge of edgesToParent(source.host, definition)) {
    const ids = deletedIn(changes).flatMap((each) => idsAt(each, edge.key))
    for (const id of ids) addTo(deletedParents, edge, id)
    for (const values of Arr.chunksOf(ids, valuesMax))
      yield* visitReferrers(source, edge, values, ({ document }) => note(edge.from, document), {})
  }
  const defer = yield* Defer
  defer(checkLosses(tx), tx)
})

const checkLosses = Effect.fnUntraced(function* (tx: Transaction) {
  const { deletedParents, groups } = lossesOf(tx)
  // The commit does not yet depend on the members that a cascade has left to the background.
  for (const [edge, ids] of keptIn(tx.draft.state) ? deletedParents : [])
    for (const values of Arr.chunksOf(ids, valuesMax)) {
      const { collection, filter: own } = referring(edge, values)
      const filter = { ...own, ...edge.from.requiredMember!.candidates }
      yield* tx.select(edge.from, { collection, filter, count: true })
    }
  for (const [members, ids] of groups)
    for (const chunk of Arr.chunksOf(ids, valuesMax)) yield* checkGroups(tx, members, chunk)
})

const checkGroups = Effect.fnUntraced(function* (
  tx: Transaction,
  members: Any,
  ids: Array<string>
) {
  const { candidates, explain, groupBy, matches } = members.requiredMember!
  const found = yield* find(tx, members, { filter: { ...candidates, [groupBy]: { $in: ids } } })
  const remaining = new Map(found.filter(matches).map((each) => [each[groupBy], each]))
  const $in = ids.filter((id) => !remaining.has(id))
  if ($in.length > 0) {
    const [left] = yield* find(tx, members, { filter: { [groupBy]: { $in } }, limit: 1 })
    if (left) return yield* new ConditionFailed({ issue: explain(String(left[groupBy])) })
  }
  if (remaining.size > 0) yield* dependOn(tx, members, [...remaining.values()])
})

/** Finds what `db` would, but records nothing for the commit. */
const find = Effect.fnUntraced(function* (
  tx: Transaction,
  members: Any,
  query: Pick<Read, "filter" | "limit">
) {
  const correction = yield* correctionFor(tx.reader, members, { filter: query.filter, paths: [] })
  const read = { collection: members.collection, ...query }
  const found: Array<Document> = []
  yield* scan(tx.source(), correction ?? noCorrection, read, (it) => found.push(it.document))
  return found
})

/** Makes it a conflict if one of these members changes, or loses its parent. */
const dependOn = Effect.fnUntraced(function* (
  tx: Transaction,
  members: Any,
  kept: Array<Document>
) {
  const { collection } = members
  const among = (path: string) => ({ $in: kept.flatMap((each) => idsAt(each, path)) })
  yield* tx.select(members, { collection, filter: { _id: among("_id") } })
  const edges = tx.host.references.from(collection).filter(removesMembers)
  for (const { key, path, to } of edges) {
    const filter = { [key]: among(path) }
    yield* tx.select(to, { collection: to.collection, filter, count: true })
  }
})
