/** Serves `DataServices`. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { countMatches } from "@distri/store/apply/conflicts"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import * as LogIndex from "@distri/store/value/LogIndex"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type * as Collection from "@distri/database/collection/Collection"
import { currentForm } from "@distri/database/collection/upgrades/currentForm"
import type { Edge } from "@distri/database/node/references/references"
import { noCorrection, scan, sourceOf } from "@distri/functions/stored/scan"
import { edgesTo, referring } from "@distri/functions/references/edges"
import { type Remainder, remainders } from "@distri/functions/references/storage"
import type * as Host from "@distri/functions/Host"
import { redirect } from "@distri/rpc/request/RequestContext"
import {
  type CascadeStatus,
  ListCascades,
  ListMigrations,
  ListReferences,
  Migrate,
  type MigrationStatus,
  type ReferenceInfo,
  UpgradeDocuments
} from "./DataServices.ts"
import { ActionRefused } from "../node/OperatorError.ts"
import { fingerprintOf } from "../declarations/records.ts"
import type { Migrator } from "./migrator.ts"
import { findObstacle } from "./obstacles.ts"
import * as Rewriting from "./rewriting.ts"
import * as RowForms from "../admin/data/rowForms.ts"
import { unpack } from "../admin/data/unpack.ts"

export const layer = (migrator: Migrator, changing: ReadonlyArray<Collection.Any>) =>
  Layer.mergeAll(
    ListMigrations.toLayer(({ count }) =>
      Effect.forEach(changing, (each) => statusOf(migrator, each, count), {
        concurrency: "unbounded"
      })
    ),
    Migrate.toLayer((request) => Stream.unwrap(migrateNow(migrator, changing, request))),
    UpgradeDocuments.toLayer((request) => upgradeDocuments(changing, request)),
    RowForms.layer(changing),
    ListCascades.toLayer(() => listCascades(migrator.host)),
    ListReferences.toLayer(() => Effect.succeed(migrator.host.references.edges.map(describe)))
  )

const describe = ({ clearsBy, from, isShared, key, onDelete, path, to }: Edge): ReferenceInfo => ({
  from: from.collection,
  path,
  to: to.collection,
  key,
  onDelete,
  clearsBy,
  isShared
})

const statusOf = Effect.fnUntraced(function* (
  { dueMs, host }: Migrator,
  definition: Collection.Any,
  count: boolean
): Effect.fn.Return<MigrationStatus> {
  const { collection } = definition
  const census = count ? host.censuses.of(definition) : host.censuses.running(definition)
  if (count && census) {
    const counting = Effect.gen(function* () {
      yield* Effect.ignore(host.latest)
      while (!(yield* census.covers(Infinity))) yield* census.nextStep
    })
    yield* Effect.timeoutOption(counting, "20 seconds")
  }
  const stored = Tree.get(host.current().collections, collection)
  const due = dueMs.get(collection)
  return {
    collection,
    fingerprint: fingerprintOf(definition),
    documents: stored ? Base.size(stored) : 0,
    ...(census?.isComplete && { outdated: census.ids.size, unfit: census.unfit.size }),
    ...(due !== undefined && { dueInMs: Math.max(0, due - host.elapsedMs()) })
  }
})

/** Bounds the memory of a caller if every document fails. */
const listedMax = 1000

const retrying = <A, E extends { readonly _tag?: string }>(step: Effect.Effect<A, E>) =>
  Effect.retry(step, {
    while: (error: E) => Rewriting.isTransient(error),
    schedule: Schedule.spaced("1 second"),
    times: 30
  }) as Effect.Effect<A, E>

const migrateNow = Effect.fnUntraced(function* (
  migrator: Migrator,
  changing: ReadonlyArray<Collection.Any>,
  { collection, force }: (typeof Migrate.payloadSchema)["Type"]
) {
  const { findDissent, host } = migrator
  const definition = changing.find((each) => each.collection === collection)
  if (definition === undefined)
    return yield* new ActionRefused({ message: `${host.node} has no upgrade for "${collection}"` })
  const obstacle = findObstacle(host.current(), definition)
  if (obstacle !== undefined) return yield* new ActionRefused({ message: obstacle })
  const dissent = force ? [] : yield* findDissent(definition)
  if (dissent.length > 0)
    return yield* new ActionRefused({
      message: `"${collection}" is not migrated, because ${dissent.join(", ")}; finish the deploy first, or use --force`
    })
  yield* Effect.logWarning(`an operator migrates "${collection}"`)
  const stored = Tree.get(host.current().collections, collection)
  const total = stored ? Base.size(stored) : 0
  const step = Effect.fnUntraced(function* (before: Rewriting.Progress) {
    const progress = yield* retrying(Rewriting.rewritePage(migrator, definition, before))
    const { after, ...counts } = progress
    const failed = counts.failed.slice(0, Math.max(0, listedMax - before.undecodable))
    const next = after === undefined ? Option.none() : Option.some(progress)
    return [[{ ...counts, failed, total }], next] as const
  })
  // Even with `force`, a node with another schema keeps its indexes and its expiry.
  const finish = Effect.gen(function* () {
    if (Rewriting.leftOversOf(host, definition).length === 0) return
    if ((yield* findDissent(definition)).length === 0)
      yield* retrying(Rewriting.finish(host, definition))
  })
  return Stream.paginate(Rewriting.start, step).pipe(
    Stream.concat(Stream.drain(Stream.fromEffect(finish))),
    Stream.mapError(
      ({ message }) =>
        new ActionRefused({ message: `the migration has stopped: ${message}; repeat it to go on` })
    )
  )
})

const upgradeDocuments = Effect.fnUntraced(function* (
  changing: ReadonlyArray<Collection.Any>,
  { collection, documents }: (typeof UpgradeDocuments.payloadSchema)["Type"]
) {
  const definition = changing.find((each) => each.collection === collection)
  if (definition === undefined) return documents
  const decoded = yield* Effect.mapError(
    unpack(documents),
    (message) => new ActionRefused({ message })
  )
  if (!Array.isArray(decoded))
    return yield* new ActionRefused({ message: "the documents are no packed list" })
  const upgrade = (document: Fields) => currentForm(definition, { document, rev: LogIndex.start })
  return Packed.encode(yield* Effect.forEach(decoded as Array<Fields>, upgrade))
})

const listCascades = Effect.fnUntraced(function* (host: Host.Host) {
  const state = yield* host.latest.pipe(Effect.catch(({ message }) => redirect(message)))
  const source = sourceOf(host, state)
  const { run } = source
  const all: Array<Remainder> = []
  yield* scan(source, noCorrection, remainders, ({ document }) => all.push(document as Remainder))
  const statuses: Array<CascadeStatus> = []
  for (const [collection, group] of Object.entries(Arr.groupBy(all, (each) => each.collection))) {
    let count = 0
    for (const remainder of group)
      for (const edge of edgesTo(host.references, remainder))
        if (Tree.get(state.collections, edge.from.collection) !== undefined)
          count += yield* run(() => Work.fn(countMatches)(state, referring(edge, remainder.values)))
    const ids = group.flatMap(({ values }) => values)
    statuses.push({ collection, ids: ids.slice(0, 10), deleted: ids.length, referring: count })
  }
  return statuses
})
