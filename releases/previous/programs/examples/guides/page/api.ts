/** What the snippets for React call. */
import { Mutation, Query } from "distri"
import { Schema } from "effect"

const payload = Schema.Struct({ name: Schema.String })

export class Greet extends Mutation.make("Greet", { payload }) {}
export class Visits extends Query.make("Visits", { payload, success: Schema.Int }) {}
