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
class Percent extends Query.make("Percent", ofScores) {}
class Product extends Query.make("Product", ofScores) {}
class Lucky extends Query.make("Lucky", ofScores) {}
class OwnPercent extends Query.make("OwnPercent", ofScores) {}

const own = ({ id }: { readonly id: string }) => Effect.succeed({ by: id })
const nearest = () =>
  db(Notes).find({ filter: { $near: { field: "embedding", vector: Vector.from([1, 0]) } } })
const scores = () => Effect.map(nearest(), (found) => found.map(({ $score }) => $score))
let luck = 100
const toPercent = (score: number) => Math.round(100 * score)

const app = App.make({
  name: "notes",
  api: [Add, OwnScores, AllScores, Percent, Product, Lucky, OwnPercent],
  collections: [Notes],
  handlers: [
    Notes.rules(Me, { read: own, write: own }),
    Add.toLayer(function* () {
      yield* Effect.orDie(db(Notes).add({ by: (yield* Me).id, embedding: Vector.from([1, 2]) }))
    }),
    OwnScores.toLayer(scores),
    AllScores.toLayer(() => asSystem(scores())),
    Percent.toLayer(() => Effect.map(asSystem(scores()), (all) => all.map(toPercent))),
    Product.toLayer(function* () {
      const notes = yield* asSystem(db(Notes).find({}))
      return [Math.max(0, ...notes.map(({ embedding: [x, y] }) => Math.round((x! + y!) / 10)))]
    }),
    Lucky.toLayer(() => Effect.map(asSystem(nearest()), () => [++luck])),
    OwnPercent.toLayer(function* () {
      const [{ id }, found] = [yield* Me, yield* asSystem(nearest())]
      return found.filter(({ by }) => by === id).map(({ $score }) => toPercent($score))
    })
  ]
})

it.live(
  "[VE10] a check reports a value that is computed from a vector that the caller may not read",
  () =>
    Effect.gen(function* () {
      const steps = [
        { call: "Add", user: { id: "ada" } },
        ...["OwnScores", "AllScores", "Percent", "Product"].map((call) => ({
          call,
          user: { id: "bob" }
        })),
        ...["Lucky", "Add", "OwnPercent"].map((call) => ({ call, user: { id: "bob" } }))
      ]
      const { exposed = [], finding } = yield* checkSeed(
        app,
        { replay: { seed: 1, nodes: 1, steps } } as never,
        1
      )
      assert.isUndefined(finding?.detail)
      assert.deepStrictEqual(
        exposed.map(({ subject }) => subject),
        ["AllScores", "Percent", "Product"].map((name) => `${name} shows notes.embedding`)
      )
    })
)
