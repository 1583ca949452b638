/**
 * The stage that keeps a mutation from removing the last required member of a group that still has members, such as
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
import type { Any } from "../../database/collection/Collection.ts"
import { idsAt } from "../../database/collection/internal/checkedReferences.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import type { Edge } from "../../database/node/internal/references.ts"
import { correctionFor } from "../corrections/reads.ts"
import { deletedIn } from "../references/checks.ts"
import { referring, visitReferrers } from "../references/edges.ts"
import { keptIn, valuesMax } from "../references/storage.ts"
import { noCorrection, scan } from "../stored/scan.ts"
import { perAttempt } from "./perAttempt.ts"
import type { AppliedWrite, Stage, Writer } from "./Stage.ts"

export const requiredMembers: Stage = {
  appliesTo: (host, definition) =>
    definition.requiredMember !== undefined || edgesToParent(host, definition).length > 0,

  // A write by id is not a read, but its document may become the required member before the commit.
  write: (request, run, next) => {
    const { definition, operation } = request
    return definition.requiredMember && "id" in operation
      ? Effect.andThen(run.writer.get(operation.collection, operation.id), () => next(request, run))
      : next(request, run)
  },

  check: (applied, { writer }) =>
    applied.changes.some(({ before }) => before) ? noteLosses(applied, writer) : undefined
}

type Check = Effect.Effect<void, ConditionFailed>

/** Decides when the check runs. */
const Defer = Context.Reference<(check: Check, writer: Writer) => void>(
  "@distri/core/requiredMembers/Defer",
  {
    defaultValue: () => (check, writer) => {
      writer.finalCheck = check.pipe(Effect.catch(writer.abort))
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

const lossesOf = perAttempt(() => ({
  /** The groups that may have lost a required member. */
  groups: new Map<Any, Set<string>>(),
  deletedParents: new Map<Edge, Set<string>>()
}))

const addTo = <Key>(sets: Map<Key, Set<string>>, key: Key, value: string) =>
  sets.set(key, (sets.get(key) ?? new Set<string>()).add(value))

const noteLosses = Effect.fnUntraced(function* (applied: AppliedWrite, writer: Writer) {
  const { after: source, changes, definition } = applied
  const { deletedParents, groups } = lossesOf(writer)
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
  defer(checkLosses(writer), writer)
})

const checkLosses = Effect.fnUntraced(function* (writer: Writer) {
  const { deletedParents, groups } = lossesOf(writer)
  // The commit does not yet depend on the members that a cascade has left to the background.
  for (const [edge, ids] of keptIn(writer.source().state) ? deletedParents : [])
    for (const values of Arr.chunksOf(ids, valuesMax)) {
      const { collection, filter: own } = referring(edge, values)
      const filter = { ...own, ...edge.from.requiredMember!.candidates }
      yield* writer.select(edge.from, { collection, filter, count: true })
    }
  for (const [members, ids] of groups)
    for (const chunk of Arr.chunksOf(ids, valuesMax)) yield* checkGroups(writer, members, chunk)
})

const checkGroups = Effect.fnUntraced(function* (writer: Writer, members: Any, ids: Array<string>) {
  const { candidates, explain, groupBy, matches } = members.requiredMember!
  const found = yield* find(writer, members, { filter: { ...candidates, [groupBy]: { $in: ids } } })
  const remaining = new Map(found.filter(matches).map((each) => [each[groupBy], each]))
  const $in = ids.filter((id) => !remaining.has(id))
  if ($in.length > 0) {
    const [left] = yield* find(writer, members, { filter: { [groupBy]: { $in } }, limit: 1 })
    if (left) return yield* new ConditionFailed({ issue: explain(String(left[groupBy])) })
  }
  if (remaining.size > 0) yield* dependOn(writer, members, [...remaining.values()])
})

/** Finds what `db` would, but records nothing for the commit. */
const find = Effect.fnUntraced(function* (
  writer: Writer,
  members: Any,
  query: Pick<Read, "filter" | "limit">
) {
  const correction = yield* correctionFor(writer, members, { filter: query.filter, paths: [] })
  const read = { collection: members.collection, ...query }
  const found: Array<Document> = []
  yield* scan(writer.source(), correction ?? noCorrection, read, (it) => found.push(it.document))
  return found
})

/** Makes it a conflict if one of these members changes, or loses its parent. */
const dependOn = Effect.fnUntraced(function* (writer: Writer, members: Any, kept: Array<Document>) {
  const { collection } = members
  const among = (path: string) => ({ $in: kept.flatMap((each) => idsAt(each, path)) })
  yield* writer.select(members, { collection, filter: { _id: among("_id") } })
  const edges = writer.source().host.references.from(collection).filter(removesMembers)
  for (const { key, path, to } of edges) {
    const filter = { [key]: among(path) }
    yield* writer.select(to, { collection: to.collection, filter, count: true })
  }
})
