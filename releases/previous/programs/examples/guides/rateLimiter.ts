import { RateLimiterDistri, Service } from "distri"
import { App } from "distri/app"
import { Console, Effect, Schema } from "effect"
import { RateLimiter } from "effect/persistence"

export class Invite extends Service.make("Invite", {
  payload: Schema.Struct({ email: Schema.String })
}) {}

const sendMail = (email: string) => Console.log(`a mail to ${email}`)

const invite = Invite.toLayer(
  Effect.fn(function* ({ email }) {
    const limiter = yield* RateLimiter.RateLimiter
    const turn = RateLimiter.sleep(limiter, { key: "mail", limit: 10, window: "1 second" })
    yield* Effect.orDie(turn)
    yield* sendMail(email)
  })
)

export const app = App.make({
  name: "invitations",
  api: [Invite],
  handlers: [invite],
  provide: [RateLimiterDistri.layer()]
})
