/** Pages through a collection during concurrent writes, and counts how often each document is returned. */
import type { Client } from "distri"
import { Effect } from "effect"
import { Parcels } from "../collections.ts"
import type { Parcel } from "./Parcel.ts"
import type { Writer } from "./Writer.ts"

const limit = 250

export interface Pages {
  readonly pages: number
  readonly documents: number
  /** The number of initial parcels that no write touched before the last page was read. */
  readonly untouched: number
  /** The number of untouched parcels that were not returned exactly once. */
  readonly wrong: number
  /** Writes that were acknowledged meanwhile. */
  readonly writes: number
}

/** Reads the pages sorted by `grams`, so that updates move parcels between pages. */
export const read = Effect.fnUntraced(function* (
  client: Client["Service"],
  stored: ReadonlyArray<Parcel>,
  writer: Writer
) {
  const parcels = client.collection(Parcels)
  const before = writer.changes.length
  const times = new Map<string, number>()
  let pages = 0
  let documents = 0
  let cursor: string | undefined
  do {
    const page = yield* parcels.read({ sort: [["grams", 1]] }, { limit, cursor })
    for (const { document } of page.found)
      times.set(document._id, (times.get(document._id) ?? 0) + 1)
    pages += 1
    documents += page.found.length
    cursor = page.next
  } while (cursor !== undefined)
  const untouched = stored.filter(({ _id }) => !writer.touched.has(_id))
  return {
    pages,
    documents,
    untouched: untouched.length,
    wrong: untouched.filter(({ _id }) => times.get(_id) !== 1).length,
    writes: writer.changes.length - before
  } satisfies Pages as Pages
})
