/** The operator's direct access, which shows documents as they are stored. */
import { Client } from "distri"
import type { Fields } from "distri/store"
import { Array, Effect } from "effect"
import { patiently } from "./calls.ts"

/** The first 1,000 documents, by their ids. */
export const storedIn = Effect.fnUntraced(function* (collection: string) {
  const { documents } = yield* Client
  const { found } = yield* documents.read(
    { collection, sort: [["_id", 1]] },
    { ...patiently, limit: 1000 }
  )
  return found.map(({ document }) => document)
})

export const store = Effect.fnUntraced(function* (collection: string, all: ReadonlyArray<Fields>) {
  const { documents } = yield* Client
  const adds = all.map((document) => ({ _tag: "AddDocument", collection, document }) as const)
  for (const operations of Array.chunksOf(adds, 100)) {
    yield* documents.execute({ _tag: "Batch", operations }, patiently)
  }
})

/** An id that sorts like its number. */
export const idOf = (index: number) => String(index).padStart(4, "0")
