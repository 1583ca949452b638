/** Brings the collections that a node declares (see `CloudNodeOptions.collections`) into force before it is ready. */
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Effect from "effect/Effect"
import * as Collection from "@distri/database/collection/Collection"
import { relaxBound } from "@distri/database/node/bounds/bounds"
import { lacksRoomForIndex } from "@distri/database/node/upkeep/buildSteps"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { Documents } from "@distri/database/protocol/Documents"
import * as Host from "@distri/functions/Host"
import { Halt } from "@distri/rpc/base/Halt"
import { CurrentStart, describeStep, type Step } from "@distri/rpc/base/StartProgress"
import { transportOf } from "@distri/rpc/transport/Transport"
import { DenyListEntries } from "../admin/services/AccessServices.ts"
import { identify, isAdmitted } from "./records.ts"
import * as Release from "./release.ts"
import * as Retirement from "./retirement.ts"
import { throughOutages } from "./throughOutages.ts"
import { dieWithAdvice } from "../node/dieWithAdvice.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"
import { ListDeclarations } from "./DeclarationServices.ts"

/** After this long, a node of an admitted release serves, even if an index is still being built. */
const buildTimeout = "30 seconds"

export const part = (setup: NodeSetup, confirmExpiry: string = ""): NodePart => {
  const all = [...setup.collections, ...setup.libraryCollections]
  return {
    services: [ListDeclarations],
    handlers: ListDeclarations.toLayer(() =>
      Effect.sync(() => all.map((each) => identify(setup, each).id))
    ),
    beforeReady: (hasCaughtUp) => createCollections(setup.node, all, hasCaughtUp, confirmExpiry)
  }
}

/**
 * Waits for the declared collections if the node has caught up (CL32). Otherwise the log has no leader, and services
 * that need no database must not wait for one: only writes to the listed collections wait, and a refusal stops the
 * node later.
 */
const createCollections = Effect.fnUntraced(function* (
  name: string,
  all: ReadonlyArray<Collection.Any>,
  hasCaughtUp: boolean,
  confirmExpiry: string
) {
  // Start creating the deny list before clients can use up the limit on collections. Only a transport that
  // authenticates (`isProven`) gives clients names that could be denied.
  if ((yield* transportOf("a CloudNode")).isProven === true) yield* ensure([DenyListEntries])
  if (all.length === 0) return
  const host = yield* Host.make(name)
  const confirmed = confirmExpiry.split(",").map((each) => each.trim())
  const node: Release.Node = { host, confirmed, deferred: new Set() }
  const isInForce = Latch.makeUnsafe()
  const { guard } = yield* Halt
  const work = yield* Effect.forkScoped(
    guard(maintain(node, [...new Set(all)], hasCaughtUp, isInForce))
  )
  // A move refuses new collections and indexes.
  if (!hasCaughtUp || WriteHold.isHeld(host)) {
    // During the move, a write gets that refusal instead.
    const release = host.throttle!.hold(
      (name) => host.references.listed.has(name) && !WriteHold.isHeld(host)
    )
    return void (yield* Effect.forkScoped(Effect.map(isInForce.await, release)))
  }
  const stage = creationStage(host.documents)
  ;(yield* CurrentStart).stage = stage
  yield* isInForce.await
  yield* Effect.timeoutOrElse(Fiber.join(work), {
    duration: buildTimeout,
    orElse: () =>
      Effect.flatMap(stage, (step) =>
        Effect.logWarning(
          `this node serves before its collections are whole: ${step.isWork ? `it still ${describeStep(step)}` : "check that a majority of the voters runs, and their disks"}`
        )
      )
  })
})

/** An unchanged release neither reads a document nor writes. */
const maintain = Effect.fnUntraced(function* (
  node: Release.Node,
  definitions: ReadonlyArray<Collection.Any>,
  hasCaughtUp: boolean,
  isInForce: Latch.Latch
) {
  const { host } = node
  // Throws for an invalid definition.
  for (const definition of definitions) Collection.over(host.documents, definition)
  const retirement = yield* Retirement.make(node, definitions)
  if (!hasCaughtUp) yield* Effect.orDie(throughOutages(host.latest))
  const changed = definitions.filter((each) => !isAdmitted(host, each))
  if (changed.length > 0)
    yield* Release.admit(node, changed).pipe(Effect.catch(({ message }) => dieWithAdvice(message)))
  else isInForce.openUnsafe()
  const forAll = <R>(step: (definition: Collection.Any) => Effect.Effect<unknown, never, R>) =>
    Effect.forEach(definitions, step, { concurrency: "unbounded", discard: true })
  // First, because an index may take long to build, while the leader deletes by the old bound.
  yield* forAll((each) => relaxBound(host.documents, host.current, each))
  yield* Effect.forkScoped((yield* Halt).guard(retirement.watch))
  yield* retirement.hasDecided.await
  isInForce.openUnsafe()
  yield* forAll((each) => complete(node, each))
})

/** Builds the remaining indexes, and restores what an operator has dropped. */
const complete = Effect.fnUntraced(function* (node: Release.Node, definition: Collection.Any) {
  const { deferred, host } = node
  const build = Release.create(host, definition).pipe(
    Effect.andThen(Release.apply(node, definition, { addsLookups: true })),
    Effect.catch(logFailure(definition))
  )
  yield* build
  // From now on, also if an operator drops an index.
  host.onUse(definition)
  yield* relaxBound(host.documents, host.current, definition)
  const census = deferred.has(definition) && host.censuses.of(definition)
  if (!census) return
  yield* Effect.logWarning(
    `a unique index of "${definition.collection}" is built once the collection is migrated; until then, only db enforces it`
  )
  const afterMigration = Effect.gen(function* () {
    while (!(yield* census.covers(Infinity)) || census.ids.size > 0) yield* census.nextStep
    deferred.delete(definition)
    yield* build
  })
  yield* Effect.forkScoped(afterMigration)
})

const creationStage = (documents: Documents): Effect.Effect<Step> =>
  Effect.suspend(() => documents.builds({ consistency: "local" })).pipe(
    Effect.orElseSucceed(() => undefined),
    Effect.map((builds) => {
      const build = builds?.find(({ failure }) => failure === undefined)
      if (build === undefined) return { doing: "creates its collections", isWork: false }
      const doing = `builds new indexes, at ${build.done} of ${build.total} documents`
      return { doing, detail: build.collection, isWork: true }
    })
  )

/** Forks a fiber that creates Distri's own collections, whose definitions never change. */
export const ensure = Effect.fnUntraced(function* (collections: ReadonlyArray<Collection.Any>) {
  const { documents } = yield* RawDatabase
  return yield* Effect.forEach(
    collections,
    (each) =>
      throughOutages(Collection.over(documents, each).create).pipe(Effect.catch(logFailure(each))),
    { concurrency: "unbounded", discard: true }
  ).pipe(Effect.forkScoped)
})

const logFailure =
  ({ collection, declaredBound }: Collection.Any) =>
  (error: Error & { readonly _tag: string }) =>
    declaredBound && lacksRoomForIndex(error)
      ? Effect.logWarning(
          `the database has no room for the indexes of "${collection}"; to make room by applying its bound, run: distri db keep ${collection}`
        )
      : Effect.logError(
          `the collection "${collection}" could not be created as this node declares it: ${error.message}`
        )
