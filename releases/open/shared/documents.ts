/** Reads documents as they are stored, and compares them with those of `expected.json`. */
import { Backup, Client, type Documents } from "distri"
import type { Fields } from "distri/store"
import { Effect, Stream } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { has, patiently, same } from "./assertions.ts"

/** The documents are `plain`, and sorted by id. */
export interface StoredCollection {
  readonly documents: ReadonlyArray<{ readonly document: unknown; readonly rev: number }>
  readonly definition?: unknown
}

export type StoredCollections = Readonly<Record<string, StoredCollection>>

/** As JSON, in which a date is `{ "$date": ms }`, and bytes are `{ "$bytes": base64 }`. */
export const plain = (value: unknown): unknown => {
  if (value instanceof Date) return { $date: value.getTime() }
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString("base64") }
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]))
}

const readAll = Effect.fnUntraced(function* <E>(documents: Documents<E>, collection: string) {
  const all: Array<{ readonly document: Fields; readonly rev: number }> = []
  let cursor: string | undefined
  do {
    const page = yield* documents.read({ collection }, { ...patiently, limit: 500, cursor })
    all.push(...page.found)
    cursor = page.next
  } while (cursor !== undefined)
  return all
})

/** The documents of a collection with their revisions, in the form of `expected.json`. */
export const contentsOf = <E>(documents: Documents<E>, collection: string) =>
  Effect.map(readAll(documents, collection), (all) =>
    all.map(({ document, rev }) => ({ document: plain(document), rev }))
  )

/** The documents of a collection by id, without pending upgrades or cascades. */
export const storedIn = (collection: string) =>
  Client.use(({ documents }) => readAll(documents, collection)).pipe(
    Effect.map((all) => all.map(({ document }) => document))
  )

export const add = (collection: string, document: Fields) =>
  Client.use(({ documents }) =>
    documents.execute({ _tag: "AddDocument", collection, document }, patiently)
  )

/** Asserts how the database runs a read. A scan would give the same documents as an index. */
export const hasPlan = (collection: string, filter: Fields, expected: object) =>
  Client.use(({ documents }) => documents.explain({ collection, filter }, patiently)).pipe(
    Effect.map((plan) => has(`the plan for ${collection}`, plan, expected))
  )

/** Compares documents, revisions and definitions. */
export const compare = Effect.fnUntraced(function* <E>(
  documents: Documents<E>,
  collections: StoredCollections
) {
  assert.notDeepEqual(collections, {})
  for (const [name, stored] of Object.entries(collections)) {
    same(name, yield* contentsOf(documents, name), stored.documents)
    if (stored.definition === undefined) continue
    has(`the definition of ${name}`, yield* documents.describe!(name, patiently), stored.definition)
  }
})

export const compareByClient = (collections: StoredCollections) =>
  Client.use(({ documents }) => compare(documents, collections))

/** Verifies the backup against its digest. */
export const readBackup = (file: string) => Backup.read(Stream.make(fs.readFileSync(file)), file)

export const documentsIn = ({ collections }: Backup.Backup, collection: string) => {
  const found = collections.find(({ name }) => name === collection)
  assert.ok(found, `the backup lacks the collection ${collection}`)
  return Stream.runCollect(found.documents)
}

export const compareBackup = Effect.fnUntraced(function* (
  backup: Backup.Backup,
  collections: StoredCollections
) {
  assert.notDeepEqual(collections, {})
  for (const [name, { documents }] of Object.entries(collections)) {
    const expected = documents.map(({ document }) => document)
    same(`${name} in the backup`, plain(yield* documentsIn(backup, name)), expected)
  }
})

/** Reads the data folder of each node by itself, so that no node can make up for another. */
export const compareFolders = Effect.fnUntraced(function* (
  folder: string,
  collections: StoredCollections,
  names: ReadonlyArray<string> = ["a", "b", "c"]
) {
  for (const name of names) {
    const { backup } = yield* Backup.openFolder(path.join(folder, name))
    yield* compareBackup(yield* backup, collections)
  }
}, Effect.scoped)
