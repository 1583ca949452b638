/** Adds to a node the migration of its outdated documents, and the services that show migrations and cascades. */
import * as Schedule from "effect/Schedule"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Collection from "@distri/database/collection/Collection"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import * as Host from "@distri/functions/Host"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { Halt } from "@distri/rpc/base/Halt"
import { millisOf } from "@distri/rpc/base/millisOf"
import { upkeepServices } from "./DataServices.ts"
import * as Handlers from "./handlers.ts"
import { keepMigrated, makeFindDissent, type Migrator } from "./migrator.ts"
import { expireMoved } from "./movedExpiry.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"

export const part = (
  { collections, node, references }: NodeSetup,
  migrateAfter: Duration.Input | false = false
): NodePart => {
  const changing = collections.filter((each) => each?.document?.ast && suppliedBy(each))
  if (changing.length + references.edges.length === 0) return {}
  return { services: upkeepServices, handlers: Layer.unwrap(start(node, changing, migrateAfter)) }
}

const start = Effect.fnUntraced(function* (
  node: string,
  changing: ReadonlyArray<Collection.Any>,
  migrateAfter: Duration.Input | false
) {
  const host = yield* Host.make(node)
  const { guard } = yield* Halt
  const migrator: Migrator = {
    host,
    runner: yield* LocalMutations.makeLazily(host),
    findDissent: yield* makeFindDissent(node),
    delayMs: migrateAfter === false ? Infinity : millisOf(migrateAfter),
    dueMs: new Map()
  }
  const caughtUp = Effect.retry(host.latest, Schedule.spaced("1 second"))
  const fork = <R>(work: Effect.Effect<unknown, unknown, R>) =>
    Effect.forkScoped(guard(Effect.orDie(work)))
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
