/** A small application behind a hand-made login, for `signedUp.test.ts`. `bug` names the mistake that it has. */
import { ClusterDistri, Queue, transact } from "@distri/cluster"
import {
  asSystem,
  Client,
  CloudNode,
  Collection,
  db,
  DocumentNotFound,
  Mutation,
  Query,
  User
} from "@distri/core"
import type { Sim } from "@distri/simulation"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import type { App } from "@distri/simulation/app/CheckOptions"

const { Int, Literal, Struct, Union } = Schema
const Text = Schema.NonEmptyString.check(Schema.isMaxLength(40))

class Writer extends User.make("Writer", Struct({ id: Text, sessionId: Text, email: Text })) {}
class Sessions extends Collection.make("sessions", {
  document: Struct({ _id: Text, email: Text }),
  open: true
}) {}
class Offers extends Collection.make("offers", {
  document: Struct({ _id: Text, essayId: Text, email: Text }),
  open: true
}) {}
export class Essays extends Collection.make("essays", {
  document: Struct({ _id: Text, owner: Text, stage: Int })
}) {}
class Reminders extends Queue.make("reminders", Text) {}

const error = Union([DocumentNotFound, Literal("no")])
const takes = <F extends Schema.Struct.Fields>(fields: F) => ({
  user: Writer,
  payload: Struct(fields),
  error
})
const ofEssay = takes({ essayId: Text })

class Register extends Mutation.make("Register", { payload: Text, success: Text }) {}
class Logout extends Mutation.make("Logout", { user: Writer, error }) {}
class Begin extends Mutation.make("Begin", { user: Writer }) {}
class Discard extends Mutation.make("Discard", ofEssay) {}
class Offer extends Mutation.make("Offer", takes({ essayId: Text, email: Text })) {}
class Take extends Mutation.make("Take", takes({ offerId: Text })) {}
export class Read extends Query.make("Read", { ...ofEssay, success: Int }) {}
/** Each needs the one before it. */
const stages = ["Submit", "Review", "Approve", "Print"].map((name) => Mutation.make(name, ofEssay))
/** In the least helpful order. */
const Api = RpcGroup.make(
  ...stages.toReversed(),
  Take,
  Offer,
  Read,
  Discard,
  Logout,
  Begin,
  Register
)

export type Bug =
  | "leak"
  | "no lookup"
  | "late job"
  | "job without user"
  | "handler without user"
  | "no yield"

const mine = ({ id }: { readonly id: string }) => Effect.succeed({ owner: id })

const handlers = (bug?: Bug) =>
  Layer.mergeAll(
    Writer.toLayer(function* ({ sessionId }) {
      if (bug !== "no lookup") yield* db(Sessions).getOrFail(sessionId)
      return true
    }),
    Essays.rules(Writer, { read: mine, write: mine }),
    Register.toLayer(function* (email) {
      if (bug === "handler without user") yield* db(Essays).count({})
      return yield* db(Sessions).add({ email })
    }),
    Logout.toLayer(function* () {
      yield* db(Sessions).delete((yield* Writer).sessionId)
    }),
    Begin.toLayer(function* () {
      const id = yield* db(Essays).add({ owner: (yield* Writer).id, stage: 0 })
      if (bug === "no yield") void [db(Essays).delete(id), Reminders.offer(id)]
      yield* Reminders.offer(id, { delay: bug === "job without user" ? 0 : "3 days" })
    }),
    Discard.toLayer(({ essayId }) => Effect.asVoid(db(Essays).delete(essayId))),
    Offer.toLayer(function* (offer) {
      yield* db(Essays).getOrFail(offer.essayId)
      if (offer.email === (yield* Writer).email) return yield* Effect.fail("no" as const)
      yield* db(Offers).add(offer)
    }),
    Take.toLayer(function* ({ offerId }) {
      const [{ email, essayId }, me] = [yield* db(Offers).getOrFail(offerId), yield* Writer]
      if (email !== me.email) return yield* Effect.fail("no" as const)
      yield* asSystem(db(Essays).update(essayId, { set: { owner: me.id } }))
    }),
    Read.toLayer(function* ({ essayId }) {
      const reading = db(Essays).getOrFail(essayId)
      return (yield* bug === "leak" ? asSystem(reading) : reading).stage
    }),
    ...stages.map((service, stage) =>
      service.toLayer(function* ({ essayId }) {
        if ((yield* db(Essays).getOrFail(essayId)).stage !== stage)
          return yield* Effect.fail("no" as const)
        yield* db(Essays).update(essayId, { inc: { stage: 1 } })
      })
    )
  )

export const press =
  (bug?: Bug, onJob = () => {}): App =>
  (options) =>
    Reminders.consume(function* (id) {
      onJob()
      yield* transact(function* () {
        if (bug === "late job") yield* asSystem(db(Essays).getOrFail(id))
        if (bug === "job without user") yield* db(Essays).get(id)
      })
    }).pipe(
      Layer.provide(ClusterDistri.layer({ keepFinished: "1 day" })),
      Layer.provideMerge(
        CloudNode.layer(Api, { ...options, collections: [Sessions, Offers, Essays] })
      ),
      Layer.provide(handlers(bug))
    )

export const login = {
  signUp: Effect.fnUntraced(function* ({ email, name }) {
    return { id: `writer-${name}`, email, sessionId: yield* (yield* Client).call(Register, email) }
  }),
  signOut: (user: Writer["Service"]) =>
    Client.use((client) => client.call(Logout, undefined)).pipe(Writer.as(user))
} satisfies Sim.CheckOptions
