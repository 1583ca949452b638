/**
 * Changes a collection's definition in steps, between which other commands run (language 3).
 *
 * A command with `background` begins the build. Each `ContinueBuild` copies further documents into the build's
 * partial collection (`state/Builds.ts`), and `follow` repeats there every write to a document that it already
 * covers. The last step replaces the definition, so no read or write sees a part of an index.
 *
 * A document that violates the new definition fails the build, and never the write. All that stays of a failed
 * build is its reason, until the next change of the definition.
 */
import type { AbortBuild, ContinueBuild } from "../command/Command.ts"
import { selectionMaxBytes } from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import type { Written } from "../command/Result.ts"
import * as Base from "../state/Base.ts"
import * as BaseScan from "../state/BaseScan.ts"
import * as Builds from "../state/Builds.ts"
import * as Collections from "../state/Collections.ts"
import { isSameDefinition } from "../state/definitions.ts"
import * as KeyRange from "../state/KeyRange.ts"
import type { Build, Collection, Definition, RunningBuild, Stored } from "../state/State.ts"
import * as Work from "../Work.ts"
import * as Draft from "./Draft.ts"
import { expire, expireUntil, hasLoadedEnough, isExpired } from "./expiry.ts"
import * as uniqueness from "./uniqueness.ts"

/**
 * Begins to build `target`, in place of any other build of the collection. Joins a running build of the same
 * definition. The result has `matched: 1`, which tells the sender that it has to wait.
 *
 * @category combinators
 */
export const begin = (draft: Draft.Draft, collection: Collection, target: Definition): Written => {
  const running = getRunning(draft, collection.name)
  if (running === undefined || !isSameDefinition(running.target, target))
    put(draft, {
      _tag: "Running",
      collection: collection.name,
      id: draft.state.index,
      target,
      cursor: "",
      last: lastIdOf(collection),
      partial: Collections.make(Builds.partialSpec(collection, target))
    })
  return Draft.writtenResult(draft, /* matched */ 1, /* modified */ 0)
}

const lastIdOf = ({ base, documents }: Collection): string => {
  const scan = BaseScan.open(documents, base, KeyRange.all, { reverse: true, expected: 1 })
  const found = scan.next()
  return (found ?? Base.orGuess(base!, found, false)) ? scan.key : ""
}

/** Forgets the collection's build, because its definition has changed in another way. @category combinators */
export const discard = ({ state }: Draft.Draft, collection: string): void => {
  if (state.builds.length > 0) state.builds = Builds.set(state.builds, collection)
}

/** @category getters */
export const getRunning = ({ state }: Draft.Draft, name: string): RunningBuild | undefined => {
  const build = Builds.get(state, name)
  return build?._tag === "Running" ? build : undefined
}

/** Applies `AbortBuild`. @category combinators */
export const abort = (draft: Draft.Draft, op: typeof AbortBuild.Type): Written => {
  const build = getRunning(draft, op.collection)
  if (build?.id === op.build)
    put(draft, failed(build, { _tag: "InvalidCommand", path: "", issue: op.issue }))
  return Draft.writtenResult(draft, 0, 0)
}

/** Applies `ContinueBuild`. @category combinators */
export const step = Work.fn(function* (
  draft: Draft.Draft,
  { collection, limit }: typeof ContinueBuild.Type
): Work.Steps<Written> {
  const build = getRunning(draft, collection)
  if (build !== undefined) {
    const advanced = yield* advance(draft, build, limit)
    put(draft, advanced)
    if (advanced._tag === "Running" && advanced.cursor === advanced.last)
      yield* finish(draft, advanced, limit)
  }
  return Draft.writtenResult(draft, 0, 0)
})

/** Repeats the changes of a successful command in the running builds. @category combinators */
export const follow = Work.fn(function* (draft: Draft.Draft): Work.Steps<void> {
  for (const build of draft.state.builds) {
    if (build._tag !== "Running") continue
    const followed = yield* followChanges(draft, build)
    if (followed !== build) put(draft, followed)
  }
})

function* followChanges(draft: Draft.Draft, build: RunningBuild): Work.Steps<Build> {
  const ids = new Set<string>()
  for (const change of draft.changes)
    if (change.kind !== "dropped" && change.collection === build.collection)
      if (Builds.covers(build, change.id)) ids.add(change.id)
  let followed = build
  // All old versions go first, because the command may have moved a unique value between two documents.
  for (const id of ids) followed = yield* without(draft, followed, id)
  for (const id of ids) {
    const stored = Base.get(collectionOf(draft, build), id)
    if (stored === undefined) continue
    const added = yield* add(draft, followed, stored)
    if (added._tag === "Failed") return added
    followed = added
  }
  return followed
}

/** Adds the next documents, until they have `limit` index entries or `selectionMaxBytes`. */
function* advance(draft: Draft.Draft, build: RunningBuild, limit: number): Work.Steps<Build> {
  // Keeps the scanned tree intact while expired documents are removed.
  Draft.savepoint(draft)
  const { cursor, last, partial } = build
  const { base, documents: tree } = collectionOf(draft, build)
  const range = { from: KeyRange.only(cursor).to!, to: KeyRange.only(last).to }
  const scan = BaseScan.open(tree, base, range, { expected: limit })
  const entriesMax = entriesOf(partial) + limit
  let advanced = build
  for (let documents = 1; yield* BaseScan.next(scan); documents += 1) {
    const added = yield* add(draft, advanced, scan.value)
    if (added._tag === "Failed") return added
    advanced = added
    if (
      documents >= limit ||
      entriesOf(added.partial) >= entriesMax ||
      added.partial.bytes - partial.bytes >= selectionMaxBytes
    )
      return { ...added, cursor: scan.key }
  }
  return { ...advanced, cursor: last }
}

const entriesOf = ({ indexes }: Collection) =>
  indexes.reduce((sum, index) => sum + Base.entryCount(index), 0)

/** Replaces the definition, unless more than `limit` expired documents have to be removed first. */
function* finish(draft: Draft.Draft, build: RunningBuild, limit: number): Work.Steps<void> {
  const before = collectionOf(draft, build)
  if (Builds.changesExpiry(before, build.target)) {
    // Expired documents must not reappear when the expiry field changes.
    const isEnough = (remaining: Collection) =>
      Base.size(remaining) < Base.size(before) - limit || hasLoadedEnough(draft, before, remaining)
    const after = yield* Work.wait(expireUntil(draft, before, isEnough))
    const mayHaveMore = isEnough(after)
    if (after !== before) Draft.putCollection(draft, before, after)
    yield* Work.wait(follow(draft))
    if (mayHaveMore) return
  }
  const whole = getRunning(draft, build.collection)!
  const collection = collectionOf(draft, whole)
  const completed = Builds.complete(collection, whole)
  const full = Collections.checkCapacity(completed, Base.size(completed), completed.bytes)
  if (full !== undefined) return put(draft, failed(whole, full))
  Draft.putCollection(draft, collection, completed)
  discard(draft, whole.collection)
}

/** Adds a document of the collection to `partial`. An expired one cannot fail the build: it is removed. */
function* add(draft: Draft.Draft, build: RunningBuild, stored: Stored): Work.Steps<Build> {
  // Documents come in the order of their ids, so in each new index the descent misses the processor's cache.
  Work.spend(8 * Work.entryCost)
  if (isExpired(stored, draft.state)) return yield* removeExpired(draft, build, stored)
  const { _id: id } = stored.document
  const record = Builds.toPartial(collectionOf(draft, build), build, stored)
  if (record._tag !== "Stored") return failed(build, record, id)
  const delta = yield* Work.wait(Collections.deltaOf(build.partial, undefined, record.stored))
  if (delta._tag !== "Growth") return failed(build, delta, id)
  let cleared = build
  for (const conflict of uniqueness.conflictsOf(draft, build.partial, stored.document, delta)) {
    const { _id: holderId } = conflict.stored.document
    // Undefined if it was removed for another of its keys.
    const holder = Base.get(collectionOf(draft, build), holderId)
    if (holder === undefined) continue
    if (!isExpired(holder, draft.state)) {
      const { collection } = build
      return failed(build, {
        _tag: "DuplicateKey",
        collection,
        index: conflict.index,
        id: holderId
      })
    }
    cleared = yield* removeExpired(draft, cleared, holder)
  }
  const result = Collections.put(cleared.partial, undefined, record.stored, delta, draft.edit)
  return result._tag === "Put" ? { ...build, partial: result.collection } : failed(build, result)
}

function* removeExpired(
  draft: Draft.Draft,
  build: RunningBuild,
  stored: Stored
): Work.Steps<RunningBuild> {
  const collection = collectionOf(draft, build)
  Draft.putCollection(draft, collection, yield* Work.wait(expire(draft, collection, stored)))
  return yield* without(draft, build, stored.document["_id"])
}

function* without(draft: Draft.Draft, build: RunningBuild, id: string): Work.Steps<RunningBuild> {
  const stored = Base.get(build.partial, id)
  if (stored === undefined) return build
  const partial = yield* Work.wait(Collections.remove(build.partial, stored, draft.edit))
  return { ...build, partial }
}

/** `document`: the id of the document that was refused. */
const failed = (
  { collection, id, target }: RunningBuild,
  refused: OperationRefused,
  document?: string
): Build => {
  const reason =
    document !== undefined && "issue" in refused
      ? { ...refused, issue: `${refused.issue} (in "${document}")` }
      : refused
  return { _tag: "Failed", collection, id, target, reason }
}

const collectionOf = (draft: Draft.Draft, build: Build) =>
  Draft.getCollection(draft, build.collection)!

const put = ({ state }: Draft.Draft, build: Build) => {
  state.builds = Builds.set(state.builds, build.collection, build)
}
