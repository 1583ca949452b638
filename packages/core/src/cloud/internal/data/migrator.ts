/**
 * Lets the leader migrate a collection by itself (DB72).
 *
 * ```
 *   none outdated --> some are --all nodes have the schema--> announced --after the delay--> migrating
 * ```
 *
 * A migration may end the way back to the previous release, hence the delay. It begins again with each leader, and
 * whenever a node has another schema or does not answer.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Collection from "../../../database/collection/Collection.ts"
import type { Census } from "../../../database/node/internal/census.ts"
import type { Host } from "../../../functions/Host.ts"
import { ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import type { FindDissent } from "./agreement.ts"
import { findObstacle } from "./obstacles.ts"

export interface Migrator {
  readonly host: Host
  readonly findDissent: FindDissent
  readonly delayMs: number
  /** By collection: when this node will migrate it, by `host.elapsedMs`. */
  readonly dueMs: Map<string, number>
}

const lookEveryMs = 5000
const progressEveryMs = 10_000

/** Never ends. */
export const keepMigrated = Effect.fnUntraced(function* (
  migrator: Migrator,
  definition: Collection.Any,
  census: Census
) {
  /** Those that the last migration has failed to rewrite. It has logged them, and another would fail too. */
  let failed = new Set<string>()
  const hasWork = () =>
    census.ids.size > failed.size || [...census.ids].some((id) => !failed.has(id))
  for (;;) {
    while (!hasWork()) yield* Effect.andThen(census.nextStep, Effect.sleep(lookEveryMs))
    if (!(yield* awaitTurn(migrator, definition, census))) continue
    const before = new Set(census.ids)
    const hasEnded = yield* migrate(migrator, definition)
    yield* census.covers(Infinity)
    if (hasEnded) failed = new Set([...census.ids].filter((id) => before.has(id)))
  }
})

/** Returns false if no outdated document is left by then. */
const awaitTurn = Effect.fnUntraced(function* (
  { delayMs, dueMs, findDissent, host }: Migrator,
  definition: Collection.Any,
  { ids }: Census
) {
  const { leads } = yield* ReplicatedLog
  const { collection } = definition
  let lastReasons = ""
  for (dueMs.delete(collection); ids.size > 0;) {
    yield* Effect.sleep(lookEveryMs)
    const obstacle = findObstacle(host.current(), definition)
    const reasons = (yield* leads)
      ? (obstacle ?? (yield* findDissent(definition)).join(", "))
      : undefined
    const subject = `${ids.size} documents of "${collection}" are stored in an earlier form`
    if (reasons !== "") dueMs.delete(collection)
    if (reasons && reasons !== lastReasons)
      yield* Effect.logInfo(`${subject}, and stay so while ${reasons}`)
    lastReasons = reasons ?? ""
    if (reasons !== "" || ids.size === 0) continue
    if (!dueMs.has(collection)) {
      dueMs.set(collection, host.elapsedMs() + delayMs)
      const at = DateTime.formatIso(DateTime.addDuration(yield* DateTime.now, delayMs))
      yield* Effect.logWarning(
        `${subject}. All nodes have the new schema, so they are migrated at ${at}. After that the previous release may not read them: roll back before, or set the node's option migrateAfter`
      )
    }
    if (host.elapsedMs() >= dueMs.get(collection)!) break
  }
  dueMs.delete(collection)
  return ids.size > 0
})

/** Rests for as long as it works. Returns false if it was cut short. */
const migrate = Effect.fnUntraced(function* (
  { findDissent, host }: Migrator,
  definition: Collection.Any
) {
  const { collection } = definition
  yield* Effect.logInfo(`migrating "${collection}"`)
  let [pageMs, loggedMs] = [host.elapsedMs(), host.elapsedMs()]
  const pages = Stream.tap(
    Collection.over(host.documents, definition).migrate,
    Effect.fnUntraced(function* ({ scanned, total }) {
      yield* Effect.sleep(host.elapsedMs() - pageMs)
      if (host.elapsedMs() - loggedMs >= progressEveryMs) {
        loggedMs = host.elapsedMs()
        yield* Effect.logInfo(`migrating "${collection}": ${scanned} of ${total} documents read`)
        const [reason] = yield* findDissent(definition)
        if (reason !== undefined) return yield* Effect.fail(new Error(reason))
      }
      pageMs = host.elapsedMs()
    })
  )
  return yield* Effect.matchEffect(Stream.runLast(pages), {
    onSuccess: (last) => {
      const { rewritten = 0, undecodable = 0 } = last._tag === "Some" ? last.value : {}
      const done = `"${collection}" is migrated: ${rewritten} documents rewritten`
      const logging =
        undecodable === 0
          ? Effect.logInfo(done)
          : Effect.logWarning(
              `${done}, but ${undecodable} have failed; "distri migrate" lists them`
            )
      return Effect.as(logging, true)
    },
    onFailure: ({ message }) =>
      Effect.as(
        Effect.logWarning(`the migration of "${collection}" goes on later: ${message}`),
        false
      )
  })
})
