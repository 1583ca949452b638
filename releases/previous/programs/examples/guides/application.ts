import { Mutation } from "distri"
import { App } from "distri/app"
import { Queue } from "distri/cluster"
import { Context, Effect, Layer, Schema } from "effect"

export class Invite extends Mutation.make("Invite", { payload: Schema.String }) {}
export class Invitations extends Queue.make("invitations", Schema.String) {}

interface Sends {
  readonly send: (to: string) => Effect.Effect<void>
}

export class Mailer extends Context.Service<Mailer, Sends>()("Mailer") {}

const invite = Invite.toLayer(function* (address) {
  yield* Invitations.offer(address)
})

const sendInvitation = Invitations.consume(function* (address) {
  const mailer = yield* Mailer
  yield* mailer.send(address)
})

export const makeApp = (mailer: Sends) =>
  App.make({
    api: [Invite],
    handlers: [invite],
    workers: [sendInvitation],
    provide: [Layer.succeed(Mailer, mailer)]
  })

export const app = makeApp({ send: (to) => Effect.log(`inviting ${to}`) })
