/** A job escalates an open ticket that has got no comment in time. */
import { db } from "distri"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { Tickets } from "./model.ts"
import { asDeskOf } from "./rules.ts"
import { notify } from "./webhooks.ts"

const Deadline = Schema.Struct({ orgId: Schema.String, ticketId: Schema.String })

/** Each ticket has one job here, which is delayed until its time is up. */
export class Deadlines extends Queue.make("deadlines", Deadline) {}

const escalate = Effect.fnUntraced(function* (ticketId: string) {
  const ticket = yield* db(Tickets).getOrFail(ticketId)
  if (ticket.status !== "open" || ticket.comments > 0) return
  yield* db(Tickets).update(ticketId, { set: { escalated: true } })
  yield* notify(ticketId, "escalated")
})

export const escalation = Deadlines.consume(({ orgId, ticketId }) =>
  transact(() => escalate(ticketId).pipe(asDeskOf(orgId)))
)
