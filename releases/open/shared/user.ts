/** The user of the applications that have accounts. */
import { User } from "distri"
import { Schema } from "effect"

export class Me extends User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String })
) {}
