/** The documents that no background work changes, with their revisions. */
import { asSystem, type Backup, Database } from "distri"
import { Effect, Stream } from "effect"
import * as assert from "node:assert/strict"
import { patiently, same } from "./calls.ts"

const names = [
  "tickets",
  "contacts",
  "attachments",
  "auth-user",
  "auth-organization",
  "auth-member"
]

/** As JSON, in which a date is `{ "$date": ms }`. */
const plain = (value: unknown): unknown => {
  if (value instanceof Date) return { $date: value.getTime() }
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]))
}

export const read = Effect.forEach(names, (collection) =>
  Effect.gen(function* () {
    const { documents } = yield* Database
    const page = yield* documents.read({ collection }, { ...patiently, limit: 1000 })
    assert.equal(page.next, undefined)
    const found = page.found.map(({ document, rev }) => ({ rev, document: plain(document) }))
    return { collection, found }
  })
).pipe((effect) => asSystem(effect))

export type Stored = Effect.Success<typeof read>

/** Compares what this node has. Returns the number of documents. */
export const check = Effect.fnUntraced(function* (stored: Stored) {
  same("the collections", yield* read, stored)
  return stored.flatMap(({ found }) => found).length
})

export const checkBackup = Effect.fnUntraced(function* (backup: Backup.Backup, stored: Stored) {
  for (const { collection, found } of stored) {
    const saved = backup.collections.find(({ name }) => name === collection)
    assert.ok(saved, `the collection ${collection} is missing`)
    const documents = found.map(({ document }) => document)
    same(collection, plain(yield* Stream.runCollect(saved.documents)), documents)
  }
})
