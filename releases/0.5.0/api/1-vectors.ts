/** Vector search: scores, pages, live results, writes by `$near`, and `fuseRankings`. */
import { Client, Collection, db, fuseRankings, Mutation, Query, Vector } from "distri"
import { App } from "distri/app"
import { TestCloud } from "distri/simulation"
import { Effect, Schema, Stream } from "effect"
import * as assert from "node:assert/strict"
import { has, patiently, reaches, run } from "./support.ts"

const Embedding = Vector.schema(2)

class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    team: Schema.String,
    embedding: Schema.optionalKey(Embedding)
  }),
  indexes: [{ name: "meaning", keys: ["team", "embedding.$vector"] }],
  open: true
}) {}

class Nearest extends Query.make("Nearest", {
  payload: Schema.Struct({ vector: Embedding, cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Schema.Struct({ _id: Schema.String, $score: Schema.Number })),
    next: Schema.optionalKey(Schema.String)
  })
}) {}

class DeleteSimilar extends Mutation.make("DeleteSimilar", { payload: Embedding }) {}

const near = (vector: Vector.Vector, minScore: number) =>
  ({ team: "red", $near: { field: "embedding", vector, minScore } }) as const

const app = App.make({
  api: [Nearest, DeleteSimilar],
  collections: [Notes],
  handlers: [
    Nearest.toLayer(({ cursor, vector }) =>
      db(Notes).page({ filter: near(vector, -0.5), limit: 2, cursor })
    ),
    DeleteSimilar.toLayer((vector) => Effect.asVoid(db(Notes).deleteAll(near(vector, 0.99))))
  ]
})

const [east, north, west] = [Vector.from([3, 0]), Vector.from([0, 0.1]), Vector.from([-1, 0])]
const northeast = Vector.from(new Float32Array([1, 1]))

has([...new Int8Array(Vector.from([2, -0.5, 0]))], [127, -32, 0])
has(Vector.toNumbers(north), [0, 1])
has([Vector.similarity(east, north), Vector.similarity(east, west)], [0, -1])
assert.throws(() => Vector.from([0, 0]), RangeError)

const ranking = (...ids: ReadonlyArray<string>) => ids.map((_id) => ({ _id }))
has(fuseRankings([ranking("a", "b", "c"), ranking("d", "b")], { limit: 3 }), ranking("b", "a", "d"))

const program = Effect.gen(function* () {
  const { call, live } = yield* Client
  const notes = yield* TestCloud.collection(Notes)
  for (const [_id, embedding] of Object.entries({ east, north, northeast, west }))
    yield* notes.add({ _id, team: "red", embedding }, patiently)
  yield* notes.add({ _id: "foreign", team: "blue", embedding: east }, patiently)
  yield* notes.add({ _id: "unembedded", team: "red" }, patiently)
  yield* Effect.flip(notes.add({ _id: "long", team: "red", embedding: Vector.from([1, 2, 3]) }))

  const first = yield* call(Nearest, { vector: east }, patiently)
  has(first.documents, [
    { _id: "east", $score: 1 },
    { _id: "northeast", $score: Vector.similarity(east, northeast) }
  ])
  has(yield* call(Nearest, { vector: east, cursor: first.next! }, patiently), {
    documents: [{ _id: "north", $score: 0 }],
    next: undefined
  })

  let shown: unknown
  yield* live(Nearest, { vector: east }).pipe(
    Stream.runForEach(({ value }) => Effect.sync(() => (shown = value.documents))),
    Effect.forkScoped
  )
  const current = Effect.sync(() => shown)
  yield* reaches(current, ranking("east", "northeast"))
  yield* call(DeleteSimilar, east, patiently)
  yield* reaches(current, ranking("northeast", "north"))
})

await run(Effect.provide(Effect.scoped(program), TestCloud.layer(app)))
console.log("ok vectors: scores, pages, live results, a delete by $near, fused rankings")
