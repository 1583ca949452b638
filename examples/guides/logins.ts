import { Mutation } from "distri"
import { App } from "distri/app"
import * as Jwt from "distri/gateway/Jwt"
import { DistriNode } from "distri/node"
import { type Effect, Schema } from "effect"
import { Me } from "./shop.ts"

class Login extends Mutation.make("Login", {
  user: Me.optional,
  payload: Schema.Struct({ email: Schema.String, password: Schema.String }),
  success: Schema.String,
  secret: true
}) {}

/** `examples/conduit/users.ts` checks passwords. */
declare const checkPassword: (email: string, password: string) => Effect.Effect<{ _id: string }>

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
