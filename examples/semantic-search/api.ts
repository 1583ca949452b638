/** The services. `app.ts` says which of them browsers may call. */
import { DocumentNotFound, Mutation, Query, Service, Vector } from "distri"
import { Schema } from "effect"

const Team = Schema.NonEmptyString.check(Schema.isMaxLength(60))
const Text = Schema.NonEmptyString.check(Schema.isMaxLength(1000))
const Hit = Schema.Struct({ _id: Schema.String, text: Schema.String })

/** The model all-MiniLM-L6-v2 returns 384 numbers. */
export const Embedding = Vector.schema(384)

export class AddNote extends Mutation.make("AddNote", {
  payload: Schema.Struct({ team: Team, text: Text }),
  success: Schema.String
}) {}

export class Related extends Query.make("Related", {
  payload: Schema.String,
  success: Schema.Array(Schema.Struct({ ...Hit.fields, $score: Schema.Finite })),
  error: DocumentNotFound
}) {}

export class Search extends Service.make("Search", {
  payload: Schema.Struct({ team: Team, text: Text }),
  success: Schema.Array(Hit),
  repeat: "read"
}) {}

export class Embed extends Service.make("Embed", {
  payload: Text,
  success: Embedding,
  repeat: "pure"
}) {}

export class FindNotes extends Query.make("FindNotes", {
  payload: Schema.Struct({ team: Team, text: Text, vector: Embedding }),
  success: Schema.Array(Hit)
}) {}

/** For the operator: embeds every note that has no vector. */
export class StartBackfill extends Mutation.make("StartBackfill", {}) {}
