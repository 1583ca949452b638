/** What nodes and clients share: a mutation and a query. */
import { Mutation, Query } from "distri"
import { Schema } from "effect"

const Visitor = Schema.Struct({ name: Schema.NonEmptyString })

export class Greet extends Mutation.make("Greet", { payload: Visitor, success: Schema.String }) {}
export class Visits extends Query.make("Visits", { payload: Visitor, success: Schema.Int }) {}
