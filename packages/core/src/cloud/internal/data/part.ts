/** Adds to a node what its upgrades and references need: the operator's services, and the work in the background. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { countMatches } from "@distri/store/apply/conflicts"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import * as Collection from "../../../database/collection/Collection.ts"
import { suppliedBy } from "../../../database/collection/internal/upgrades/supplied.ts"
import type { Edge, References } from "../../../database/node/internal/references.ts"
import { noCorrection, scan, sourceOf } from "../../../functions/corrections/scan.ts"
import { edgesTo, referring } from "../../../functions/references/edges.ts"
import { type Remainder, remainders } from "../../../functions/references/storage.ts"
import { adopt } from "../../../functions/references/strays.ts"
import { sweep } from "../../../functions/references/sweep.ts"
import * as Host from "../../../functions/topics/Host.ts"
import { Halt } from "../../../Halt.ts"
import { millisOf } from "../../../millisOf.ts"
import { redirect } from "../../../rpc/RequestContext.ts"
import type { CloudNodeOptions } from "../../CloudNode.ts"
import {
  type CascadeStatus,
  DataServices,
  ListCascades,
  ListMigrations,
  ListReferences,
  Migrate,
  type MigrationStatus,
  type ReferenceInfo
} from "../../DataServices.ts"
import type { NodePart } from "../../NodePart.ts"
import { ActionRefused } from "../../workflows/WorkflowServices.ts"
import * as Agreement from "./agreement.ts"
import { keepMigrated, type Migrator } from "./migrator.ts"

type Options = Pick<CloudNodeOptions, "collections" | "migrateAfter">

/** Empty if the node needs none. */
export const partsFor = (
  options: Options,
  references: References,
  node: string
): Array<NodePart> => {
  const listed = [options.collections ?? []].flat().filter((each) => each?.document?.ast)
  const changing = listed.filter((each) => suppliedBy(each) !== undefined)
  if (changing.length + references.edges.length === 0) return []
  const handlers = Layer.unwrap(start(options, listed, changing, node))
  return [
    {
      services: [...DataServices.requests.values()],
      collections: [],
      isPrivate: false,
      handlers: handlers as never
    }
  ]
}

const start = Effect.fnUntraced(function* (
  { migrateAfter = false }: Options,
  listed: ReadonlyArray<Collection.Any>,
  changing: ReadonlyArray<Collection.Any>,
  node: string
) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const migrator: Migrator = {
    host,
    findDissent: yield* Agreement.make(node),
    delayMs: migrateAfter === false ? Infinity : millisOf(migrateAfter),
    dueMs: new Map()
  }
  const caughtUp = Effect.retry(host.latest, Schedule.spaced("1 second"))
  const fork = <R>(work: Effect.Effect<unknown, unknown, R>) =>
    Effect.forkScoped(guard(Effect.orDie(work)))
  if (host.references.edges.length > 0) yield* fork(sweep(host))
  // The accounts had no such cascade before, so only a program that asks for references gets it.
  if (listed.some(({ declaredReferences }) => declaredReferences?.length))
    yield* fork(Effect.andThen(caughtUp, adopt(host)))
  // A default stays in a schema for good, and to read all documents of an engine at each start would cost too much.
  for (const definition of changing.filter(({ upgrades }) => upgrades?.length || !host.isExternal))
    yield* fork(
      Effect.flatMap(caughtUp, () => {
        const census = host.censuses.of(definition)
        return census && Number.isFinite(migrator.delayMs)
          ? keepMigrated(migrator, definition, census)
          : Effect.void
      })
    )
  return Layer.mergeAll(
    ListMigrations.toLayer(({ count }) =>
      Effect.forEach(changing, (each) => statusOf(migrator, each, count), {
        concurrency: "unbounded"
      })
    ),
    Migrate.toLayer((request) => Stream.unwrap(migrateNow(migrator, changing, request))),
    ListCascades.toLayer(() => listCascades(host)),
    ListReferences.toLayer(() => Effect.succeed(host.references.edges.map(describe)))
  )
})

const describe = ({ from, isShared, key, onDelete, path, to }: Edge): ReferenceInfo => ({
  from: from.collection,
  path,
  to: to.collection,
  key,
  onDelete,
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
    fingerprint: Agreement.fingerprintOf(definition),
    documents: stored ? Base.size(stored) : 0,
    ...(census?.isComplete && { outdated: census.ids.size }),
    ...(due !== undefined && { dueInMs: Math.max(0, due - host.elapsedMs()) })
  }
})

const migrateNow = Effect.fnUntraced(function* (
  { findDissent, host }: Migrator,
  changing: ReadonlyArray<Collection.Any>,
  { collection, force }: (typeof Migrate.payloadSchema)["Type"]
) {
  const definition = changing.find((each) => each.collection === collection)
  if (definition === undefined)
    return yield* new ActionRefused({ message: `${host.node} has no upgrade for "${collection}"` })
  const dissent = force ? [] : yield* findDissent(definition)
  if (dissent.length > 0)
    return yield* new ActionRefused({
      message: `"${collection}" is not migrated, because ${dissent.join(", ")}; finish the deploy first, or use --force`
    })
  yield* Effect.logWarning(`an operator migrates "${collection}"`)
  let reported = 0
  return Collection.over(host.documents, definition).migrate.pipe(
    Stream.map(({ failed = [], ...totals }) => {
      const fresh = failed.slice(reported)
      reported = failed.length
      return { ...totals, failed: fresh }
    }),
    Stream.mapError(
      ({ message }) =>
        new ActionRefused({ message: `the migration has stopped: ${message}; repeat it to go on` })
    )
  )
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
