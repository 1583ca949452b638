/** Creates the collections that a node declares (see `CloudNodeOptions.collections`) before it is ready. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import type * as Collection from "../../database/collection/Collection.ts"
import { uniqueOnSupplied } from "../../database/collection/internal/upgrades/supplied.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { createWithBound, relaxBound } from "../../database/node/internal/bounds.ts"
import { lacksRoomForIndex } from "../../database/node/internal/buildSteps.ts"
import { createDeclared } from "../../database/node/internal/createDeclared.ts"
import { handleRemovedFields } from "../../database/node/internal/removedFields.ts"
import * as WriteHold from "../../database/node/writeHold.ts"
import type { Documents } from "../../database/protocol/Documents.ts"
import { CurrentStart, describeStep, type Step } from "../../StartProgress.ts"
import { transportOf } from "../../transport/Transport.ts"
import { DenyListEntries } from "../AccessServices.ts"
import * as NodePart from "../NodePart.ts"
import { RawDatabase } from "../../database/node/RawDatabase.ts"

/** After this long, a node starts serving even if its collections are not created. */
const createTimeout = "30 seconds"

/**
 * Creates the declared collections, and waits for them if the node has caught up (CL32). Otherwise the log
 * has no leader, and services that need no database must not wait for one: the creation goes on meanwhile.
 */
export const createCollections = Effect.fnUntraced(function* (
  declared: ReadonlyArray<Collection.Any>,
  hasCaughtUp: boolean,
  migrateAfter: Duration.Input | false = false
) {
  // Start creating the deny list before clients can use up the limit on collections. Only a transport that
  // authenticates (`isProven`) gives clients names that could be denied.
  if ((yield* transportOf("a CloudNode")).isProven === true) yield* ensure([DenyListEntries])
  // A JavaScript caller may pass a single collection, which is a class, instead of an array.
  const collections = [declared, ...NodePart.provided().map((part) => part.collections)].flat()
  if (collections.length === 0) return
  const creation = yield* ensure(collections, migrateAfter === false ? [] : [declared].flat())
  const { documents, host } = yield* RawDatabase
  // A move refuses new collections and indexes.
  if (!hasCaughtUp || WriteHold.isHeld(host)) return
  const stage = creationStage(documents)
  ;(yield* CurrentStart).stage = stage
  yield* Effect.timeoutOrElse(Fiber.join(creation), {
    duration: createTimeout,
    orElse: () =>
      Effect.flatMap(stage, (step) =>
        Effect.logWarning(
          `this node serves before its collections are whole: ${step.isWork ? `it still ${describeStep(step)}` : "check that a majority of the voters runs, and their disks"}`
        )
      )
  })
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

/**
 * Forks a fiber that creates missing collections and indexes. Retries transient errors, and logs others. This node
 * changes the stored definitions of `managed` by itself.
 */
export const ensure = Effect.fnUntraced(function* (
  collections: ReadonlyArray<Collection.Any>,
  managed: ReadonlyArray<Collection.Any> = []
) {
  const { documents, host, missingIndexes } = yield* RawDatabase
  const relax = (collection: Collection.Any) =>
    host ? relaxBound(documents, host.current, collection) : Effect.void
  return yield* Effect.forEach(
    collections,
    (collection) =>
      // Also first, because an index may take long to build, while the leader deletes by the old bound.
      Effect.andThen(relax(collection), create(documents, collection)).pipe(
        Effect.catchIf(
          (error) => error._tag === "DuplicateKey" && uniqueOnSupplied(collection).length > 0,
          () => createAfterMigration(documents, host!, collection)
        ),
        Effect.catch(logFailure(collection)),
        (creation) =>
          host && managed.includes(collection)
            ? Effect.andThen(creation, handleRemovedFields(documents, host.current, collection))
            : creation,
        // From now on, also if an operator drops an index.
        Effect.flatMap(() => {
          missingIndexes?.onUse(collection)
          return relax(collection)
        }),
        Effect.catchDefect((defect) =>
          Effect.logError("a collection that this node declares is invalid", defect)
        )
      ),
    // The build of an index must not delay the collections after it.
    { concurrency: "unbounded", discard: true }
  ).pipe(Effect.forkScoped)
})

/** `createDeclared` throws for an invalid declaration, which `suspend` turns into a defect. */
const create = (documents: Documents, collection: Collection.Any) =>
  Effect.suspend(() =>
    collection.declaredBound
      ? Effect.andThen(
          createWithBound(documents, collection),
          createDeclared(documents, collection)
        )
      : createDeclared(documents, collection)
  ).pipe(
    Effect.retry({
      while: ({ _tag }) => _tag === "Unavailable" || _tag === "Ambiguous" || _tag === "Overloaded",
      schedule: Schedule.spaced("100 millis")
    })
  )

/** Outdated documents share a key if they all lack one of its fields. Meanwhile `db` enforces the index (DB70). */
const createAfterMigration = Effect.fnUntraced(function* (
  documents: Documents,
  { censuses }: FunctionHost,
  definition: Collection.Any
) {
  const late = uniqueOnSupplied(definition)
  const indexes = definition.indexes.filter((index) => !late.includes(index))
  yield* create(documents, Object.assign(Object.create(definition), { indexes }))
  yield* Effect.logWarning(
    `the unique index ${late.map(({ name }) => `"${name}"`).join(", ")} of "${definition.collection}" is built once the collection is migrated; until then, only db enforces it`
  )
  const census = censuses.of(definition)
  const building = Effect.gen(function* () {
    if (census === undefined) return
    while (!(yield* census.covers(Infinity)) || census.ids.size > 0) yield* census.nextStep
    yield* create(documents, definition)
  })
  yield* Effect.forkScoped(building.pipe(Effect.catch(logFailure(definition))))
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
