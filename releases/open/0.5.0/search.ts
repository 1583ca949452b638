/** An index of vectors with a stored cursor, and a full-text index with a cache. */
import { Client, Collection, db, Query, Vector } from "distri"
import { Array, Effect, Schema } from "effect"
import { has, patiently, same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { plain, storedIn } from "../shared/documents.ts"

const dimensions = 24

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    team: Schema.String,
    embedding: Vector.schema(dimensions)
  }),
  indexes: [{ name: "meaning", keys: ["team", "embedding.$vector"] }],
  open: true
}) {}

export class Articles extends Collection.make("articles", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String }),
  indexes: [{ name: "words", keys: ["text.$words"] }],
  open: true
}) {}

export class Nearest extends Query.make("Nearest", {
  payload: Schema.Struct({ limit: Schema.Int, cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Schema.Struct({ _id: Schema.String, $score: Schema.Number })),
    next: Schema.optionalKey(Schema.String)
  })
}) {}

/** A fixed direction for each seed. */
const vectorOf = (seed: number) =>
  Vector.from(Array.makeBy(dimensions, (at) => (((seed + 3) * (at + 5) ** 2) % 101) - 50))

const idOf = (number: number) => String(number).padStart(3, "0")

const note = (number: number) => ({
  _id: idOf(number),
  team: number % 3 === 0 ? "blue" : "red",
  embedding: vectorOf(number)
})

/** The first 30 are in the snapshot. The log deletes 1 by `$near`, and adds 30. */
const notes = Array.makeBy(31, note).filter(({ _id }) => _id !== "001")

const filter = { team: "red", $near: { field: "embedding", vector: vectorOf(50) } } as const

export const nearest = Nearest.toLayer((page) => db(Notes).page({ filter, ...page }))

export interface Stored {
  /** The first page of `Nearest`. */
  readonly page: { readonly ids: ReadonlyArray<string>; readonly next: string }
  /** Its whole result. */
  readonly ranking: ReadonlyArray<{ readonly _id: string; readonly $score: number }>
}

const ranks = (expected: ReadonlyArray<object>, cursor?: string) =>
  Effect.map(call(Nearest, { limit: 100, cursor }), ({ documents }) =>
    has("the ranking", documents, expected)
  )

export const hasNewVectors = ({ ranking }: Stored) => ranks([{ _id: "050" }, ...ranking.slice(1)])

export const searchesVectors = Effect.fnUntraced(function* (stored: Stored) {
  const { page, ranking } = stored
  const collection = (yield* Client).collection(Notes)
  same("the notes", plain(yield* storedIn("notes")), plain(notes))
  has("the plan", yield* collection.explain({ filter }, patiently), { index: "meaning" })
  yield* ranks(ranking)
  yield* ranks(ranking.slice(page.ids.length), page.next)

  yield* collection.add(note(50), patiently)
  yield* collection.delete(page.ids[0]!, patiently)
  yield* hasNewVectors(stored)
})

/** Each article begins one word later. Together, they are just enough for an index cache. */
const article = (number: number) => ({
  _id: idOf(number),
  text: Array.makeBy(1050, (at) => `w${1000 + number + at}`).join(" ")
})

/** 0 is deleted before the snapshot. The log deletes 1, rewrites 2, and adds 100. */
const remainingArticles = [
  { _id: "002", text: "rewritten w2100" },
  ...Array.range(3, 100).map(article)
]

/** A release may build the index instead of loading its cache, but must find the same. */
export const searchesText = Effect.gen(function* () {
  const articles = (yield* Client).collection(Articles)
  has("the articles", yield* storedIn("articles"), remainingArticles)
  for (const word of ["w1000", "w1002", "w1007", "w1600", "w2100", "w2149", "rewritten"]) {
    const filter = { $search: { text: word, fields: ["text"] } } as const
    has("the plan", yield* articles.explain({ filter }, patiently), { index: "words" })
    same(
      word,
      (yield* articles.distinct("_id", filter, patiently)).toSorted(),
      remainingArticles.filter(({ text }) => text.split(" ").includes(word)).map(({ _id }) => _id)
    )
  }
})
