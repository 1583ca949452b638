import { CloudNode, Collection, db, Mutation } from "distri"
import { ClusterDistri, Queue, transact } from "distri/cluster"
import { Effect, Layer, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String, title: Schema.String, reminders: Schema.Natural }),
  open: true
}) {}
class OpenTicket extends Mutation.make("OpenTicket", {
  payload: Schema.Struct({ title: Schema.String }),
  success: Schema.String
}) {}
const Api = RpcGroup.make(OpenTicket)
const options = { listen: "127.0.0.1:7400", closed: true, collections: [Tickets] }

declare const sendMail: (text: string, options: { idempotencyKey: string }) => Effect.Effect<void>

class Reminders extends Queue.make("reminders", Schema.Struct({ ticket: Schema.String })) {}

const openTicket = OpenTicket.toLayer(function* ({ title }) {
  const ticket = yield* db(Tickets).add({ title, reminders: 0 })
  yield* Reminders.offer({ ticket }, { delay: "4 hours" })
  return ticket
})

const remind = Reminders.consume(
  function* ({ ticket }, job) {
    yield* sendMail(`Please look at ticket ${ticket}`, { idempotencyKey: job.id })
    yield* transact(function* () {
      yield* db(Tickets).update(ticket, { inc: { reminders: 1 } })
    })
  },
  { concurrency: 4 }
)

export const Node = remind.pipe(
  Layer.provideMerge(ClusterDistri.layer({ keepFinished: "7 days" })),
  Layer.provideMerge(CloudNode.layer(Api, options)),
  Layer.provide(openTicket)
)

class Webhooks extends Queue.make("webhooks", Schema.String, {
  maxAttempts: 5,
  retrySchedule: Schedule.exponential("1 minute")
}) {}

export const tell = Effect.fn(function* (customer: string) {
  yield* Webhooks.offer("opened", { key: customer })
  yield* Webhooks.offer("closed", { key: customer })
})
