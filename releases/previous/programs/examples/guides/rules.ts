import { asSystem, Collection, db, DocumentNotFound, Mutation, Query, User } from "distri"
import { App } from "distri/app"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"

const Login = Schema.Struct({ id: Schema.String, sessionId: Schema.String })

export class Me extends User.make("Me", Login) {}

export class Sessions extends Collection.make("sessions", {
  document: Schema.Struct({ _id: Schema.String, until: Schema.Date }),
  expires: "until"
}) {}

export class Members extends Collection.make("members", {
  document: Schema.Struct({
    _id: Schema.String,
    userId: Schema.String,
    orgId: Schema.String,
    isAgent: Schema.Boolean
  }),
  indexes: [{ name: "user", keys: ["userId"] }]
}) {}

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    isOpen: Schema.Boolean,
    token: Schema.String
  }),
  indexes: [
    { name: "org", keys: ["orgId", "isOpen"] },
    { name: "token", keys: ["token"], unique: true }
  ]
}) {}

export class Close extends Mutation.make("Close", {
  user: Me,
  payload: Schema.Struct({ ticketId: Schema.String }),
  error: DocumentNotFound
}) {}

export class Solved extends Query.make("Solved", { success: Schema.Int }) {}

const ticketRules = Tickets.rules(Me, {
  *read(me) {
    const orgIds = yield* db(Members).distinct("orgId", { userId: me.id })
    return { orgId: { $in: orgIds } }
  },
  *write(me) {
    const orgIds = yield* db(Members).distinct("orgId", { userId: me.id, isAgent: true })
    return { orgId: { $in: orgIds } }
  }
})

const close = Close.toLayer(function* ({ ticketId }) {
  yield* db(Tickets).update(ticketId, { set: { isOpen: false } })
})

const solved = Solved.toLayer(function* () {
  return yield* asSystem(db(Tickets).count({ isOpen: false }))
})

class Holder extends User.make("Holder", Schema.Struct({ id: Schema.String })) {}

const holderRules = Tickets.rules(Holder, {
  read: (holder) => Effect.succeed({ token: holder.id })
})

export class Status extends Query.make("Status", {
  user: Me.optional,
  payload: Schema.Struct({ token: Schema.String }),
  success: Schema.Array(Schema.Struct({ isOpen: Schema.Boolean }))
}) {}

const status = Status.toLayer(function* ({ token }) {
  const asHolder = Holder.as({ id: token })
  const tickets = yield* asHolder(db(Tickets).find({}))
  return tickets.map(({ isOpen }) => ({ isOpen }))
})

class Closings extends Queue.make(
  "closings",
  Schema.Struct({ ticketId: Schema.String, user: Login })
) {}

class RequestClosing extends Mutation.make("RequestClosing", {
  user: Me,
  payload: Schema.Struct({ ticketId: Schema.String })
}) {}

const requestClosing = RequestClosing.toLayer(function* ({ ticketId }) {
  yield* Closings.offer({ ticketId, user: yield* Me })
})

const closeLater = Closings.consume(function* ({ ticketId, user }) {
  const closeTicket = transact("close", function* () {
    yield* db(Tickets).updateOne({ _id: ticketId }, { set: { isOpen: false } })
  })
  yield* closeTicket.pipe(
    Me.tryAs(user),
    Effect.catchTag("NotAuthorized", () => Effect.log(`${user.id} may no longer close ${ticketId}`))
  )
})

const lookup = Me.toLayer((me) => db(Sessions).getOrFail(me.sessionId))

const sessionRules = Sessions.rules(Me, {
  read: (me) => Effect.succeed({ _id: me.sessionId })
})

const memberRules = Members.rules(Me, {
  read: (me) => Effect.succeed({ userId: me.id })
})

export const app = App.make({
  name: "support",
  api: [Close, Solved, Status, RequestClosing],
  collections: [Sessions, Members, Tickets],
  handlers: [
    sessionRules,
    memberRules,
    ticketRules,
    holderRules,
    lookup,
    close,
    solved,
    status,
    requestClosing
  ],
  workers: [closeLater]
})
