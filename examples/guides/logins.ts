import { Mutation } from "distri"
import { App } from "distri/app"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { Effect, Schema } from "effect"
import { Me } from "./shop.ts"

class Login extends Mutation.make("Login", {
  user: Me.optional,
  payload: Schema.Struct({ email: Schema.String, password: Schema.String }),
  success: Schema.String
}) {}

/** A placeholder that accepts any password. `examples/conduit/users.ts` has a real check. */
const checkPassword = (email: string, _password: string) => Effect.succeed({ _id: `user-${email}` })

const tokens = Jwt.make({ secret: DistriNode.secret() })

const login = Login.toLayer(function* ({ email, password }) {
  const account = yield* checkPassword(email, password)
  return yield* tokens.sign({ id: account._id })
})

export const app = App.make({
  name: "shop",
  api: [Login],
  handlers: [login],
  gateway: { authenticate: tokens.authenticate }
})

export const resets = Jwt.forPurpose("reset", {
  secret: DistriNode.secret(),
  expiresIn: "15 minutes"
})
