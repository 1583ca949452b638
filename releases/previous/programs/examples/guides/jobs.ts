import { Collection, db, DocumentNotFound, Mutation } from "distri"
import { App } from "distri/app"
import { Queue, read, transact } from "distri/cluster"
import { Effect, Schedule, Schema } from "effect"

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({ _id: Schema.String, title: Schema.String, reminders: Schema.Natural }),
  open: true
}) {}

export class OpenTicket extends Mutation.make("OpenTicket", {
  payload: Schema.Struct({ title: Schema.String }),
  success: Schema.String
}) {}

/** A placeholder for the client of an email provider. */
const sendMail = (text: string, _options: { idempotencyKey: string }) => Effect.log(text)

class Reminders extends Queue.make("reminders", Schema.Struct({ ticketId: Schema.String })) {}

export const openTicket = OpenTicket.toLayer(function* ({ title }) {
  const ticketId = yield* db(Tickets).add({ title, reminders: 0 })
  yield* Reminders.offer({ ticketId }, { id: ticketId, delay: "4 hours" })
  return ticketId
})

export const remind = Reminders.consume(
  function* ({ ticketId }, job) {
    const { title } = yield* read(db(Tickets).getOrFail(ticketId))
    yield* sendMail(`Please look at "${title}"`, { idempotencyKey: job.idempotencyKey })
    yield* transact(function* () {
      yield* db(Tickets).update(ticketId, { inc: { reminders: 1 } })
    })
  },
  { concurrency: 4 }
)

export const app = App.make({
  name: "support",
  api: [OpenTicket],
  collections: [Tickets],
  handlers: [openTicket],
  workers: [remind]
})

class Webhooks extends Queue.make("webhooks", Schema.String, {
  maxAttempts: 5,
  retrySchedule: Schedule.exponential("1 minute")
}) {}

export const tell = Effect.fn(function* (customer: string) {
  yield* Webhooks.offer("opened", { key: customer })
  yield* Webhooks.offer("closed", { key: customer })
})

class CloseTicket extends Mutation.make("CloseTicket", {
  payload: Schema.Struct({ ticketId: Schema.String }),
  error: DocumentNotFound
}) {}

export const closeTicket = CloseTicket.toLayer(function* ({ ticketId }) {
  yield* db(Tickets).delete(ticketId)
  yield* Reminders.withdraw(ticketId)
})

export { CloseTicket, Webhooks }
