/** A cloud with a lookup and rules, whose services run whatever a test gives them. */
import { Cause, Context, Effect, Layer, Logger, Schema, Stream } from "effect"
import { RpcGroup, RpcMiddleware } from "effect/rpc"
import {
  asSystem,
  Collection,
  db,
  type FullClient,
  Mutation,
  Query,
  Service,
  User
} from "../../src/index.ts"
import { Base, NodeServices, startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { follow } from "./liveCloud.ts"
import { tagOf } from "./mutations.ts"

const { Int, optionalKey, String: Text, Struct } = Schema

export class Me extends User.make("Me", Struct({ id: Text })) {}
export class Staff extends User.make("Staff", Struct({ id: Text })) {}

export class Sessions extends Collection.make("sessions", {
  document: Struct({ _id: Text, until: optionalKey(Schema.Date) }),
  expires: "until",
  open: true
}) {}
/** By user. */
export class Seats extends Collection.make("seats", {
  document: Struct({ _id: Text, orgs: Schema.Array(Text) }),
  open: true
}) {}
export const ticketOptions = {
  document: Struct({
    _id: Text,
    org: Text,
    n: Int,
    by: optionalKey(Text),
    code: optionalKey(Text)
  }),
  indexes: [
    { name: "org", keys: ["org", "n"] },
    { name: "code", keys: ["code"], unique: true }
  ]
} as const
export class Tickets extends Collection.make("tickets", ticketOptions) {}
export const [sessions, seats, tickets] = [db(Sessions), db(Seats), db(Tickets)]

class Cache extends RpcMiddleware.Service<Cache>()("Cache") {}

const open = { payload: Int, success: Schema.Json, error: Text }
const mine = { ...open, user: Me }
export class Run extends Mutation.make("Run", mine) {}
export class Look extends Query.make("Look", mine) {}
export class Guarded extends Query.make("Guarded", mine) {}
export class Quick extends Query.make("Quick", { ...mine, consistency: "session" }) {}
export class Cached extends Query.make("Cached", { ...mine, middleware: [Cache] }) {}
export class Plain extends Service.make("Plain", mine) {}
export class PlainOpen extends Service.make("PlainOpen", open) {}
export class Endless extends Service.make("Endless", { success: Int, stream: true, user: Me }) {}
export class Public extends Query.make("Public", { ...open, user: Me.optional }) {}
export class OfStaff extends Query.make("OfStaff", { ...open, user: Staff }) {}
export class OfNobody extends Mutation.make("OfNobody", open) {}

export type Step = Effect.Effect<unknown, unknown, any>

export const lookup = Me.toLayer(({ id }) => sessions.getOrFail(id))
export const inOrgs = Effect.fnUntraced(function* ({ id }: { readonly id: string }) {
  return { org: { $in: (yield* seats.getOrFail(id)).orgs } }
})
const rules = Tickets.rules(Me, { read: inOrgs, write: ({ id }) => Effect.succeed({ by: id }) })

export const start = Effect.fnUntraced(function* (
  policy: Layer.Layer<never> = Layer.merge(lookup, rules),
  { size = 1, guard = () => Effect.succeed(true), ...options }: Record<string, any> = {}
) {
  const steps: Array<Step> = []
  const handler = (at: number) =>
    Effect.map(steps[at]!, (value) => value ?? null) as Effect.Effect<Schema.Json>
  const services = [Run, Look, Quick, Cached, Plain, PlainOpen, Public, OfStaff, OfNobody]
  const handlers = yield* Layer.build(
    Layer.mergeAll(
      policy,
      ...services.map((service) => (service as typeof Run).toLayer(handler)),
      Guarded.toLayer(guard as () => Effect.Effect<boolean>, handler),
      Endless.toLayer(() => Stream.never),
      Layer.succeed(Cache, () => Effect.succeed("cached" as never))
    )
  )
  const ports = [7401, 7402, 7403].slice(0, size)
  const network = yield* makeNetwork
  yield* Effect.provideContext(
    network.startAll(ports, { collections: [Sessions, Seats, Tickets], ...options }),
    Context.add(handlers, NodeServices, RpcGroup.make(...services, Guarded, Endless) as never)
  )
  const client = yield* startClient(ports, size)
  const payloadOf = (step: Step) =>
    steps.includes(step) ? steps.indexOf(step) : steps.push(step) - 1
  /** Returns the result, or the tag of the error. */
  const call = (service: Service.Any, step: Step, id = "ada", callOptions = {}) =>
    tagOf(
      client.call(service as typeof Plain, payloadOf(step), callOptions) as Effect.Effect<unknown>
    ).pipe(Me.as({ id }), Staff.as({ id }))
  const store = (step: Step) => Effect.orDie(client.call(OfNobody, payloadOf(asSystem(step))))
  const live = (query: Query.Any, step: Step, id = "ada") =>
    Me.as({ id })(follow(client as FullClient, query as typeof Look, payloadOf(step)))
  for (const [_id, org] of Object.entries({ ada: "a", amy: "a", bob: "b" }))
    yield* store(
      Effect.all([
        sessions.add({ _id }),
        seats.add({ _id, orgs: [org] }),
        tickets.add({ _id, org, n: 0, by: _id, code: _id })
      ])
    )
  return { call, client, live, payloadOf, store }
})

/** `body` gets a function that returns what was logged since its last call. */
export const test = (name: string, body: (takeLog: () => string) => Generator<any, void, any>) =>
  simulated(name, () => {
    const logged: Array<string> = []
    const logger = Logger.make(({ cause, message }) =>
      logged.push(`${message} ${Cause.pretty(cause)}`)
    )
    return Effect.gen(() => body(() => logged.splice(0).join("\n"))).pipe(
      Effect.scoped,
      Effect.provide(Logger.layer([logger])),
      Effect.provide(Base)
    ) as Effect.Effect<void>
  })

export const ids = Effect.map(tickets.find(), (all) => all.map(({ _id }) => _id).join())

export const refusalOf = (starting: Step) =>
  Effect.matchCause(starting, { onFailure: Cause.pretty, onSuccess: () => "it has started" })
