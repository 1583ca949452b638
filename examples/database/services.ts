/** A mutation: its handler writes to the database on the node that it runs on. */
import { db, Mutation } from "distri"
import { DateTime, Effect, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Users } from "./collections.ts"

export class EmailTaken extends Schema.TaggedError<EmailTaken>()("EmailTaken", {
  email: Schema.String
}) {}

export class SignUp extends Mutation.make("SignUp", {
  payload: Schema.Struct({ name: Schema.String, email: Schema.String, city: Schema.String }),
  success: Schema.String,
  error: EmailTaken
}) {}

export class Services extends RpcGroup.make(SignUp) {}

export const signUp = SignUp.toLayer(function* ({ city, email, name }) {
  const joined = yield* DateTime.now
  return yield* db(Users)
    .add({ name, email, age: 18, joined, address: { city }, tags: [] })
    .pipe(Effect.catchTag("DuplicateKey", () => new EmailTaken({ email })))
})
