/** A search that ignores how apostrophes, quotes and dashes were typed. */
import { Client, Collection, foldPunctuation } from "distri"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"

class Shops extends Collection.make("shops", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String, search: Schema.String }),
  indexes: [{ name: "search", keys: ["search.$suffixes"] }]
}) {}

const named = (name: string) => ({ name, search: foldPunctuation(name) })

export const searching = Effect.gen(function* () {
  const shops = (yield* Client).collection(Shops)
  yield* shops.create
  yield* shops.addAll([named("Ada's Lamps"), named("L’Atelier")])
  for (const typed of ["ada’s", "l'atelier"])
    assert.equal(yield* shops.count({ search: { $contains: foldPunctuation(typed) } }), 1)
})
