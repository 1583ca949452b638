/**
 * Computes a short hash that is equal for equal states, regardless of their history. If two nodes have
 * applied the same entries and their digests differ, a bug made them diverge, and one must load a snapshot.
 *
 * The digest is cheap because every collection maintains the sum of its documents' hashes, and a sum
 * does not depend on order. Those hashes are cached; `Audit.ts` checks them.
 *
 * Snapshots store the digest and are verified against it, so its computation must not change.
 */
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import * as Work from "../Work.ts"
import * as Base from "./Base.ts"
import { ofSessions } from "./resultFingerprints.ts"
import type { Build, Collection, Index, State, Stored } from "./State.ts"

/** Scratch space for two 53-bit numbers. Hashing them as strings would take ten times as long. */
const units = new Uint16Array(8)

/** Splits `value` into four 16-bit units. Each assignment truncates to the lowest 16 bits. */
const writeUnits = (at: number, value: number) => {
  const high = Math.floor(value / 2 ** 32)
  units[at] = value
  units[at + 1] = value >>> 16
  units[at + 2] = high
  units[at + 3] = high >>> 16
}

/**
 * Hashes a document's fingerprint (the hash of its content) with its revision (the log index of its last
 * change). `Collection.sum` is the sum of these hashes.
 *
 * @category getters
 */
export const documentHash = ({ fingerprint, rev }: Stored): number => {
  writeUnits(0, fingerprint)
  writeUnits(4, rev)
  return Fingerprint.ofUnits(units, units.length)
}

/** Returns the hash of the state as 13 hexadecimal digits. @category getters */
export const digest = (state: State): string => Work.finish(digestInSteps(state))

/** Like `digest`, but can pause (`Work.ts`) while it hashes the sessions. @category getters */
export const digestInSteps = (state: State): Work.Work<string> =>
  Work.andThen(resultTotals(state), (results) => digestWith(state, results))

/** The number of sessions and of results under keys, and the sum of their fingerprints. @category models */
export interface ResultTotals {
  readonly sessions: number
  readonly keys: number
  readonly sum: number
}

/** @category getters */
export const resultTotals = ({ keys, keysSum, sessions }: State): Work.Work<ResultTotals> =>
  Work.andThen(ofSessions(sessions), (sessionsSum) => ({
    sessions: sessions.size,
    keys: keys.size,
    sum: Fingerprint.add(keysSum, sessionsSum)
  }))

/** The digest of a state whose sessions and keys are not in memory. @category getters */
export const digestWith = (state: State, results: ResultTotals): string => {
  const { bytes, documents, index: lastApplied, language, time } = state
  const collections = Array.from(Tree.entries(state.collections), ([, collection]) =>
    collectionSummary(collection)
  )
  const hashedParts = [
    lastApplied,
    time,
    language,
    documents,
    bytes,
    results.sessions,
    results.keys,
    results.sum,
    collections,
    // Only language 3 has builds.
    ...state.builds.map(buildSummary)
  ]
  return Fingerprint.toHex(Fingerprint.of(JSON.stringify(hashedParts)))
}

const collectionSummary = (collection: Collection): ReadonlyArray<unknown> => {
  const { bytes, indexes, name, options, sum, uid, version } = collection
  return [
    name,
    uid,
    version,
    Base.size(collection),
    bytes,
    sum,
    options.expires ?? null,
    options.documentsMax ?? null,
    options.bytesMax ?? null,
    indexes.map(indexSummary)
  ]
}

const buildSummary = (build: Build) => {
  const { indexes, options } = build.target
  return [
    build.collection,
    build.id,
    [options.expires, options.documentsMax, options.bytesMax],
    indexes.map(({ keys, name, unique }) => [name, keys, unique]),
    build._tag === "Running"
      ? [build.cursor, build.last, collectionSummary(build.partial)]
      : build.reason._tag
  ]
}

const indexSummary = (index: Index) => {
  const { bytes, keys, multi: isMultikey, name, unique } = index
  return [name, keys, unique, isMultikey, Base.entryCount(index), bytes]
}
