/** Opening, changing and finding tickets. `rules.ts` keeps each call within the caller's organisations. */
import { db } from "distri"
import { DateTime, Effect } from "effect"
import * as Api from "./api.ts"
import { Deadlines } from "./escalation.ts"
import { Members, Orgs, Tickets } from "./model.ts"
import { asDeskOf } from "./rules.ts"
import { notify, verified } from "./webhooks.ts"

/** The ticket, its deadline and its webhook are stored together, or not at all. */
const open = Effect.fnUntraced(function* (orgId: string, draft: typeof Api.Draft.Type) {
  const org = yield* db(Orgs).getOrFail(orgId)
  const [last] = yield* db(Tickets).find({ filter: { orgId }, sort: [["number", -1]], limit: 1 })
  const number = (last?.number ?? 0) + 1
  const ticketId = yield* db(Tickets).add({
    orgId,
    number,
    createdAt: yield* DateTime.nowAsDate,
    status: "open",
    assignee: null,
    escalated: false,
    comments: 0,
    subject: draft.subject,
    requester: draft.requester,
    body: draft.body
  })
  yield* Deadlines.offer({ orgId, ticketId }, { delay: `${org.slaSeconds} seconds` })
  yield* notify(ticketId, "opened")
  return { ticketId, number }
})

export const openTicket = Api.OpenTicket.toLayer(({ orgId, ...draft }) => open(orgId, draft))

/** A signed request has no user, so the desk checks it and opens the ticket. */
export const openInbound = Api.Inbound.toLayer(function* (request) {
  const asDesk = asDeskOf(request.orgId)
  const draft = yield* verified(request).pipe(asDesk)
  return yield* open(request.orgId, draft).pipe(asDesk)
})

export const setStatus = Api.SetStatus.toLayer(function* ({ ticketId, status }) {
  yield* db(Tickets).update(ticketId, { set: { status } })
  yield* notify(ticketId, "status")
})

export const assign = Api.Assign.toLayer(function* ({ ticketId, userId }) {
  const { orgId } = yield* db(Tickets).getOrFail(ticketId)
  if (userId !== null) {
    const seats = yield* db(Members).count({ orgId, userId })
    if (seats === 0) return yield* new Api.Refused({ message: "The assignee is no member." })
  }
  yield* db(Tickets).update(ticketId, { set: { assignee: userId } })
})

export const inbox = Api.Inbox.toLayer(({ orgId, status, cursor }) =>
  db(Tickets).page({ filter: { orgId, status }, sort: [["number", -1]], limit: 10, cursor })
)

export const counts = Api.Counts.toLayer(function* ({ orgId }) {
  return {
    open: yield* db(Tickets).count({ orgId, status: "open" }),
    pending: yield* db(Tickets).count({ orgId, status: "pending" }),
    closed: yield* db(Tickets).count({ orgId, status: "closed" })
  }
})

/** The best matches come first. */
export const search = Api.Search.toLayer(({ orgId, text }) =>
  db(Tickets).find({
    filter: { orgId, $search: { text, fields: ["subject", "body", "replies"] } },
    sort: [["$score", -1]],
    limit: 20
  })
)
