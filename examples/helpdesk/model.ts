/** The collections. `rules.ts` says who may use them. */
import { Collection, StoredFile } from "distri"
import { Schema } from "effect"
import { Body, Id, Line, Member, Role, Ticket } from "./api.ts"

export class Orgs extends Collection.make("orgs", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    /** How long a ticket may wait for its first comment. */
    slaSeconds: Schema.Int,
    /** Signs the webhooks, in both directions. */
    secret: Schema.String,
    /** Where the webhooks go. */
    url: Schema.optionalKey(Schema.String)
  })
}) {}

export class Members extends Collection.make("members", {
  document: Member,
  indexes: [
    { name: "org", keys: ["orgId", "userId"], unique: true },
    { name: "user", keys: ["userId"] }
  ]
}) {}

export class Invitations extends Collection.make("invitations", {
  document: Schema.Struct({
    _id: Id,
    orgId: Id,
    orgName: Line,
    role: Role,
    email: Schema.String,
    until: Schema.Date
  }),
  indexes: [{ name: "email", keys: ["email"] }],
  expires: "until"
}) {}

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    ...Ticket.fields,
    /** The end of the conversation. Only the search reads it. */
    replies: Schema.optionalKey(Schema.String)
  }),
  indexes: [
    { name: "number", keys: ["orgId", "number"] },
    { name: "inbox", keys: ["orgId", "status", "number"] },
    { name: "assignee", keys: ["orgId", "assignee"] },
    { name: "search", keys: ["orgId", "subject.$words", "body.$words", "replies.$words"] }
  ]
}) {}

export class Comments extends Collection.make("comments", {
  document: Schema.Struct({
    _id: Id,
    author: Schema.String,
    text: Body,
    file: Schema.optionalKey(StoredFile),
    orgId: Schema.String,
    ticketId: Schema.String,
    /** Counts from 1 in each ticket. */
    number: Schema.Int,
    at: Schema.Date
  }),
  indexes: [{ name: "ticket", keys: ["ticketId", "number"] }]
}) {}

export class Suggestions extends Collection.make("suggestions", {
  document: Schema.Struct({
    /** The id of the ticket. */
    _id: Schema.String,
    orgId: Schema.String,
    text: Schema.String,
    done: Schema.Boolean,
    failed: Schema.optionalKey(Schema.Boolean)
  })
}) {}
