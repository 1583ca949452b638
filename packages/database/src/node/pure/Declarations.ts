/**
 * Decides which indexes, expiry and limits a collection has while releases come and go (DB21).
 *
 * A restriction holds from the start of the first node that declares it, until the last such node has stopped. So every
 * node can rely on its own declaration, and two releases never undo each other's changes. Only what a release has
 * declared is removed again: an operator's index stays.
 */
import { columnOf } from "@distri/store/state/IndexKeys"
import { equals } from "@distri/store/value/Compare"

export type Index = {
  readonly name: string
  readonly keys: ReadonlyArray<string>
  readonly unique?: boolean
}

export type Declaration = {
  readonly indexes: ReadonlyArray<Index>
  readonly expires?: string
  readonly documentsMax?: number
  readonly bytesMax?: number
  /** An operator's plain indexes that a release would take over. They stay if it is never admitted. */
  readonly borrowed?: ReadonlyArray<Index>
}

export const borrows = ({ borrowed = [] }: Declaration, index: Index): boolean =>
  borrowed.some((each) => hasSameColumns(each, index))

export interface Releases {
  readonly own: Declaration
  /** The other releases that may be running. */
  readonly others: ReadonlyArray<Declaration>
  /** The releases whose last node has stopped. */
  readonly retired: ReadonlyArray<Declaration>
  /** Whether a collection without an expiry gets that of `own`. It deletes documents, so the caller checks first. */
  readonly addsExpiry: boolean
}

/** Begins the name of an index whose declared name is still in use. */
export const prefix = "distri--next-"
const nameMaxLength = 64

export const interimName = (name: string): string => (prefix + name).slice(0, nameMaxLength)

/** A stored index may be the `$sparse` form of the declared one (DB78). */
export const hasSameColumns = (a: Index, b: Index): boolean =>
  equals(a.keys.map(columnOf), b.keys.map(columnOf))

export const isSame = (a: Declaration, b: Declaration): boolean =>
  a.expires === b.expires &&
  a.documentsMax === b.documentsMax &&
  a.bytesMax === b.bytesMax &&
  a.indexes.length === b.indexes.length &&
  a.indexes.every(({ keys, name, unique }) =>
    b.indexes.some((it) => it.name === name && equals(it.keys, keys) && !it.unique === !unique)
  )

/** The definition that the collection should have now. */
export const target = (stored: Declaration, releases: Releases): Declaration => {
  const running = [releases.own, ...releases.others]
  const lowest = (limit: "documentsMax" | "bytesMax") => {
    const value = Math.min(...running.map((each) => each[limit] ?? Infinity))
    return value < Infinity && { [limit]: value }
  }
  const expires = expiryOf(stored, releases)
  return {
    indexes: indexesOf(stored, releases),
    ...(expires !== undefined && { expires }),
    ...lowest("documentsMax"),
    ...lowest("bytesMax")
  }
}

/** For a release that was never admitted. The documents may exceed its limits, so those count only once they are stored. */
export const withoutNewLimits = (stored: Declaration, release: Declaration): Declaration => {
  const inForce = (limit: "documentsMax" | "bytesMax") =>
    Math.max(release[limit] ?? Infinity, stored[limit] ?? Infinity)
  return { ...release, documentsMax: inForce("documentsMax"), bytesMax: inForce("bytesMax") }
}

/** A collection has one expiry, so a release with another field waits for the earlier one to stop. */
const expiryOf = ({ expires }: Declaration, { addsExpiry, others, own, retired }: Releases) => {
  if (expires === undefined) return addsExpiry ? own.expires : undefined
  const running = [own, ...others]
  const declaresIt = (each: Declaration) => each.expires === expires
  return running.some(declaresIt) || !retired.some(declaresIt)
    ? expires
    : running.find((each) => each.expires !== undefined)?.expires
}

const indexesOf = (stored: Declaration, { others, own, retired }: Releases) => {
  const isAlone = others.length === 0
  const isObsolete = (index: Index, mustBeUnique: boolean) => {
    const declaresIt = ({ indexes }: Declaration) =>
      indexes.some((each) => hasSameColumns(each, index) && (each.unique || !mustBeUnique))
    const isReplaced =
      index.name.startsWith(prefix) || own.indexes.some(({ name }) => name === index.name)
    const ownsIt = (each: Declaration) =>
      declaresIt(each) && (mustBeUnique || !borrows(each, index))
    return !others.some(declaresIt) && (retired.some(ownsIt) || (isAlone && isReplaced))
  }
  // The store refuses two indexes with the same keys, so one serves both releases.
  const sameKeysIn = ({ indexes }: Declaration, { keys }: Index) =>
    indexes.find((each) => equals(each.keys, keys))
  const withUniqueness = (index: Index, before: Index | undefined): Index => ({
    name: index.name,
    keys: index.keys,
    unique: index.unique === true || (before?.unique === true && !isObsolete(before, true))
  })
  const kept = stored.indexes
    .filter((index) => !sameKeysIn(own, index) && !isObsolete(index, false))
    .map((index) => withUniqueness({ ...index, unique: false }, index))
  const declared = own.indexes.map((index) => {
    const before = sameKeysIn(stored, index)
    const isTaken = (isAlone ? kept : stored.indexes).some(({ name }) => name === index.name)
    const name =
      before && (isTaken || !isAlone) ? before.name : isTaken ? interimName(index.name) : index.name
    return withUniqueness({ ...index, name }, before)
  })
  return [...kept, ...declared]
}

/** Leaves out the new indexes that only make reads faster. */
export const withoutNewLookups = (stored: Declaration, next: Declaration): Declaration => ({
  ...next,
  indexes: next.indexes.filter(
    ({ keys, unique }) => unique || stored.indexes.some((each) => equals(each.keys, keys))
  )
})
