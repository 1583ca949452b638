import { Mutation, Service } from "distri"
import { Schema } from "effect"
import { Me } from "./shop.ts"

export class Post extends Mutation.make("Post", {
  user: Me,
  payload: Schema.String,
  limit: { calls: 30, per: "1 minute" }
}) {}

export class Login extends Service.make("Login", {
  user: Me.optional,
  payload: Schema.Struct({ email: Schema.String, password: Schema.String }),
  limit: [
    { calls: 30, per: "1 minute", by: "address" },
    { calls: 5, per: "1 minute", by: ({ email }) => email.toLowerCase() }
  ]
}) {}
