import { Client, Mutation } from "distri"
import type { Sim } from "distri/simulation"
import { Effect, Schema } from "effect"

export class Register extends Mutation.make("Register", {
  payload: Schema.Struct({ email: Schema.String, password: Schema.String }),
  success: Schema.Struct({ id: Schema.String, sessionId: Schema.String })
}) {}

export const options: Sim.CheckOptions = {
  signUp: Effect.fn(function* ({ email, password }) {
    const client = yield* Client
    const { id, sessionId } = yield* client.call(Register, { email, password })
    return { id, sessionId }
  }),
  coverageMin: 0.9
}
