/** Private notes, as one module from which each option of `App.make` takes its parts. */
import { Collection, db, Mutation, Query, User } from "distri"
import { Effect, Schema } from "effect"

export class Me extends User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String })
) {}

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, ownerId: Schema.String, text: Schema.String })
}) {}

const own = ({ id }: { readonly id: string }) => Effect.succeed({ ownerId: id })
export const rules = Notes.rules(Me, { read: own, write: own })

export class Write extends Mutation.make("Write", {
  user: Me,
  payload: Schema.Struct({ text: Schema.String }),
  success: Schema.String
}) {}

export const write = Write.toLayer(function* ({ text }) {
  return yield* db(Notes).add({ ownerId: (yield* Me).id, text })
})

export class Mine extends Query.make("Mine", { user: Me, success: Schema.Array(Notes.document) }) {}

export const mine = Mine.toLayer(() => db(Notes).find({}))
