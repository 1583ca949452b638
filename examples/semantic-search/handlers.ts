import { Client, db, fuseRankings } from "distri"
import { Effect } from "effect"
import { AddNote, Embed, FindNotes, Related, Search, StartBackfill } from "./api.ts"
import { Backfills, Embeddings } from "./jobs.ts"
import { Notes } from "./model.ts"

export const addNote = AddNote.toLayer(function* (note) {
  const id = yield* db(Notes).add(note)
  yield* Embeddings.offer(id)
  return id
})

export const related = Related.toLayer(function* (id) {
  const { embedding: vector, team } = yield* db(Notes).getOrFail(id)
  if (vector === undefined) return []
  return yield* db(Notes).find({
    filter: { team, _id: { $ne: id }, $near: { field: "embedding", vector } },
    limit: 5
  })
})

export const search = Search.toLayer(
  Effect.fn(function* ({ team, text }) {
    const client = yield* Client
    const vector = yield* client.call(Embed, text)
    return yield* client.call(FindNotes, { team, text, vector })
  }, Effect.orDie)
)

export const findNotes = FindNotes.toLayer(function* ({ team, text, vector }) {
  const byMeaning = yield* db(Notes).find({
    filter: { team, $near: { field: "embedding", vector, minScore: 0.2 } },
    limit: 50
  })
  const byWords = yield* db(Notes).find({
    filter: { team, $search: { text, fields: ["text"] } },
    sort: [["$score", -1]],
    limit: 50
  })
  return fuseRankings([byMeaning, byWords], { limit: 10 })
})

export const startBackfill = StartBackfill.toLayer(() => Effect.asVoid(Backfills.offer("")))
