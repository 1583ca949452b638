import { RateLimiterDistri, Service } from "distri"
import { TestCloud } from "distri/simulation"
import { Console, Effect, Layer, Schema } from "effect"
import { RateLimiter } from "effect/persistence"

class Invite extends Service.make("Invite", { payload: Schema.Struct({ email: Schema.String }) }) {}

const sendMail = (email: string) => Console.log(`a mail to ${email}`)

const invite = Invite.toLayer(
  Effect.fn(function* ({ email }) {
    const limiter = yield* RateLimiter.RateLimiter
    yield* RateLimiter.sleep(limiter, { key: "mail", limit: 10, window: "1 second" }).pipe(
      Effect.orDie
    )
    yield* sendMail(email)
  })
).pipe(Layer.provide(RateLimiterDistri.layer()))

export const cloud = TestCloud.layer([Invite], invite)
