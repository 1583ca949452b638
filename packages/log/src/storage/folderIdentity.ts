/**
 * Reads and writes the `identity` file, which ties a data folder to a cloud, a node and an incarnation (a
 * random id; under a new one, Raft treats the node as a new member). Also quarantines a damaged log, by
 * moving its files to the subfolder `damaged-<n>`.
 *
 * `quarantine` writes a new incarnation, atomically, before it moves the log's files. A crash in
 * between therefore never leaves an empty log under an incarnation that has voted, which could then vote
 * twice in one term.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import { decodeIdentity, encodeIdentity, type Identity } from "./pure/Identity.ts"
import { formatVersion } from "./pure/FormatMarker.ts"
import { ForeignFolder, NewerFormat } from "./StorageOpenError.ts"
import {
  damagedFolderNumber,
  isTempFile,
  isSegment,
  isSnapshot,
  pathOf,
  readFile,
  replaceFile,
  type Folder
} from "./dataFolder.ts"

/** The cloud and node that the folder is expected to belong to. */
export type Owner = Pick<Identity, "cluster" | "node">

const fileName = "identity"

/**
 * Returns undefined if the file is missing or damaged. Fails if it has a newer format, or if `owner` is given
 * and the file names another.
 */
export const readIdentity = Effect.fnUntraced(function* (folder: Folder, owner?: Owner) {
  const bytes = yield* readFile(folder, fileName)
  const identity = bytes === undefined ? undefined : decodeIdentity(bytes)
  if (identity === undefined) return undefined
  const { directory } = folder
  if ("newer" in identity) {
    const file = pathOf(folder, fileName)
    return yield* new NewerFormat({ file, found: identity.newer, known: formatVersion })
  }
  if (owner === undefined) return identity
  const { cluster, node } = identity
  if (cluster !== owner.cluster) {
    const expected = owner.cluster
    return yield* new ForeignFolder({ directory, of: "cloud", expected, found: cluster })
  }
  if (node !== owner.node) {
    return yield* new ForeignFolder({ directory, of: "node", expected: owner.node, found: node })
  }
  return identity
})

/**
 * Writes an identity with a new random incarnation. `quarantineNumber` is the `n` of the `damaged-<n>` that
 * files are about to move to, or 0.
 */
export const createIdentity = Effect.fnUntraced(function* (
  folder: Folder,
  owner: Owner,
  quarantineNumber = 0
) {
  const random = yield* SecureRandom.SecureRandom
  const incarnation = Hex.encode(yield* random.randomBytes(8))
  const identity: Identity = { ...owner, incarnation, quarantineNumber }
  yield* replaceFile(folder, fileName, encodeIdentity(identity))
  return identity
})

/**
 * Moves the log's files to a new subfolder `damaged-<n>`, numbered after those in the folder's `listing`.
 * The subfolder also gets a copy of the old identity file. Returns the folder's new identity.
 */
export const quarantine = Effect.fnUntraced(function* (
  folder: Folder,
  owner: Owner,
  listing: ReadonlyArray<string>
) {
  const quarantineNumber = 1 + Math.max(0, ...listing.map(damagedFolderNumber))
  const target = damagedFolder(folder, quarantineNumber)
  const oldIdentity = yield* readFile(folder, fileName)
  yield* folder.disk.makeDirectory(target.directory)
  if (oldIdentity !== undefined) yield* replaceFile(target, fileName, oldIdentity)
  const newIdentity = yield* createIdentity(folder, owner, quarantineNumber)
  return yield* finishQuarantine(folder, newIdentity)
})

/** Moves the files and clears `quarantineNumber`. Also runs at startup, after a crash in `quarantine`. */
export const finishQuarantine = Effect.fnUntraced(function* (folder: Folder, identity: Identity) {
  const target = damagedFolder(folder, identity.quarantineNumber)
  for (const name of yield* folder.disk.list(folder.directory)) {
    if (isSegment(name) || isSnapshot(name) || isTempFile(name)) {
      yield* folder.disk.rename(pathOf(folder, name), pathOf(target, name))
    }
  }
  yield* folder.disk.syncDirectory(target.directory)
  yield* folder.disk.syncDirectory(folder.directory)
  const finished: Identity = { ...identity, quarantineNumber: 0 }
  yield* replaceFile(folder, fileName, encodeIdentity(finished))
  return finished
})

const damagedFolder = ({ disk, directory }: Folder, number: number): Folder => ({
  disk,
  directory: `${directory}/damaged-${number}`
})
