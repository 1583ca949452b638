import { Queue, transact } from "distri/cluster"
import { asSystem, CloudNode, Collection, db, Mutation, Query, User } from "distri"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const { Boolean, Date, Int, String, Struct } = Schema

const Login = Struct({ id: String, sessionId: String })
class Me extends User.make("Me", Login) {}

class Sessions extends Collection.make("sessions", {
  document: Struct({ _id: String, until: Date }),
  expires: "until"
}) {}
class Members extends Collection.make("members", {
  document: Struct({ _id: String, userId: String, orgId: String, isAgent: Boolean }),
  indexes: [{ name: "user", keys: ["userId"] }]
}) {}
class Tickets extends Collection.make("tickets", {
  document: Struct({ _id: String, orgId: String, isOpen: Boolean, token: String }),
  indexes: [
    { name: "org", keys: ["orgId", "isOpen"] },
    { name: "token", keys: ["token"], unique: true }
  ]
}) {}

class Close extends Mutation.make("Close", { user: Me, payload: String }) {}
class Solved extends Query.make("Solved", { success: Int }) {}
class Status extends Query.make("Status", {
  user: Me.optional,
  payload: String,
  success: Schema.Array(Boolean)
}) {}
class Closings extends Queue.make("closings", Struct({ id: String, user: Login })) {}
const Api = RpcGroup.make(Close, Solved, Status)

const lookup = Me.toLayer(({ sessionId }) => db(Sessions).getOrFail(sessionId))

const rules = Tickets.rules(Me, {
  *read({ id }) {
    const seats = yield* db(Members).find({ filter: { userId: id } })
    return { orgId: { $in: seats.map(({ orgId }) => orgId) } }
  },
  *write({ id }) {
    const seats = yield* db(Members).find({ filter: { userId: id, isAgent: true } })
    return { orgId: { $in: seats.map(({ orgId }) => orgId) } }
  }
})

const close = Close.toLayer((id) => db(Tickets).update(id, { set: { isOpen: false } }))

const solved = Solved.toLayer(() => asSystem(db(Tickets).count({ isOpen: false })))

class Holder extends User.make("Holder", Struct({ id: String })) {}

const ofHolder = Tickets.rules(Holder, { read: ({ id }) => Effect.succeed({ token: id }) })

const status = Status.toLayer((token) =>
  db(Tickets)
    .distinct("isOpen")
    .pipe(Holder.as({ id: token }))
)

export const closings = Closings.consume(({ id, user }) =>
  transact("close", () =>
    Effect.asVoid(db(Tickets).updateOne({ _id: id }, { set: { isOpen: false } }))
  ).pipe(
    Me.tryAs(user),
    Effect.catchTag("NotAuthorized", () => Effect.log(`${user.id} may no longer close ${id}`))
  )
)

const sessions = Sessions.rules(Me, { read: ({ sessionId }) => Effect.succeed({ _id: sessionId }) })
const seats = Members.rules(Me, { read: ({ id }) => Effect.succeed({ userId: id }) })

export const node = (listen: string) =>
  CloudNode.layer(Api, { listen, closed: true, collections: [Sessions, Members, Tickets] }).pipe(
    Layer.provide([lookup, rules, ofHolder, sessions, seats, close, solved, status])
  )
