import { asSystem, CloudNode, Collection, db, Mutation, Query, User } from "distri"
import { Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const { Boolean, Date, Int, String, Struct } = Schema

class Me extends User.make("Me", Struct({ id: String, sessionId: String })) {}

class Sessions extends Collection.make("sessions", {
  document: Struct({ _id: String, until: Date }),
  expires: "until"
}) {}
class Members extends Collection.make("members", {
  document: Struct({ _id: String, userId: String, orgId: String, isAgent: Boolean }),
  indexes: [{ name: "user", keys: ["userId"] }]
}) {}
class Tickets extends Collection.make("tickets", {
  document: Struct({ _id: String, orgId: String, isOpen: Boolean }),
  indexes: [{ name: "org", keys: ["orgId", "isOpen"] }]
}) {}

class Close extends Mutation.make("Close", { user: Me, payload: String }) {}
class Solved extends Query.make("Solved", { success: Int }) {}
const Api = RpcGroup.make(Close, Solved)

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

export const node = (listen: string) =>
  CloudNode.layer(Api, { listen }).pipe(Layer.provide([lookup, rules, close, solved]))
