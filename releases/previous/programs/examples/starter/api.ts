/** What nodes, clients and the page share: who calls, and what they can call. */
import { Mutation, Query, User } from "distri"
import { Schema } from "effect"

const Session = Schema.Struct({
  id: Schema.String,
  sessionId: Schema.String,
  name: Schema.String
})

/** The user who has logged in. Only the gateway may say who that is. */
export class Me extends User.make("Me", Session, { trust: ["gateway"] }) {}

/** Counts a visit of the user, and returns a greeting. */
export class Greet extends Mutation.make("Greet", {
  user: Me,
  success: Schema.String
}) {}

/** The ten users with the most visits. It needs no login. */
export class Visits extends Query.make("Visits", {
  user: Me.optional,
  success: Schema.Array(Schema.Struct({ name: Schema.String, visits: Schema.Int }))
}) {}
