/** What the nodes and the page share: who calls, and what they can call. */
import { CursorInvalid, DocumentNotFound, Mutation, Query, User } from "distri"
import { Presence, StoredFile, Upload } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const { Array, Boolean, Int, Literals, NullOr, optionalKey, String, Struct, Union } = Schema
const text = (max: number) => Schema.NonEmptyString.check(Schema.isMaxLength(max))
const [Id, Line, Body] = [text(60), text(200), text(20_000)]
const Email = Line.check(Schema.isPattern(/^[^\s@]+@[^\s@]+$/))
const Url = Line.check(Schema.isPattern(/^https:\/\/([a-z0-9-]+\.)+[a-z]+(\/[!-~]*)?$/))
const Seconds = Int.check(Schema.isBetween({ minimum: 1, maximum: 86_400 }))
export const Role = Literals(["owner", "agent", "viewer"])
export const Status = Literals(["open", "pending", "closed"])
export const Draft = Struct({ subject: Line, body: Body, requester: Line })
export const Seat = Struct({ _id: Id, orgId: Id, orgName: Line, role: Role })
export const Member = Struct({ ...Seat.fields, userId: Id, name: String, email: String })
const Reply = Struct({ text: Body, file: optionalKey(StoredFile) })
export const Comment = Struct({ _id: Id, author: String, ...Reply.fields })
const state = { status: Status, assignee: NullOr(Id), escalated: Boolean, comments: Int }
const origin = { _id: Id, orgId: Id, number: Int, createdAt: Schema.Date }
export const Row = Struct({ ...origin, ...state, subject: Line, requester: Line })
export const Ticket = Struct({ ...Row.fields, body: Body })

const Login = Struct({ id: Id, sessionId: Id, name: String, email: String, emailVerified: Boolean })
export class Me extends User.make("Me", Login, { trust: ["gateway"] }) {}
export class Refused extends Schema.TaggedError<Refused>()("Refused", { message: String }) {}
const error = Union([DocumentNotFound.annotate({ httpApiStatus: 404 }), CursorInvalid, Refused])
/** The options of a service that needs a login, and takes these fields. */
const takes = <F extends Schema.Struct.Fields>(it: F) => ({ user: Me, payload: Struct(it), error })
const [orgId, ticketId] = [Id, Id]

export class Home extends Query.make("Home", {
  user: Me,
  success: Struct({ seats: Array(Seat), invitations: Array(Seat) })
}) {}
export class CreateOrg extends Mutation.make("CreateOrg", {
  ...takes({ name: Line, slaSeconds: Seconds }),
  success: Id
}) {}
export class Invite extends Mutation.make("Invite", takes({ orgId, email: Email, role: Role })) {}
export class Accept extends Mutation.make("Accept", takes({ invitationId: Id })) {}
export class SetRole extends Mutation.make("SetRole", takes({ memberId: Id, role: Role })) {}
export class Remove extends Mutation.make("Remove", takes({ memberId: Id })) {}
export class Team extends Query.make("Team", { ...takes({ orgId }), success: Array(Member) }) {}
export class SetWebhook extends Mutation.make("SetWebhook", {
  ...takes({ orgId, url: Url }),
  success: Struct({ secret: String })
}) {}

export class OpenTicket extends Mutation.make("OpenTicket", {
  http: "POST /api/orgs/:orgId/tickets",
  ...takes({ orgId, ...Draft.fields }),
  success: Struct({ ticketId, number: Int })
}) {}
export class SetStatus extends Mutation.make("SetStatus", takes({ ticketId, status: Status })) {}
export class Assign extends Mutation.make("Assign", takes({ ticketId, userId: NullOr(Id) })) {}
export class AddComment extends Mutation.make("AddComment", {
  http: "POST /api/tickets/:ticketId/comments",
  ...takes({ ticketId, ...Reply.fields })
}) {}
export class SendFile extends Upload.make("SendFile", {
  http: "POST /api/tickets/:ticketId/files",
  ...takes({ ticketId })
}) {}
export class Download extends Query.make("Download", {
  http: "GET /api/files/:commentId",
  ...takes({ commentId: Id }),
  success: NullOr(StoredFile)
}) {}
export class Search extends Query.make("Search", {
  http: "GET /api/orgs/:orgId/search",
  ...takes({ orgId, text: Line }),
  success: Array(Row)
}) {}
export class Viewers extends Presence.make("Viewers", {
  user: Me,
  show: ["name"],
  room: ticketId,
  state: Literals(["looking", "typing"])
}) {}
export class Inbox extends Query.make("Inbox", {
  http: "GET /api/orgs/:orgId/tickets",
  ...takes({ orgId, status: Status, cursor: optionalKey(String) }),
  success: Struct({ documents: Array(Row), next: optionalKey(String) })
}) {}
const ByStatus = Schema.Record(Status, Int)
export class Counts extends Query.make("Counts", { ...takes({ orgId }), success: ByStatus }) {}
export class Thread extends Query.make("Thread", {
  http: "GET /api/tickets/:ticketId",
  ...takes({ ticketId }),
  success: Struct({ ticket: Ticket, comments: Array(Comment) })
}) {}
export class Suggest extends Mutation.make("Suggest", takes({ ticketId })) {}
export class Suggestion extends Query.make("Suggestion", {
  ...takes({ ticketId }),
  success: Struct({ text: String, done: Boolean })
}) {}

/** Only the route in `webhooks.ts` calls it. */
export class Inbound extends Mutation.make("Inbound", {
  payload: Struct({ orgId, raw: String, signature: Line }),
  success: OpenTicket.successSchema,
  error
}) {}

const ofOrgs = [Home, CreateOrg, Invite, Accept, SetRole, Remove, Team, SetWebhook]
const ofTickets = [OpenTicket, SetStatus, Assign, Inbox, Counts, Search]
const ofThreads = [SendFile, AddComment, Download, Thread, Viewers, Suggest, Suggestion]
export const Api = RpcGroup.make(...ofOrgs, ...ofTickets, ...ofThreads)
