/** `Sim.check` past a login: `signUp`, `signOut`, `coverageMin`, and what an invariant gets. */
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  User
} from "distri"
import { Sim } from "distri/simulation"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { fails, has } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({ _id: Schema.String, isActive: Schema.Boolean, clicks: Schema.Int })
}) {}

class Never extends Schema.TaggedError<Never>()("Never", {}) {}

class Register extends Mutation.make("Register", { success: Schema.String }) {}
class Leave extends Mutation.make("Leave", { user: Me }) {}
class Click extends Mutation.make("Click", { user: Me, success: Schema.Int }) {}
class Clicks extends Query.make("Clicks", { user: Me, success: Schema.Int }) {}
class Refuse extends Query.make("Refuse", { error: Never }) {}
const Api = RpcGroup.make(Register, Leave, Click, Clicks, Refuse)

const clicksOf = (id: string) => Effect.map(db(Accounts).getOrFail(id), ({ clicks }) => clicks)

const handlers = Layer.mergeAll(
  Me.toLayer(({ id }) => Effect.map(db(Accounts).getOrFail(id), ({ isActive }) => isActive)),
  Register.toLayer(() => db(Accounts).add({ isActive: true, clicks: 0 })),
  Leave.toLayer(function* () {
    yield* db(Accounts).update((yield* Me).id, { set: { isActive: false } })
  }),
  Click.toLayer(function* () {
    const { id } = yield* Me
    yield* db(Accounts).update(id, { inc: { clicks: 1 } })
    return yield* clicksOf(id)
  }),
  Clicks.toLayer(function* () {
    return yield* clicksOf((yield* Me).id)
  }),
  Refuse.toLayer(() => Effect.fail(new Never()))
)

const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, { ...options, collections: [Accounts] }).pipe(Layer.provide(handlers))

/** Shows that the invariants had something to look at. */
const seen = new Set<string>()

const invariants: Record<string, Sim.Invariant> = {
  *"a click raises the count"({ recent }) {
    for (const { before, result, user } of recent(Click)) {
      seen.add("recent")
      if ((yield* before(clicksOf(user!.id))) >= result) return false
    }
    return true
  },
  *"each user is shown their own count"({ ask, users }) {
    for (const user of users) {
      const answer = yield* ask(user, Clicks, undefined)
      if (Option.isNone(answer)) continue
      seen.add("ask")
      if (answer.value !== (yield* clicksOf(user.id))) return false
    }
    return true
  }
}

const options: Sim.CheckOptions = {
  seeds: [2],
  signUp: Effect.fnUntraced(function* () {
    const client = yield* Client
    return { id: yield* client.call(Register, undefined) }
  }),
  signOut: ({ id }) => Client.use(({ call }) => call(Leave, undefined)).pipe(Me.as({ id })),
  except: [Register, Leave]
}

const program = Effect.gen(function* () {
  const report = yield* Sim.check(app, { ...options, invariants, coverageMin: 0.5 })
  has(report, { coverage: { Click: { succeeded: Number } }, neverSucceeded: ["Refuse"] })
  assert.deepEqual(seen, new Set(["recent", "ask"]))
  yield* fails("SimulationFailed", Sim.check(app, { ...options, coverageMin: 1 }))
})

await Effect.runPromise(program)
console.log("ok check: users sign up, invariants hold, too little coverage fails")
