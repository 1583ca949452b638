/**
 * Gives the reads of `db` the result that they will have once the collection is migrated, and all cascades have ended
 * (DB70, RF5). Most reads need nothing for that, and go straight to the store.
 *
 * The others collect their corrected matches (`scan.ts`) in a collection of their own, on which the usual read runs.
 */
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import type { Grouping } from "@distri/store/query/Aggregation"
import type { GroupQuery } from "@distri/store/query/group"
import * as Base from "@distri/store/state/Base"
import * as Collections from "@distri/store/state/Collections"
import { byText, type State, type Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Any } from "@distri/database/collection/schema/Definition"
import { loosen, misread, type Tested } from "@distri/database/collection/upgrades/differences"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { DbRead } from "../DbRead.ts"
import * as Limits from "../limits.ts"
import type { Meter } from "../meter.ts"
import { type Orphans, orphansAt } from "../references/orphans.ts"
import { type Correction, pathsOf, scan, type Scanned, type Source } from "../stored/scan.ts"
import { possibleIn, upgraded, upgradesFor } from "../stored/upgraded.ts"

/** What a query and a mutation do in their own ways. */
export interface Reading {
  readonly meter: Meter
  readonly source: () => Source
  /** Makes the run depend on which cascades are under way. */
  readonly followCascades: () => Effect.Effect<unknown>
  /** Makes the run depend on the documents that it has examined. */
  readonly dependOn: (definition: Any, scanned: Scanned) => Effect.Effect<unknown>
  /** Runs a live query again if a document comes to match this. */
  readonly watchFor?: ((read: Read) => void) | undefined
  /** A reader of another state, which records nothing. */
  readonly readerOf: (state: State) => DbRead["Service"]
}

export interface Reader extends Reading {
  readonly host: FunctionHost
  /** Reads the documents as they are stored, and records the reads for a live query or a commit. */
  readonly stored: DbRead["Service"]
}

/** Whether a read of this collection may ever need a correction. */
export const mayNeed = ({ references }: FunctionHost, definition: Any): boolean =>
  suppliedBy(definition) !== undefined || references.from(definition.collection).length > 0

/** Corrects only for cascades, because decoding upgrades a single document. */
export const get = (reader: Reader, definition: Any, id: string) => {
  const getting = reader.stored.get(definition, id)
  if (reader.host.references.from(definition.collection).length === 0) return getting
  return Effect.flatMapEager(getting, (stored) =>
    Effect.flatMapEager(stored ? orphansOf(reader, definition) : Effect.undefined, (orphans) =>
      orphans ? orphans.correct(definition, stored!) : Effect.succeed(stored)
    )
  )
}

export const find = (reader: Reader, definition: Any, query: Read & { readonly skip?: number }) => {
  if (!mayNeed(reader.host, definition)) return reader.stored.find(definition, query)
  const read = "skip" in query ? includingSkipped(query) : query
  return search(reader, definition, read, pathsOf(read), (view) => view.find(definition, query))
}

const includingSkipped = ({ limit, skip = 0, ...rest }: Read & { readonly skip?: number }): Read =>
  limit === undefined ? rest : { ...rest, limit: skip + limit }

export const count = (reader: Reader, definition: Any, query: Read) => {
  const { collection, filter = {} } = query
  return search(reader, definition, { collection, filter }, [], (view) =>
    view.count(definition, query)
  )
}

export const group = (reader: Reader, definition: Any, query: GroupQuery, grouping: Grouping) => {
  const { collection, filter = {} } = query
  const paths = [grouping.by ?? [], grouping.fields.flatMap(({ path }) => path ?? [])].flat()
  return search(reader, definition, { collection, filter }, paths, (view) =>
    view.group(definition, query, grouping)
  )
}

/** Calls `use` with a view in which the matches of `read` are correct. `paths` are used in addition to the filter. */
const search = <A>(
  reader: Reader,
  definition: Any,
  read: Read,
  paths: ReadonlyArray<string>,
  use: (view: DbRead["Service"]) => Effect.Effect<A>
): Effect.Effect<A> => {
  if (!mayNeed(reader.host, definition)) return use(reader.stored)
  const tested = { filter: read.filter, paths }
  if (reader.watchFor) watchForOutdated(reader, definition, tested)
  return Effect.flatMapEager(correctionFor(reader, definition, tested), (correction) => {
    if (correction === undefined) return use(reader.stored)
    const collecting = reader.meter.track(collect(reader, definition, correction, read, tested))
    return Effect.flatMap(collecting, (state) =>
      use(state ? reader.readerOf(state) : reader.stored)
    )
  })
}

/** Undefined unless a cascade is under way that concerns this collection. */
export const orphansOf = (
  reading: Reading,
  definition: Any
): Effect.Effect<Orphans | undefined> => {
  const source = reading.source()
  if (!source.host.references.from(definition.collection).some((edge) => edge.hidesOrphans))
    return Effect.undefined
  return Effect.flatMapEager(reading.followCascades(), () =>
    Effect.mapEager(orphansAt(source), (orphans) =>
      orphans?.concern(definition) ? orphans : undefined
    )
  )
}

/** Undefined if the stored documents give `tested` the right result. */
export const correctionFor = (
  reading: Reading,
  definition: Any,
  tested: Tested
): Effect.Effect<Correction | undefined> =>
  Effect.flatMapEager(
    reading.meter.track(upgradesFor(reading.source(), definition, tested)),
    (upgrades) =>
      Effect.mapEager(orphansOf(reading, definition), (orphans): Correction | undefined => {
        if (orphans === undefined) return upgrades
        const cleared = orphans.differencesIn(definition)
        const correct = (stored: Stored) => orphans.correct(definition, stored)
        return {
          differences: (field) => cleared(field) ?? upgrades?.differences(field),
          apply: upgrades
            ? (stored) => Effect.flatMap(upgraded(definition, stored), correct)
            : correct,
          preload: (page) => orphans.preload(definition, page)
        }
      })
  )

/** An older release may yet write a document that matches only once it is upgraded. */
const watchForOutdated = ({ source, watchFor }: Reading, definition: Any, tested: Tested) => {
  const possible = possibleIn(source(), definition)
  if (possible === undefined || misread(tested, possible).length === 0) return
  const filter = { $and: [loosen(tested.filter, possible), suppliedBy(definition)!.outdated] }
  watchFor!({ collection: definition.collection, filter })
}

/** Returns a state in which the collection has only the corrected matches, or undefined if none needs that. */
export const collect = Effect.fnUntraced(function* (
  reading: Reading,
  definition: Any,
  correction: Correction,
  read: Read,
  tested: Tested
) {
  const source = reading.source()
  const { state } = source
  const collection = Tree.get(state.collections, read.collection)
  if (collection === undefined) return undefined
  const matches: Array<Stored> = []
  const maxBytes = yield* source.run(() => Base.heldMaxBytes(collection))
  let bytes = 0
  const scanned = yield* scan(source, correction, read, (match) => {
    if ((bytes += match.footprint) <= maxBytes) matches.push(match)
  })
  // An older release may write a match before the commit, which notices that only among the candidates (DB70).
  const needsValidation = source.isForLog && misread(tested, correction.differences).length > 0
  const canValidate = scanned.examined <= Limits.corrected.max && bytes <= maxBytes
  if (scanned.corrected === 0 && !(needsValidation && canValidate)) return undefined
  if (scanned.corrected > 0) noteSlow(reading, definition, tested, scanned)
  if (bytes > maxBytes)
    return yield* Effect.die(Limits.tooLargeToCorrect(reading.meter.name, read.collection))
  yield* reading.dependOn(definition, scanned)
  matches.sort((a, b) => byText(a.document._id, b.document._id))
  const spec = { uid: collection.uid, name: collection.name, options: {}, indexes: [] }
  const built = yield* source.run(() => Collections.restore(spec, collection.version, matches))
  const { collection: own } = built as Collections.Put
  return { ...state, collections: Tree.set(state.collections, own.name, own, Tree.makeEdit()) }
})

const noteSlow = (
  { meter, source }: Reading,
  definition: Any,
  tested: Tested,
  scanned: Scanned
) => {
  const { censuses, warn } = source().host
  const census = censuses.running(definition)
  const fields = census ? misread(tested, census.differences) : []
  if (fields.length === 0) return
  const [{ name: handler }, { collection }] = [meter, definition]
  const subject = `${handler} ${collection}`
  const examined = Math.max(scanned.examined, censuses.slowReads.get(subject)?.examined ?? 0)
  censuses.slowReads.set(subject, { handler, collection, fields, examined })
  if (2 * examined <= Limits.corrected.max) return
  warn(
    "outdated",
    subject,
    () =>
      `${handler} examines ${examined} documents of "${collection}", because some get their "${fields[0]}" only from an upgrade or a default; to let it use an index again, run "distri migrate"`
  )
}
