/** Adds to a node the operator's services for documents, and the background work of its upgrades and references. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import type * as Duration from "effect/Duration"
import type * as Collection from "@distri/database/collection/Collection"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { References } from "@distri/database/node/references/references"
import * as Gate from "@distri/functions/references/gate"
import { settleAbandoned } from "@distri/functions/references/notices"
import { adopt } from "@distri/functions/references/strays"
import { sweep } from "@distri/functions/references/sweep"
import * as Host from "@distri/functions/Host"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { Halt } from "@distri/rpc/base/Halt"
import { millisOf } from "@distri/rpc/base/millisOf"
import { upkeepServices } from "./DataServices.ts"
import { bulkEditServices } from "../admin/BulkEditServices.ts"
import { ListDeclarations } from "../declarations/DeclarationServices.ts"
import { editServices } from "../admin/EditServices.ts"
import { restoreServices } from "../admin/RestoreServices.ts"
import { type NodePart, provided } from "../node/NodePart.ts"
import { identify } from "../declarations/records.ts"
import { commitWithTriggers } from "../triggers/cascades.ts"
import * as Edits from "../admin/data/edits.ts"
import * as Handlers from "./handlers.ts"
import { keepMigrated, makeFindDissent, type Migrator } from "./migrator.ts"
import { expireMoved } from "./movedExpiry.ts"

interface Options {
  readonly collections?: ReadonlyArray<Collection.Any>
  readonly migrateAfter?: Duration.Input | false | undefined
}

export const partsFor = (
  options: Options,
  references: References,
  node: string
): Array<NodePart> => {
  const listed = [options.collections ?? []].flat().filter((each) => each?.document?.ast)
  const changing = listed.filter((each) => suppliedBy(each) !== undefined)
  const all = [...provided().flatMap(({ collections }) => collections), ...listed]
  // The accounts had no such cascade before, so only a program that asks for references gets it.
  const follows = listed.some(({ declaredReferences }) => declaredReferences?.length)
  const declarations = ListDeclarations.toLayer(() =>
    Effect.sync(() => all.map((each) => identify({ references }, each).id))
  )
  const edits = partOf(
    [...editServices, ...bulkEditServices, ...restoreServices, ListDeclarations],
    Layer.mergeAll(
      Edits.layer(all, node),
      declarations,
      Layer.effectDiscard(startGate(node, follows))
    )
  )
  if (changing.length + references.edges.length === 0) return [edits]
  return [partOf(upkeepServices, Layer.unwrap(start(options, changing, node, follows))), edits]
}

const partOf = (services: NodePart["services"], handlers: Layer.Any): NodePart => ({
  services,
  collections: [],
  handlers: handlers as never
})

/** Every node needs these, because another release may declare a reference. */
const startGate = Effect.fnUntraced(function* (node: string, follows: boolean) {
  const host = yield* Host.make(node)
  host.installCascadeGate?.(yield* Gate.make(host, follows))
  yield* Effect.forkScoped((yield* Halt).guard(Effect.orDie(adopt(host, follows))))
})

const start = Effect.fnUntraced(function* (
  { migrateAfter = false }: Options,
  changing: ReadonlyArray<Collection.Any>,
  node: string,
  follows: boolean
) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const migrator: Migrator = {
    host,
    // Most nodes never migrate.
    runner: yield* Effect.cached(
      Effect.uninterruptible(Effect.setContext(LocalMutations.make, host.context as never))
    ),
    findDissent: yield* makeFindDissent(node),
    delayMs: migrateAfter === false ? Infinity : millisOf(migrateAfter),
    dueMs: new Map()
  }
  const caughtUp = Effect.retry(host.latest, Schedule.spaced("1 second"))
  const fork = <R>(work: Effect.Effect<unknown, unknown, R>) =>
    Effect.forkScoped(guard(Effect.orDie(work)))
  if (host.references.edges.length > 0)
    yield* fork(sweep(host, commitWithTriggers(host, migrator.runner)))
  if (follows) yield* fork(settleAbandoned(host))
  // A default stays in a schema for good, and to read all documents of an engine at each start would cost too much.
  for (const definition of changing.filter(({ upgrades }) => upgrades?.length || !host.isExternal))
    yield* fork(
      Effect.gen(function* () {
        yield* caughtUp
        if (definition.expires !== undefined && definition.upgrades?.length)
          yield* fork(expireMoved(host, definition, definition.expires))
        const census = host.censuses.of(definition)
        if (census && migrateAfter !== false) yield* keepMigrated(migrator, definition, census)
      })
    )
  return Handlers.layer(migrator, changing)
})
