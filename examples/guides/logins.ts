import { Mutation } from "distri"
import { Gateway } from "distri/gateway"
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

const services = [Login]

/** `examples/conduit/users.ts` checks passwords. */
declare const checkPassword: (email: string, password: string) => Effect.Effect<{ _id: string }>

const tokens = Jwt.make({ secret: DistriNode.secret() })

const login = Login.toLayer(function* ({ email, password }) {
  const { _id } = yield* checkPassword(email, password)
  return yield* tokens.sign({ id: _id })
})

const gateway = Gateway.layer({ services, authenticate: tokens.authenticate })

const resets = Jwt.forPurpose("reset", { secret: DistriNode.secret(), expiresIn: "15 minutes" })

export { gateway, login, resets }
