/** Counts what a declared bound would delete, or puts it into force (KP5). Fails with a message for the operator. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Struct from "effect/Struct"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "@distri/database/collection/schema/Definition"
import * as IndexBuilds from "@distri/database/collection/IndexBuilds"
import { isIndexed, pathsOf } from "@distri/database/collection/schema/keep"
import * as Bounds from "@distri/database/node/bounds/bounds"
import { lacksRoomForIndex } from "@distri/database/node/upkeep/buildSteps"
import type { Host } from "@distri/functions/Host"
import { sourceOf } from "@distri/functions/stored/scan"
import * as KeyText from "@distri/store/state/KeyText"
import type { Stored } from "@distri/store/state/State"
import { compare } from "@distri/store/value/Compare"
import { DbRead } from "@distri/functions/DbRead"
import type * as LocalQueries from "@distri/functions/node/LocalQueries"
import { asSystem } from "@distri/functions/System"
import { lowestAt } from "@distri/database/collection/schema/schemaFields"
import { audit } from "../node/audit.ts"
import { deleteUnchanged } from "./deletes.ts"
import { countExcess, findPendingUpgrade, isKey, valueAt } from "./groups.ts"
import type { Runners } from "./trimmer.ts"

export const apply = Effect.fnUntraced(function* (
  runners: Runners,
  definition: Any,
  isDryRun: boolean
) {
  const { host, queries } = runners
  const { collection, declaredBound } = definition
  const upgrade = yield* findPendingUpgrade(sourceOf(host, yield* host.latest), definition)
  if (upgrade !== undefined)
    return yield* Effect.fail(`the bound of "${collection}" is not applied, because ${upgrade}`)
  const hasIndex = yield* buildIndex(host, definition)
  const source = sourceOf(host, yield* host.latest)
  const stored = Tree.get(source.state.collections, collection)
  const referrers = host.references.to(collection).filter(({ onDelete }) => onDelete !== "refuse")
  const result = {
    declared: Bounds.describeBound(declaredBound!),
    documents: stored ? Base.size(stored) : 0,
    referrers: [...new Set(referrers.map(({ from }) => from.collection))]
  }
  if (isDryRun) {
    const counting = hasIndex
      ? countExcess(source, definition)
      : visitExcess(queries, definition, () => Effect.void)
    return { ...result, excess: stored ? yield* counting : 0 }
  }
  // These writes work in a full database, which the bound is to relieve.
  if (Tree.get(source.state.collections, Bounds.Bounds.collection) === undefined)
    yield* host.write(Bounds.createBounds)
  yield* host.write(Bounds.storeBound(definition))
  yield* audit(`applies the bound of "${collection}": ${result.declared}`)
  if (!hasIndex) yield* makeRoomForIndex(runners, definition)
  return result
})

/** A node builds it at its start. Returns false if the database has no room for it. */
const buildIndex = Effect.fnUntraced(function* (host: Host, definition: Any) {
  const { collection, declaredBound, indexes } = definition
  const stored = Tree.get((yield* host.latest).collections, collection)
  if (stored === undefined || isIndexed(declaredBound!, stored.indexes)) return true
  const index = indexes.find((each) => isIndexed(declaredBound!, [each]))!
  return yield* IndexBuilds.run(host.documents, { _tag: "CreateIndex", collection, index }).pipe(
    Effect.as(true),
    Effect.catchIf(lacksRoomForIndex, () => Effect.succeed(false))
  )
})

const makeRoomForIndex = Effect.fnUntraced(function* (
  { host, mutations, queries }: Runners,
  definition: Any
) {
  const { collection, declaredBound } = definition
  const state = yield* host.latest
  // The scan goes by the declared bound, which a node that starts may just have raised.
  if (Bounds.inForce(state, definition)?.newest !== declaredBound!.newest)
    return yield* Effect.fail(`the bound of "${collection}" has changed; finish the deploy first`)
  const record = Bounds.recordIn(state, collection)!
  yield* visitExcess(queries, definition, (excess) =>
    deleteUnchanged(mutations, definition, record, excess)
  )
  // The memory of the deleted documents is free only after a garbage collection.
  const hasIndex = yield* Effect.repeat(buildIndex(host, definition), {
    until: Boolean,
    schedule: Schedule.spaced("2 seconds"),
    times: 3
  })
  if (!hasIndex)
    yield* Effect.fail(
      `the documents beyond the bound of "${collection}" are deleted, but the database still has no room for its index, so it deletes no more; make room, or deploy a lower bound, and repeat this command`
    )
})

const pageSize = 500

/**
 * Finds the documents beyond a bound without its index, for which a full database has no room (KP5).
 *
 * It reads the collection once, by id, and remembers the positions of at most twice the documents to keep.
 *
 * Passes them to `visit` in batches, with only their id, `by` and `per`. Returns their number.
 */
const visitExcess = Effect.fnUntraced(function* (
  queries: LocalQueries.Run,
  definition: Any,
  visit: (excess: ReadonlyArray<Stored>) => Effect.Effect<unknown, unknown>
) {
  const { collection, declaredBound, document: schema } = definition
  const { by, newest, per } = declaredBound!
  const fields = ["_id", ...pathsOf(declaredBound!).map((path) => path.split(".")[0]!)]
  const typeOfBy = typeof lowestAt(schema.ast, by)
  const newestFirst = ({ document: a }: Stored, { document: b }: Stored) =>
    compare(valueAt(b, by), valueAt(a, by)) || compare(b._id, a._id)
  const groups = new Map<string, Array<Stored>>()
  const excess: Array<Stored> = []
  let count = 0
  const cut = (group: Array<Stored>) => {
    group.sort(newestFirst)
    for (const stored of group.splice(newest)) excess.push(stored)
  }
  const flush = Effect.whileLoop({
    while: () => excess.length > 0,
    body: () => {
      const batch = excess.splice(-pageSize)
      count += batch.length
      return visit(batch)
    },
    step: () => {}
  })

  let page: ReadonlyArray<Stored> = []
  do {
    const filter = { _id: { $gt: page.at(-1)?.document._id ?? "" } }
    const read = { collection, filter, sort: [["_id", 1]], limit: pageSize } as const
    page = yield* queries("distri/Keep", asSystem(DbRead.use(({ find }) => find(definition, read))))
    for (const stored of page) {
      const [position, key] = [valueAt(stored.document, by), valueAt(stored.document, per)]
      if (!isKey(position) || typeof position !== typeOfBy) continue
      if (per !== undefined && !isKey(key)) continue
      const group = groups.get(KeyText.of(key)) ?? []
      groups.set(KeyText.of(key), group)
      group.push({ ...stored, document: Struct.pick(stored.document, fields) as never })
      if (group.length === 2 * newest) cut(group)
    }
    yield* flush
  } while (page.length === pageSize)
  groups.forEach(cut)
  yield* flush
  return count
})
