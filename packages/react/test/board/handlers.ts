import { Collection, db } from "@distri/core"
import { Effect, Layer, Schema } from "effect"
import { Me, Post, Posts, Remove, Save, Saved } from "./api.ts"

const { Int, String: Text } = Schema
class Rows extends Collection.make("rows", {
  document: Schema.Struct({ _id: Text, n: Int }),
  open: true
}) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Text, user: Text, at: Int, text: Text }),
  open: true
}) {}

export const handlers = Layer.mergeAll(
  Post.toLayer((n) => Effect.asVoid(db(Rows).add({ n }))),
  Remove.toLayer((n) => Effect.asVoid(db(Rows).deleteAll({ n }))),
  Posts.toLayer(function* ({ cursor }) {
    const page = yield* db(Rows).page({ sort: [["n", -1]], limit: 3, cursor })
    return { ...page, documents: page.documents.map(({ n }) => n) }
  }),
  Save.toLayer(function* (text) {
    yield* db(Notes).add({ user: (yield* Me).id, at: yield* db(Notes).count(), text })
  }),
  Saved.toLayer(function* () {
    const notes = yield* db(Notes).find({ filter: { user: (yield* Me).id }, sort: [["at", 1]] })
    return notes.map(({ text }) => text)
  })
)
