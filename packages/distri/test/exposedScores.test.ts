// @module-tag long
import { App } from "@distri/app"
import { asSystem, Collection, db, Mutation, Query, User, Vector } from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, by: Schema.String, embedding: Vector.schema(2) })
}) {}

const ofScores = { user: Me, success: Schema.Array(Schema.Finite) }
class Add extends Mutation.make("Add", { user: Me }) {}
class OwnScores extends Query.make("OwnScores", ofScores) {}
class AllScores extends Query.make("AllScores", ofScores) {}

const own = ({ id }: { readonly id: string }) => Effect.succeed({ by: id })
const scores = () =>
  Effect.map(
    db(Notes).find({ filter: { $near: { field: "embedding", vector: Vector.from([1, 0]) } } }),
    (found) => found.map(({ $score }) => $score)
  )

const app = App.make({
  name: "notes",
  api: [Add, OwnScores, AllScores],
  collections: [Notes],
  handlers: [
    Notes.rules(Me, { read: own, write: own }),
    Add.toLayer(function* () {
      yield* Effect.orDie(db(Notes).add({ by: (yield* Me).id, embedding: Vector.from([1, 2]) }))
    }),
    OwnScores.toLayer(scores),
    AllScores.toLayer(() => asSystem(scores()))
  ]
})

it.live("[VE10] a check reports the score of a document that the caller may not read", () =>
  Effect.gen(function* () {
    const steps = [
      { call: "Add", user: { id: "ada" } },
      ...["OwnScores", "AllScores"].map((call) => ({ call, user: { id: "bob" } }))
    ]
    const { exposed = [], finding } = yield* checkSeed(
      app,
      { replay: { seed: 1, nodes: 1, steps } } as never,
      1
    )
    assert.isUndefined(finding?.detail)
    assert.deepStrictEqual(
      exposed.map(({ subject }) => subject),
      ["AllScores shows notes.embedding"]
    )
  })
)
