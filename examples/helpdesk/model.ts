/** The collections. */
import { Collection } from "distri"
import { Schema } from "effect"
import { Comment, Member, Seat, Ticket } from "./api.ts"

const { Boolean, Date, Int, optionalKey, String, Struct } = Schema
const [_id, orgId] = [String, String]

export class Orgs extends Collection.make("orgs", {
  document: Struct({ _id, name: String, slaSeconds: Int, secret: String, url: optionalKey(String) })
}) {}
export class Members extends Collection.make("members", {
  document: Member,
  indexes: [
    { name: "org", keys: ["orgId", "userId"], unique: true },
    { name: "user", keys: ["userId"] }
  ]
}) {}
export class Invitations extends Collection.make("invitations", {
  document: Struct({ ...Seat.fields, email: String, until: Date }),
  indexes: [{ name: "email", keys: ["email"] }],
  expires: "until"
}) {}
export class Tickets extends Collection.make("tickets", {
  // For the search, `replies` has the end of the conversation.
  document: Struct({ ...Ticket.fields, replies: optionalKey(String) }),
  indexes: [
    { name: "number", keys: ["orgId", "number"] },
    { name: "inbox", keys: ["orgId", "status", "number"] },
    { name: "assignee", keys: ["orgId", "assignee"] },
    { name: "search", keys: ["orgId", "subject.$words", "body.$words", "replies.$words"] }
  ]
}) {}
export class Comments extends Collection.make("comments", {
  document: Struct({ ...Comment.fields, orgId, ticketId: String, number: Int, at: Date }),
  indexes: [{ name: "ticket", keys: ["ticketId", "number"] }]
}) {}
/** `_id` is that of the ticket. */
export class Suggestions extends Collection.make("suggestions", {
  document: Struct({ _id, orgId, job: String, text: String, done: Boolean })
}) {}
