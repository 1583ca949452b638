/**
 * The steps of a migration, for the leader (`migrator.ts`) and for `distri migrate`. They write through the data path of
 * `db`, as the system, so unique keys, files and unfinished cascades count as in any mutation (DB80).
 */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Any } from "@distri/database/collection/schema/Definition"
import { currentForm, migrated } from "@distri/database/collection/upgrades/currentForm"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import { alter } from "@distri/database/node/writes/alter"
import * as Transitions from "@distri/database/node/upgrades/transitions"
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import type { Host } from "@distri/functions/Host"
import type * as LocalMutations from "@distri/functions/node/LocalMutations"
import { preload } from "@distri/functions/stored/preload"
import { sourceOf } from "@distri/functions/stored/scan"
import { asSystem } from "@distri/functions/System"
import { Migrate } from "./DataServices.ts"

export interface Rewriter {
  readonly host: Host
  readonly runner: Effect.Effect<LocalMutations.Run>
}

/** The counts are totals, and `failed` is of the last page. */
export interface Progress {
  scanned: number
  rewritten: number
  undecodable: number
  readonly failed: Array<{ readonly id: string; readonly issue: string }>
  /** The last id that was read. Undefined after the last page. */
  readonly after: string | undefined
}

export const start: Progress = { scanned: 0, rewritten: 0, undecodable: 0, failed: [], after: "" }

type Failure = { readonly _tag?: string; readonly message: string }

export const isTransient = ({ _tag = "" }: { readonly _tag?: string }): boolean =>
  ["NotCommitted", "Overloaded", "Unavailable", "Ambiguous"].includes(_tag)

/** Stays within a plain batch, which may share its log entry with other mutations. */
const writesMax = 50

/** Safe to repeat. */
export const rewritePage = Effect.fnUntraced(function* (
  rewriter: Rewriter,
  definition: Any,
  before: Progress
): Effect.fn.Return<Progress, Failure> {
  const { collection } = definition
  const filter = { _id: { $gt: before.after! } }
  const { found, next } = yield* rewriter.host.documents.read({ collection, filter })
  const after = next === undefined ? undefined : String(found.at(-1)!.document["_id"])
  const progress: Progress = {
    ...before,
    scanned: before.scanned + found.length,
    failed: [],
    after
  }
  const outdated: Array<string> = []
  for (const each of found) {
    const id = String(each.document["_id"])
    const exit = yield* Effect.exit(migrated(definition, each, suppliedBy(definition)?.hasDefaults))
    if (exit._tag === "Failure") noteFailure(progress, id, exit.cause)
    else {
      const { document, issue } = exit.value
      if (issue !== undefined) progress.failed.push({ id, issue })
      if (document !== each.document) outdated.push(id)
    }
  }
  yield* preload(sourceOf(rewriter.host), collection, outdated)
  for (const ids of Arr.chunksOf(outdated, writesMax))
    yield* commit(yield* rewriter.runner, definition, ids, progress)
  for (const { id, issue } of progress.failed)
    yield* Effect.logWarning(`not migrated: "${id}" of "${collection}": ${issue}`)
  return progress
})

const noteFailure = (progress: Progress, id: string, cause: Cause.Cause<unknown>) => {
  const error = Cause.squash(cause)
  progress.undecodable += 1
  progress.failed.push({ id, issue: error instanceof Error ? error.message : String(error) })
}

/** Halves a group that fails, down to the documents that cause it. A group may also just be too large. */
const commit = Effect.fnUntraced(function* (
  run: LocalMutations.Run,
  definition: Any,
  ids: ReadonlyArray<string>,
  progress: Progress
): Effect.fn.Return<void, Failure> {
  const rewriting = run(Migrate._tag, asSystem(rewrite(definition, ids)))
  const exit = yield* Effect.exit(Effect.flatMap(rewriting, Effect.fromResult))
  if (exit._tag === "Success") return void (progress.rewritten += exit.value)
  const error = Object(Cause.squash(exit.cause))
  if (error.name === "InvariantViolation") return yield* Effect.die(error)
  // These would stop the next document too.
  if (isTransient(error) || error._tag === "DatabaseFull" || error._tag === "CollectionFull")
    return yield* Effect.fail<Failure>(error)
  if (ids.length === 1) return noteFailure(progress, ids[0]!, exit.cause)
  for (const half of Arr.split(ids, 2)) yield* commit(run, definition, half, progress)
})

/** Returns how many it has changed. A cascade under way hides the documents that it will delete. */
const rewrite = Effect.fnUntraced(function* (definition: Any, ids: ReadonlyArray<string>) {
  const [{ get }, write] = [yield* DbRead, yield* DbWrite]
  const { collection } = definition
  let count = 0
  for (const id of ids) {
    const found = yield* get(definition, id)
    if (found === undefined) continue
    const replace = yield* currentForm(definition, found)
    yield* write(definition, { _tag: "UpdateDocument", collection, id, replace })
    count += 1
  }
  return count
})

export const leftOversOf = (host: Host, definition: Any): Array<string> =>
  Transitions.leftOversIn(Transitions.storedIn(host.current(), definition), definition)

/**
 * Stores the final definition of `transitions.ts`. It does nothing while a document is outdated or invalid, and so may
 * depend on the earlier index or expiry, or while a build runs, which it would cancel.
 */
export const finish = Effect.fnUntraced(function* (host: Host, definition: Any) {
  const { collection } = definition
  const leftOvers = leftOversOf(host, definition).join(", ")
  const census = leftOvers === "" ? undefined : host.censuses.of(definition)
  if (census === undefined) return
  yield* host.latest
  while (!(yield* census.covers(Infinity)) && census.ids.size === 0) yield* census.nextStep
  if (census.ids.size + census.unfit.size > 0)
    return yield* Effect.logWarning(
      `"${collection}" keeps ${leftOvers} until all its documents are migrated; "distri migrate" lists those that fail`
    )
  const state = host.current()
  const stored = Transitions.storedIn(state, definition)
  const isBuilding = state.builds.some(
    (each) => each._tag === "Running" && each.collection === collection
  )
  if (stored === undefined || isBuilding) return
  yield* alter(host.documents, definition, Transitions.final(stored, definition))
  yield* Effect.logInfo(
    `"${collection}" has its declared indexes and expiry, in place of ${leftOvers}`
  )
})
