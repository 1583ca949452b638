import { Collection, Query, Vector } from "@distri/core"
import * as Schema from "effect/Schema"
import { dimensions } from "./embeddings.ts"

const Embedding = Vector.schema(dimensions)

/** `of10` is the tenant if there are 10, and `of100` if there are 100. */
export class Items extends Collection.make("items", {
  document: Schema.Struct({
    _id: Schema.String,
    of10: Schema.Int,
    of100: Schema.Int,
    embedding: Embedding
  }),
  indexes: [
    { name: "of10", keys: ["of10", "embedding.$vector"] },
    { name: "of100", keys: ["of100", "embedding.$vector"] },
    { name: "all", keys: ["embedding.$vector"] }
  ]
}) {}

export class Nearest extends Query.make("Nearest", {
  payload: Schema.Struct({ tenants: Schema.Int, tenant: Schema.Int, vector: Embedding }),
  success: Schema.Array(Schema.Struct({ _id: Schema.String, $score: Schema.Finite }))
}) {}
