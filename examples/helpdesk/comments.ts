/** The conversation of a ticket: its comments, their attachments, and who is looking. */
import { db } from "distri"
import { DateTime } from "effect"
import * as Api from "./api.ts"
import { Comments, Tickets } from "./model.ts"
import { agent } from "./rules.ts"

/** What the search knows of a conversation. `Array.from` keeps the cut from splitting a character. */
const endOf = (conversation: string) => Array.from(conversation).slice(-30_000).join("")

export const thread = Api.Thread.toLayer(function* ({ ticketId }) {
  const comments = yield* db(Comments).find({ filter: { ticketId }, sort: [["number", 1]] })
  const ticket = yield* db(Tickets).getOrFail(ticketId)
  return { ticket, comments }
})

export const addComment = Api.AddComment.toLayer(function* (comment) {
  const ticket = yield* db(Tickets).getOrFail(comment.ticketId)
  const number = ticket.comments + 1
  const replies = endOf(`${ticket.replies ?? ""} ${comment.text}`)
  yield* db(Tickets).update(ticket._id, { set: { comments: number, replies } })

  const me = yield* Api.Me
  const at = yield* DateTime.nowAsDate
  yield* db(Comments).add({ ...comment, orgId: ticket.orgId, number, author: me.name, at })
})

/** A guard, which runs before the first byte: whoever may change the ticket may upload. */
export const sendFile = Api.SendFile.toLayer(function* ({ ticketId }) {
  const writable = yield* agent(yield* Api.Me)
  const matches = yield* db(Tickets).count({ _id: ticketId, ...writable })
  return matches > 0
})

/** The route answers with the bytes of the file that this returns. */
export const download = Api.Download.toLayer(function* ({ commentId }) {
  const comment = yield* db(Comments).getOrFail(commentId)
  return comment.file ?? null
})

/** A guard: whoever can read the ticket may enter its room. */
export const viewers = Api.Viewers.toLayer((ticketId) => db(Tickets).get(ticketId))
