/** Computes the vectors in the background. */
import { Client, db } from "distri"
import { Queue, read, transact } from "distri/cluster"
import { Option, Schema } from "effect"
import { Embed } from "./api.ts"
import { Notes } from "./model.ts"

export class Embeddings extends Queue.make("embeddings", Schema.String) {}

export const embedNote = Embeddings.consume(function* (id) {
  const note = yield* read(db(Notes).get(id))
  if (Option.isNone(note)) return
  const { text } = note.value
  const embedding = yield* (yield* Client).call(Embed, text, { timeout: "1 minute" })
  yield* transact(function* () {
    // If the text has changed meanwhile, this vector is outdated.
    yield* db(Notes).updateOne({ _id: id, text }, { set: { embedding } })
  })
})

/** The payload is the last id that the backfill has visited. */
export class Backfills extends Queue.make("backfills", Schema.String) {}

export const backfill = Backfills.consume((after) =>
  transact(function* () {
    const notes = yield* db(Notes).find({ filter: { _id: { $gt: after } }, limit: 50 })
    for (const { _id, embedding } of notes)
      if (embedding === undefined) yield* Embeddings.offer(_id, { priority: 5 })
    if (notes.length > 0) yield* Backfills.offer(notes.at(-1)!._id)
  })
)
