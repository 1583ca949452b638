/** Tells what a document and its index entries count towards each limit, before it is stored. `memory` is an estimate. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { CreateCollection } from "@distri/store/command/Command"
import * as Collections from "@distri/store/state/Collections"
import * as Footprint from "@distri/store/state/Footprint"
import * as Size from "@distri/store/state/Size"
import { start } from "@distri/store/value/LogIndex"
import { normalize } from "@distri/store/value/Normal"
import type { Document } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"

export const sizerFor = Effect.fnUntraced(function* (
  options: Omit<typeof CreateCollection.Type, "_tag" | "collection">
) {
  const indexes = (options.indexes ?? []).map((index) => ({ ...index, unique: !!index.unique }))
  const sized = Collections.make({ uid: start, name: "", options, indexes })
  const nowMs = yield* Clock.currentTimeMillis
  return (document: Document) => {
    const size = { bytesMax: 0, maxBytes: 0, maxDocuments: 0, memory: 0 }
    const each = Collections.toStored(sized, document, start, normalize)
    if (each._tag !== "Stored" || each.stored.expiresMs <= nowMs) return size
    const delta = Work.finish(Collections.deltaOf(sized, undefined, each.stored))
    if (delta._tag !== "Growth") return size
    size.maxBytes = each.stored.bytes
    size.memory = Footprint.ofDocument(document)
    for (const [at, { bytes, keys }] of delta.indexChanges.entries()) {
      const hasPostings = sized.indexes[at]!.postings !== undefined
      const used = hasPostings ? Math.min(bytes, Size.bytesPerPosting * keys.length) : bytes
      size.maxBytes += used
      size.memory += used + (hasPostings ? 0 : Footprint.bytesPerIndexEntry * keys.length)
    }
    return { ...size, bytesMax: delta.bytes, maxDocuments: 1 }
  }
})
