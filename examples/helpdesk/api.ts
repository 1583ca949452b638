/** What the nodes and the page share: who calls, and what they can call. */
import {
  CursorInvalid,
  DocumentNotFound,
  Mutation,
  Presence,
  Query,
  StoredFile,
  Upload,
  User
} from "distri"
import { Schema, Struct } from "effect"

export const Id = Schema.NonEmptyString.check(Schema.isMaxLength(60))
export const Line = Schema.NonEmptyString.check(Schema.isMaxLength(200))
export const Body = Schema.NonEmptyString.check(Schema.isMaxLength(20_000))
const Email = Line.check(Schema.isPattern(/^[^\s@]+@[^\s@]+$/))
const HttpsUrl = Line.check(Schema.isPattern(/^https:\/\/([a-z0-9-]+\.)+[a-z]+(\/[!-~]*)?$/))
const Seconds = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 86_400 }))

export const Role = Schema.Literals(["owner", "agent", "viewer"])
export const Status = Schema.Literals(["open", "pending", "closed"])

/** A role in an organisation, which a user has or is invited to. */
export const Seat = Schema.Struct({
  _id: Id,
  orgId: Id,
  orgName: Line,
  role: Role
})

export const Member = Schema.Struct({
  _id: Id,
  orgId: Id,
  orgName: Line,
  role: Role,
  userId: Id,
  name: Schema.String,
  email: Schema.String
})

export const Ticket = Schema.Struct({
  _id: Id,
  orgId: Id,
  /** Counts from 1 in each organisation. */
  number: Schema.Int,
  createdAt: Schema.Date,
  status: Status,
  assignee: Schema.NullOr(Id),
  escalated: Schema.Boolean,
  /** How many comments it has. */
  comments: Schema.Int,
  subject: Line,
  requester: Line,
  body: Body
})

/** A ticket in a list. */
export const Row = Ticket.mapFields(Struct.omit(["body"]))

/** What it takes to open a ticket. */
export const Draft = Schema.Struct({
  subject: Line,
  body: Body,
  requester: Line
})

export const Comment = Schema.Struct({
  _id: Id,
  author: Schema.String,
  text: Body,
  file: Schema.optionalKey(StoredFile)
})

const Login = Schema.Struct({
  id: Id,
  sessionId: Id,
  name: Schema.String,
  email: Schema.String
})

export class Me extends User.make("Me", Login, { trust: ["gateway"] }) {}

export class Refused extends Schema.TaggedError<Refused>()("Refused", {
  message: Schema.String
}) {}

const Problem = Schema.Union([
  DocumentNotFound.annotate({ httpApiStatus: 404 }),
  CursorInvalid,
  Refused
])

/** The user's organisations, and those that have invited the user. */
export class Home extends Query.make("Home", {
  user: Me,
  success: Schema.Struct({ seats: Schema.Array(Seat), invitations: Schema.Array(Seat) })
}) {}

/** `slaSeconds` is how long a ticket may wait for its first comment. */
export class CreateOrg extends Mutation.make("CreateOrg", {
  user: Me,
  payload: Schema.Struct({ name: Line, slaSeconds: Seconds }),
  success: Id,
  error: Problem
}) {}

export class Invite extends Mutation.make("Invite", {
  user: Me,
  payload: Schema.Struct({ orgId: Id, email: Email, role: Role }),
  error: Problem
}) {}

export class Accept extends Mutation.make("Accept", {
  user: Me,
  payload: Schema.Struct({ invitationId: Id }),
  error: Problem
}) {}

export class SetRole extends Mutation.make("SetRole", {
  user: Me,
  payload: Schema.Struct({ memberId: Id, role: Role }),
  error: Problem
}) {}

export class Remove extends Mutation.make("Remove", {
  user: Me,
  payload: Schema.Struct({ memberId: Id }),
  error: Problem
}) {}

export class Team extends Query.make("Team", {
  user: Me,
  payload: Schema.Struct({ orgId: Id }),
  success: Schema.Array(Member),
  error: Problem
}) {}

/** Names where the organisation's events go. Returns the secret that signs them. */
export class SetWebhook extends Mutation.make("SetWebhook", {
  user: Me,
  payload: Schema.Struct({ orgId: Id, url: HttpsUrl }),
  success: Schema.Struct({ secret: Schema.String }),
  error: Problem
}) {}

export class OpenTicket extends Mutation.make("OpenTicket", {
  http: "POST /api/orgs/:orgId/tickets",
  user: Me,
  payload: Schema.Struct({ orgId: Id, ...Draft.fields }),
  success: Schema.Struct({ ticketId: Id, number: Schema.Int }),
  error: Problem
}) {}

export class SetStatus extends Mutation.make("SetStatus", {
  user: Me,
  payload: Schema.Struct({ ticketId: Id, status: Status }),
  error: Problem
}) {}

export class Assign extends Mutation.make("Assign", {
  user: Me,
  payload: Schema.Struct({ ticketId: Id, userId: Schema.NullOr(Id) }),
  error: Problem
}) {}

/** The tickets of one status, newest first, page by page. */
export class Inbox extends Query.make("Inbox", {
  http: "GET /api/orgs/:orgId/tickets",
  user: Me,
  payload: Schema.Struct({ orgId: Id, status: Status, cursor: Schema.optionalKey(Schema.String) }),
  success: Schema.Struct({ documents: Schema.Array(Row), next: Schema.optionalKey(Schema.String) }),
  error: Problem
}) {}

/** How many tickets have each status. */
export class Counts extends Query.make("Counts", {
  user: Me,
  payload: Schema.Struct({ orgId: Id }),
  success: Schema.Record(Status, Schema.Int),
  error: Problem
}) {}

export class Search extends Query.make("Search", {
  http: "GET /api/orgs/:orgId/search",
  user: Me,
  payload: Schema.Struct({ orgId: Id, text: Line }),
  success: Schema.Array(Row),
  error: Problem
}) {}

/** Uploads an attachment. The result is the `file` of a comment. */
export class SendFile extends Upload.make("SendFile", {
  http: "POST /api/tickets/:ticketId/files",
  user: Me,
  payload: Schema.Struct({ ticketId: Id }),
  error: Problem
}) {}

export class AddComment extends Mutation.make("AddComment", {
  http: "POST /api/tickets/:ticketId/comments",
  user: Me,
  payload: Schema.Struct({ ticketId: Id, text: Body, file: Schema.optionalKey(StoredFile) }),
  error: Problem
}) {}

export class Download extends Query.make("Download", {
  http: "GET /api/files/:commentId",
  user: Me,
  payload: Schema.Struct({ commentId: Id }),
  success: Schema.NullOr(StoredFile),
  error: Problem
}) {}

/** A ticket with its comments. */
export class Thread extends Query.make("Thread", {
  http: "GET /api/tickets/:ticketId",
  user: Me,
  payload: Schema.Struct({ ticketId: Id }),
  success: Schema.Struct({ ticket: Ticket, comments: Schema.Array(Comment) }),
  error: Problem
}) {}

/** Who has a ticket open. The room is the ticket's id. */
export class Viewers extends Presence.make("Viewers", {
  user: Me,
  show: ["name"],
  room: Id,
  state: Schema.Literals(["looking", "typing"])
}) {}

/** Asks a language model for a reply. */
export class Suggest extends Mutation.make("Suggest", {
  user: Me,
  payload: Schema.Struct({ ticketId: Id }),
  error: Problem
}) {}

/** The model's reply, as far as it has arrived. */
export class Suggestion extends Query.make("Suggestion", {
  user: Me,
  payload: Schema.Struct({ ticketId: Id }),
  success: Schema.Struct({
    text: Schema.String,
    done: Schema.Boolean,
    failed: Schema.optionalKey(Schema.Boolean)
  }),
  error: Problem
}) {}

/** Opens a ticket from a signed request. Only the route in `webhooks.ts` calls it. */
export class Inbound extends Mutation.make("Inbound", {
  payload: Schema.Struct({ orgId: Id, raw: Schema.String, signature: Line }),
  success: OpenTicket.successSchema,
  error: Problem
}) {}
