/** The documents that make.ts writes and open.ts expects. */
import { Vector } from "distri"

export const dimensions = 24

/** A fixed direction for each seed. */
export const vectorOf = (seed: number) =>
  Vector.from(
    Array.from({ length: dimensions }, (_, at) => (((seed + 3) * (at + 5) ** 2) % 101) - 50)
  )

const idOf = (number: number) => String(number).padStart(3, "0")

export const note = (number: number) => ({
  _id: idOf(number),
  team: number % 3 === 0 ? "blue" : "red",
  embedding: vectorOf(number)
})

/** The first 30 are in the snapshot. The log deletes 1 by `$near`, and adds 30. */
export const notes = Array.from({ length: 31 }, (_, number) => note(number))
export const remainingNotes = notes.filter(({ _id }) => _id !== "001")

export const nearest = (seed: number) =>
  ({ team: "red", $near: { field: "embedding", vector: vectorOf(seed) } }) as const

/** Each article begins one word later. Together, they are just enough for an index cache. */
export const article = (number: number) => ({
  _id: idOf(number),
  text: Array.from({ length: 1050 }, (_, at) => `w${1000 + number + at}`).join(" ")
})

export const articles = Array.from({ length: 100 }, (_, number) => article(number))

/** 0 is deleted before the snapshot. The log deletes 1, rewrites 2, and adds 100. */
export const remainingArticles = [
  { _id: "002", text: "rewritten w2100" },
  ...articles.slice(3),
  article(100)
]

/** The values that 0.5.0 has chosen in one cloud. */
export interface Stored {
  /** Shortly before the kill. */
  readonly timeMs: number
  /** The first page of `nearest(50)`. */
  readonly page: { readonly ids: ReadonlyArray<string>; readonly next: string }
  /** The whole result of `nearest(50)`. */
  readonly ranking: ReadonlyArray<{ readonly _id: string; readonly $score: number }>
  /** The first steps of the running jobs, with their idempotency keys. */
  readonly begun: ReadonlyArray<string>
}

/** The contents of expected.json. */
export interface Expected {
  readonly release: string
  readonly folder: Stored
  readonly postgres: Stored
}
