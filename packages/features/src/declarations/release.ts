/**
 * Makes the stored definitions of a node's collections follow its declarations (DB21).
 *
 * ```
 *   admit:   check all documents --> unique indexes and limits --> expiry --> record the release as admitted
 *   retire:  ask the running nodes --> remove what only stopped releases have declared --> forget those releases
 * ```
 *
 * Each step compares the stored definition with `Declarations.target`, so any node can continue after a crash.
 */
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import type { State } from "@distri/store/state/State"
import type { Any } from "@distri/database/collection/schema/Definition"
import { storedDefinition } from "@distri/database/collection/createCollection"
import { uniqueOnSupplied } from "@distri/database/collection/upgrades/supplied"
import * as IndexBuilds from "@distri/database/collection/IndexBuilds"
import { alter } from "@distri/database/node/writes/alter"
import { createWithBound } from "@distri/database/node/bounds/bounds"
import { storedIn, wantedBy } from "@distri/database/node/upgrades/transitions"
import * as Declarations from "@distri/database/node/pure/Declarations"
import type { Host } from "@distri/functions/Host"
import { check, duplicates, Refused } from "./admission.ts"
import * as Records from "./records.ts"
import { throughOutages } from "./throughOutages.ts"

export interface Node {
  readonly host: Host
  /** The parts of the option `confirmExpiry`. */
  readonly confirmed: ReadonlyArray<string>
  /** The collections whose new unique indexes wait for their migration. Meanwhile `db` enforces them (DB70). */
  readonly deferred: Set<Any>
}

interface Change {
  readonly addsExpiry?: boolean
  /** The expiry of a paused release that has returned. */
  readonly resumes?: string
  /** Also builds the indexes that only make reads faster. */
  readonly addsLookups?: boolean
  /** The ids of the releases that have stopped. */
  readonly retired?: ReadonlyArray<string>
}

/** Undefined if the collection does not exist, or needs no change. */
const plan = ({ deferred, host }: Node, state: State, definition: Any, change: Change) => {
  const actual = storedIn(state, definition)
  if (actual === undefined) return undefined
  const { own, stored } = wantedBy(definition, actual)
  const isDeferred = (index: Declarations.Index) =>
    deferred.has(definition) &&
    uniqueOnSupplied(definition).some((each) => Declarations.hasSameColumns(each, index)) &&
    !stored.indexes.some((each) => each.unique && Declarations.hasSameColumns(each, index))
  const releases = Records.releasesIn(state, definition)
  const isRetired = ({ id }: Records.Release) => change.retired?.includes(id) === true
  const others = releases.filter(
    (each) => !isRetired(each) && each.id !== Records.identify(host, definition).id
  )
  const paused = others.filter((each) => each.isPaused && each.expires !== change.resumes)
  const next = Declarations.target(
    { ...(change.resumes && { expires: change.resumes }), ...stored },
    {
      own: { ...own, indexes: own.indexes.filter((index) => !isDeferred(index)) },
      others: others.map((each) => {
        const declared = paused.includes(each) ? Struct.omit(each, ["expires"]) : each
        return each.isAdmitted ? declared : Declarations.withoutNewLimits(stored, declared)
      }),
      retired: [...releases.filter(isRetired), ...paused.map((each) => ({ ...each, indexes: [] }))],
      addsExpiry: change.addsExpiry === true
    }
  )
  const wanted = change.addsLookups ? next : Declarations.withoutNewLookups(stored, next)
  return Declarations.isSame(actual, wanted) ? undefined : wanted
}

export const wouldChange = (
  node: Node,
  state: State,
  definition: Any,
  retired: ReadonlyArray<string>
): boolean => plan(node, state, definition, { retired }) !== undefined

export const apply = Effect.fnUntraced(function* (node: Node, definition: Any, change: Change) {
  const { host } = node
  while (plan(node, host.current(), definition, change) !== undefined) {
    const state = yield* host.latest
    const wanted = plan(node, state, definition, change)
    if (wanted === undefined) return
    // `alter` would cancel the build of another node, or of an operator.
    if (isBuilding(state, definition)) yield* Effect.sleep("200 millis")
    else
      yield* alter(host.documents, definition, wanted).pipe(
        Effect.catchIf(IndexBuilds.isCancelled, () => Effect.void),
        Effect.catchIf(
          (error) => error._tag === "DuplicateKey" && !node.deferred.has(definition),
          (error) =>
            Effect.flatMap(defer(node, definition), (is) => (is ? Effect.void : Effect.fail(error)))
        ),
        Effect.andThen(host.latest)
      )
  }
}, throughOutages)

const isBuilding = ({ builds }: State, { collection }: Any) =>
  builds.some((each) => each._tag === "Running" && each.collection === collection)

/** Outdated documents share a key if they all lack one of its fields. */
const defer = Effect.fnUntraced(function* ({ deferred, host }: Node, definition: Any) {
  const census = uniqueOnSupplied(definition).length > 0 && host.censuses.of(definition)
  if (!census) return false
  while (!(yield* census.covers(Infinity)) && census.ids.size === 0) yield* census.nextStep
  if (census.ids.size > 0) deferred.add(definition)
  return deferred.has(definition)
})

/** Creates the collection, unless it exists. */
export const create = Effect.fnUntraced(function* ({ documents, ...host }: Host, definition: Any) {
  if (storedIn(host.current(), definition) !== undefined) return
  if (definition.declaredBound) yield* createWithBound(documents, definition)
  yield* documents.execute({ _tag: "CreateCollection", ...storedDefinition(definition) }).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void),
    // The node must start, to make room. A write to the collection fails, or creates it as it is declared.
    Effect.catchTag("DatabaseFull", ({ message }) =>
      Effect.logError(`the collection "${definition.collection}" could not be created: ${message}`)
    )
  )
  yield* host.latest
}, throughOutages)

const record = (host: Host, definition: Any, isAdmitted: boolean) =>
  Records.update(host, definition, (releases) => {
    const actual = storedIn(host.current(), definition)
    const wanted = actual && wantedBy(definition, actual)
    // An upgrade keeps the indexes of earlier schemas for a while, so it inherits them.
    const inherited = (wanted?.own.indexes ?? []).filter(
      (index) => !definition.indexes.some((each) => Declarations.hasSameColumns(each, index))
    )
    const declared = Records.declarationOf(definition)
    const { indexes } = Records.declarationOf({ indexes: [...declared.indexes, ...inherited] })
    const earlier = releases.length === 0 && wanted ? unrecorded(wanted) : releases
    const borrowed = isAdmitted ? [] : indexes.filter(isOperatorsIn(actual?.indexes ?? [], earlier))
    const own = {
      ...declared,
      indexes,
      ...Records.identify(host, definition),
      isAdmitted,
      ...(borrowed.length > 0 && { borrowed })
    }
    return Records.withRelease(earlier, own)
  }).pipe(throughOutages)

const isOperatorsIn =
  (stored: ReadonlyArray<Declarations.Index>, releases: ReadonlyArray<Records.Release>) =>
  (index: Declarations.Index) => {
    const isSame = (each: Declarations.Index) => Declarations.hasSameColumns(each, index)
    const declaring = releases.filter(({ indexes }) => indexes.some(isSame))
    return declaring.length > 0
      ? declaring.every((each) => Declarations.borrows(each, index))
      : stored.some((each) => !each.unique && isSame(each))
  }

/** A node of Distri 0.6.0 may rely on what this release would remove. */
const unrecorded = ({ own, stored }: ReturnType<typeof wantedBy>): Array<Records.Release> => {
  const alone = { own, others: [], retired: [], addsExpiry: false }
  const final = Declarations.target(stored, alone)
  if (Declarations.isSame(final, Declarations.target(stored, { ...alone, others: [stored] })))
    return []
  const isOperators = (index: Declarations.Index) =>
    !index.unique && final.indexes.some((each) => Declarations.hasSameColumns(each, index))
  const indexes = stored.indexes.filter((index) => !isOperators(index))
  const identity = { id: Records.unrecordedId, schema: "", isAdmitted: false }
  return [{ ...Records.declarationOf({ ...stored, indexes }), ...identity }]
}

/** Fails with `Refused`. Each phase ends for all collections first, so a refused release has deleted nothing. */
export const admit = Effect.fnUntraced(function* (node: Node, definitions: ReadonlyArray<Any>) {
  const { host } = node
  const forAll = <E extends Error, R>(phase: (definition: Any) => Effect.Effect<unknown, E, R>) =>
    Effect.forEach(definitions, (each) => phase(each).pipe(Effect.catch(refuse(host, each))), {
      concurrency: "unbounded",
      discard: true
    })
  yield* forAll((each) => check(host, each, node.confirmed))
  yield* throughOutages(Records.createRecords(host)).pipe(
    Effect.catch(refuse(host, definitions[0]!))
  )
  yield* forAll(
    Effect.fnUntraced(function* (each) {
      yield* create(host, each)
      // If this node stops now, the others must know what to remove.
      if (plan(node, host.current(), each, { addsExpiry: true })) yield* record(host, each, false)
      yield* throughOutages(host.latest)
      yield* apply(node, each, {})
    })
  )
  yield* forAll((each) => apply(node, each, { addsExpiry: true }))
  yield* forAll((each) => record(host, each, true))
  yield* Effect.orDie(throughOutages(host.latest))
  // Another node may just have retired an earlier, aborted start of this release.
  yield* forAll((each) => apply(node, each, { addsExpiry: true }))
})

/** The others have taken this node for stopped. Adds its expiry before and after the record, as `resume` does. */
export const readmit = (node: Node, definition: Any) => {
  const add = Effect.andThen(node.host.latest, apply(node, definition, { addsExpiry: true }))
  return Effect.all([add, record(node.host, definition, true), add])
}

const refuse =
  (host: Host, definition: Any) =>
  (error: Error): Effect.Effect<never, Refused> => {
    const { _tag, id, index } = Object(error)
    if (error instanceof Refused) return error
    return _tag === "DuplicateKey"
      ? duplicates(host, definition, { id, index })
      : new Refused({
          collection: definition.collection,
          problem: "cannot get its declared indexes, expiry and limits",
          fix: "Change the declaration or the documents, and deploy again",
          detail: error.message
        })
  }

const setPaused = (host: Host, definition: Any, id: string) =>
  Records.update(host, definition, (all) =>
    all.map((each) => (each.id === id ? { ...each, isPaused: true } : each))
  )

/** Removes the expiry of a release that may return, unless another release declares it too. */
export const pause = Effect.fnUntraced(function* (
  node: Node,
  definition: Any,
  { expires, id }: Records.Release
) {
  const { host } = node
  const isShared = Records.releasesIn(host.current(), definition).some(
    (each) => each.id !== id && !each.isPaused && each.expires === expires
  )
  if (!expires || isShared || storedIn(host.current(), definition)?.expires !== expires) return
  yield* setPaused(host, definition, id)
  yield* host.latest
  yield* apply(node, definition, {})
  // Another node may have resumed it just before the removal.
  yield* setPaused(host, definition, id)
})

/**
 * Adds the expiry before the record changes, in case of a crash, and after, in case another node has removed it.
 * That node may remove it later still, and then stop. So `isPaused: false` has each decision repeat this, until the
 * release `isAlone`.
 */
export const resume = (
  node: Node,
  definition: Any,
  { expires, id }: Records.Release,
  isAlone: boolean
) => {
  const add = Effect.andThen(node.host.latest, apply(node, definition, { resumes: expires! }))
  const mark = Records.update(node.host, definition, (all) =>
    all.map((each) => {
      if (each.id !== id) return each
      return isAlone ? Struct.omit(each, ["isPaused"]) : { ...each, isPaused: false }
    })
  )
  return Effect.all([add, mark, add])
}

/** The record changes last, so that it still names what a crash has left over. */
export const retire = Effect.fnUntraced(function* (
  node: Node,
  definition: Any,
  retired: ReadonlyArray<string>
) {
  const { host } = node
  const before = storedIn(host.current(), definition)
  // If one of them has just returned, and this node stops halfway, the mark makes it add its expiry again.
  for (const { expires, id } of Records.releasesIn(host.current(), definition))
    if (expires && retired.includes(id)) yield* setPaused(host, definition, id)
  yield* apply(node, definition, { retired })
  yield* Records.update(host, definition, (all) => all.filter(({ id }) => !retired.includes(id)))
  const after = storedIn(yield* host.latest, definition)
  if (before && after && !Declarations.isSame(before, after))
    yield* Effect.logInfo(
      `"${definition.collection}" no longer has the indexes, expiry or limits that only a stopped release declared`
    )
})
