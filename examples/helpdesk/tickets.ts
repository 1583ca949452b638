/** Tickets and comments. An open ticket that gets no comment in time is escalated. */
import { db } from "distri"
import { Queue, transact } from "distri/cluster"
import { DateTime, Effect, Layer, Schema } from "effect"
import * as Api from "./api.ts"
import { Comments, Members, Orgs, Tickets } from "./model.ts"
import { agent, asDeskOf } from "./rules.ts"
import { notify, verified } from "./webhooks.ts"

const Deadline = Schema.Struct({ orgId: Schema.String, ticketId: Schema.String })
class Deadlines extends Queue.make("deadlines", Deadline) {}
const untouched = { status: "open", assignee: null, escalated: false, comments: 0 } as const

const open = Effect.fnUntraced(function* (draft: typeof Api.OpenTicket.payloadSchema.Type) {
  const { orgId } = draft
  const { slaSeconds } = yield* db(Orgs).getOrFail(orgId)
  const [last] = yield* db(Tickets).find({ filter: { orgId }, sort: [["number", -1]], limit: 1 })
  const [number, createdAt] = [(last?.number ?? 0) + 1, yield* DateTime.nowAsDate]
  const ticketId = yield* db(Tickets).add({ ...draft, ...untouched, number, createdAt })
  yield* Deadlines.offer({ orgId, ticketId }, { delay: `${slaSeconds} seconds` })
  yield* notify(ticketId, "opened")
  return { ticketId, number }
})

const escalate = Effect.fnUntraced(function* (ticketId: string) {
  const { status, comments } = yield* db(Tickets).getOrFail(ticketId)
  if (status !== "open" || comments > 0) return
  yield* db(Tickets).update(ticketId, { set: { escalated: true } })
  yield* notify(ticketId, "escalated")
})

export const escalation = Deadlines.consume(({ orgId, ticketId }) =>
  transact(() => escalate(ticketId).pipe(asDeskOf(orgId)))
)

export const tickets = Layer.mergeAll(
  Api.OpenTicket.toLayer(open),
  Api.Inbound.toLayer((request) =>
    verified(request).pipe(Effect.flatMap(open), asDeskOf(request.orgId))
  ),
  Api.SetStatus.toLayer(function* ({ ticketId, status }) {
    yield* db(Tickets).update(ticketId, { set: { status } })
    yield* notify(ticketId, "status")
  }),
  Api.Assign.toLayer(function* ({ ticketId, userId }) {
    const { orgId } = yield* db(Tickets).getOrFail(ticketId)
    if (userId !== null && (yield* db(Members).count({ orgId, userId })) === 0)
      return yield* new Api.Refused({ message: "The assignee is no member." })
    yield* db(Tickets).update(ticketId, { set: { assignee: userId } })
  }),
  Api.AddComment.toLayer(function* (comment) {
    const { _id, orgId, comments, replies = "" } = yield* db(Tickets).getOrFail(comment.ticketId)
    const characters = Array.from(`${replies} ${comment.text}`)
    const set = { comments: comments + 1, replies: characters.slice(-30_000).join("") }
    yield* db(Tickets).update(_id, { set })
    const [{ name: author }, at] = [yield* Api.Me, yield* DateTime.nowAsDate]
    yield* db(Comments).add({ ...comment, orgId, number: set.comments, author, at })
  }),
  Api.SendFile.toLayer(function* ({ ticketId }) {
    const writable = yield* agent(yield* Api.Me)
    return (yield* db(Tickets).count({ _id: ticketId, ...writable })) > 0
  }),
  Api.Download.toLayer(function* ({ commentId }) {
    return (yield* db(Comments).getOrFail(commentId)).file ?? null
  }),
  Api.Viewers.toLayer((ticketId) => db(Tickets).get(ticketId)),
  Api.Search.toLayer(({ orgId, text }) => {
    const $search = { text, fields: ["subject", "body", "replies"] } as const
    return db(Tickets).find({ filter: { orgId, $search }, sort: [["$score", -1]], limit: 20 })
  }),
  Api.Inbox.toLayer(({ orgId, status, cursor }) =>
    db(Tickets).page({ filter: { orgId, status }, sort: [["number", -1]], limit: 10, cursor })
  ),
  Api.Counts.toLayer(({ orgId }) => {
    const count = (status: typeof Api.Status.Type) => db(Tickets).count({ orgId, status })
    return Effect.all({ open: count("open"), pending: count("pending"), closed: count("closed") })
  }),
  Api.Thread.toLayer(function* ({ ticketId }) {
    const comments = yield* db(Comments).find({ filter: { ticketId }, sort: [["number", 1]] })
    return { ticket: yield* db(Tickets).getOrFail(ticketId), comments }
  })
)
