/**
 * Lets the leader migrate a collection by itself (DB72).
 *
 * ```
 *   no work --> some --all nodes have the schema--> announced --after the delay--> pages --> indexes and expiry
 * ```
 *
 * A migration may end the way back to the previous release, hence the delay. It begins again with each leader, and
 * whenever a node has another schema or does not answer.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Tree from "@distri/store/tree/Tree"
import type * as Collection from "@distri/database/collection/Collection"
import type { Census } from "@distri/database/node/upgrades/census"
import { leaderTask, type Stepped } from "@distri/log/leaderTask"
import { findObstacle } from "./obstacles.ts"
import * as Rewriting from "./rewriting.ts"
import * as Survey from "../node/Survey.ts"
import { ListMigrations } from "./DataServices.ts"
import { fingerprintOf } from "../declarations/records.ts"

export interface Migrator extends Rewriting.Rewriter {
  readonly findDissent: Survey.FindDissent
  readonly delayMs: number
  /** By collection: when this node will migrate it, by `host.elapsedMs`. */
  readonly dueMs: Map<string, number>
}

/** A node with another schema would misread a migrated document. */
export const makeFindDissent = (self: string) =>
  Survey.makeFindDissent(
    self,
    "schema",
    (call) => call(ListMigrations, { count: false }),
    ({ fingerprint }, definition) => fingerprint === fingerprintOf(definition)
  )

interface Migration extends Migrator {
  readonly definition: Collection.Any
  readonly census: Census
  /** Those that the last pass has failed to rewrite. It has logged them, and another would fail too. */
  failed: ReadonlySet<string>
  /** Whether any other document is outdated. */
  hasOutdated: boolean
  /** Why it waits, as last logged. Undefined before its first step. */
  reasons?: string | undefined
  pass?: Pass | undefined
}

interface Pass {
  readonly outdated: ReadonlySet<string>
  progress: Rewriting.Progress
  askedMs: number
}

/** Nothing reports that another node has changed its schema. */
const askAgain: Stepped = { afterMs: 5000, weight: 0 }
const progressEveryMs = 10_000

/** Never ends. */
export const keepMigrated = Effect.fnUntraced(function* (
  migrator: Migrator,
  definition: Collection.Any,
  census: Census
) {
  const migration: Migration = {
    ...migrator,
    definition,
    census,
    failed: new Set(),
    hasOutdated: false
  }
  const hasLeftOvers = watchLeftOvers(migration)
  let wake: (() => void) | undefined
  const onCensus = Effect.suspend(() => {
    recount(migration)
    wake?.()
    return census.nextStep
  })
  yield* Effect.forkChild(Effect.forever(onCensus))
  return yield* leaderTask({
    name: `the migration of "${definition.collection}"`,
    onChange: (listener) => migrator.host.onState((wake = listener)),
    hasWork: () =>
      migration.pass !== undefined ||
      migration.hasOutdated ||
      (census.isComplete && census.ids.size + census.unfit.size === 0 && hasLeftOvers()),
    step: (): Effect.Effect<Stepped, unknown> =>
      migration.pass ? advance(migration, migration.pass) : awaitTurn(migration),
    isTransient: Rewriting.isTransient,
    reset: () => {
      migration.pass = migration.reasons = undefined
      migrator.dueMs.delete(definition.collection)
    }
  })
})

const recount = (migration: Migration) => {
  const [{ ids }, { failed }] = [migration.census, migration]
  migration.hasOutdated = ids.size > failed.size || [...ids].some((id) => !failed.has(id))
}

/** It runs at each write, so it looks at the schemas only if an index has changed. The expiry has an index too. */
const watchLeftOvers = ({ definition, host }: Migration) => {
  let [known, hasAny] = [[] as Array<unknown>, false]
  return () => {
    const indexes = Tree.get(host.current().collections, definition.collection)?.indexes ?? []
    if (indexes.length === known.length && indexes.every(({ keys }, at) => keys === known[at]))
      return hasAny
    known = indexes.map(({ keys }) => keys)
    return (hasAny = Rewriting.leftOversOf(host, definition).length > 0)
  }
}

const findReasons = Effect.fnUntraced(function* ({ definition, findDissent, host }: Migration) {
  return findObstacle(host.current(), definition) ?? (yield* findDissent(definition)).join(", ")
})

const awaitTurn = Effect.fnUntraced(function* (migration: Migration) {
  const { census, definition, delayMs, dueMs, host, reasons: logged } = migration
  const { collection } = definition
  // A node that has just started is still counting, and creating its indexes.
  const reasons = (migration.reasons = logged === undefined ? "" : yield* findReasons(migration))
  if (logged === undefined) return askAgain
  const subject =
    census.ids.size > 0
      ? `${census.ids.size} documents of "${collection}" are stored in an older format`
      : `the indexes of "${collection}" still serve an earlier schema`
  if (reasons !== "") {
    dueMs.delete(collection)
    if (reasons !== logged) yield* Effect.logInfo(`${subject}, and stay so while ${reasons}`)
    return askAgain
  }
  if (!dueMs.has(collection)) {
    dueMs.set(collection, host.elapsedMs() + delayMs)
    const at = DateTime.formatIso(DateTime.addDuration(yield* DateTime.now, delayMs))
    const leftOvers = Rewriting.leftOversOf(host, definition).join(", ")
    yield* Effect.logWarning(
      `${subject}. All nodes have the new schema, so the documents will be migrated at ${at}. After that, the previous release may be unable to read them: roll back before then, or set the node's migrateAfter option${leftOvers && `. The declared indexes and expiry then replace ${leftOvers}`}`
    )
  }
  if (host.elapsedMs() < dueMs.get(collection)!) return askAgain
  dueMs.delete(collection)
  yield* Effect.logInfo(`migrating "${collection}"`)
  migration.pass = {
    outdated: new Set(census.ids),
    progress: Rewriting.start,
    askedMs: host.elapsedMs()
  }
  return { weight: 0 }
})

const advance = Effect.fnUntraced(function* (
  migration: Migration,
  pass: Pass
): Effect.fn.Return<Stepped, unknown> {
  const { census, definition, host } = migration
  const { collection } = definition
  const { after, rewritten, scanned, undecodable } = pass.progress
  if (host.elapsedMs() - pass.askedMs >= progressEveryMs) {
    yield* Effect.logInfo(`migrating "${collection}": ${scanned} documents read`)
    if ((yield* findReasons(migration)) !== "") migration.pass = undefined
    pass.askedMs = host.elapsedMs()
    return { weight: 0 }
  }
  if (
    after !== undefined &&
    pass.outdated.size > 0 &&
    Tree.get(host.current().collections, collection)
  ) {
    pass.progress = yield* Rewriting.rewritePage(migration, definition, pass.progress)
    return {}
  }
  yield* host.latest
  yield* census.covers(Infinity)
  migration.failed = new Set([...census.ids].filter((id) => pass.outdated.has(id)))
  migration.pass = undefined
  recount(migration)
  const done = `"${collection}" is migrated: ${rewritten} documents rewritten`
  yield* undecodable === 0
    ? Effect.logInfo(done)
    : Effect.logWarning(`${done}, but ${undecodable} have failed; "distri migrate" lists them`)
  if ((yield* findReasons(migration)) === "") yield* Rewriting.finish(host, definition)
  return askAgain
})
