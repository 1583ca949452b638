// @module-tag long
/** Correct programs that use one object in several runs. `Sim.check` must not report it as shared by Distri. */
import { App } from "@distri/app"
import {
  checkpoint,
  ClusterDistri,
  Queue,
  read,
  transact,
  UnrecoverableError
} from "@distri/cluster"
import { Client, Collection, db, Mutation, Query, Topic, User } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Layer, Option, Schema, SchemaTransformation } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"

const Login = Schema.Struct({ id: Schema.String })
class Me extends User.make("Me", Login) {}
class Robot extends User.make("Robot", Login) {}

class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, runs: Schema.Int }),
  open: true
}) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String }),
  triggers: ["count"],
  open: true
}) {}

class Start extends Mutation.make("Start") {}
class Count extends Mutation.make("Count", { user: Me, payload: Login }) {}
class Look extends Query.make("Look", { user: Me, payload: Login }) {}
class Jobs extends Queue.make("jobs", Login) {}
class Events extends Topic.make("Events", Login) {}
const Flow = Workflow.make("Flow", { payload: Login, idempotencyKey: ({ id }) => id })
const Shelf = Entity.make("Shelf", [Rpc.make("Fill", { payload: Login })]).annotateRpcs(
  ClusterSchema.Persisted,
  true
)

const ada = { id: "ada" }
const twice = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.replicateEffect(effect, 2, { discard: true })
const count = () =>
  Effect.asVoid(db(Counters).update("all", { inc: { runs: 1 } }, { upsert: true }))
const twoBlocks = () => Effect.andThen(transact("first", count), transact("second", count))
const twoCheckpoints = checkpoint(count).pipe(twice, Effect.orDie)
const callCount = Client.use((client) => client.call(Count, ada))
const refuse = () => Effect.fail(new UnrecoverableError("refused"))
const withUser = Layer.provide(Layer.succeed(Robot, ada))

/** `start` is the handler of a mutation. It must lead to two runs of `count`. */
interface Program {
  readonly start: () => Effect.Effect<unknown, unknown, any>
  readonly worker?: Layer.Layer<never, never, any>
  readonly handler?: Layer.Layer<never, never, any>
}

const inJob = (job: (user: typeof ada) => Effect.Effect<unknown, unknown, any>): Program => ({
  start: () => Jobs.offer(ada),
  worker: Jobs.consume(job)
})

const inWorkflow = (body: (user: typeof ada) => Effect.Effect<void, never, any>): Program => ({
  start: () => ClusterDistri.start(Flow, ada),
  worker: Flow.toLayer(body)
})

const programs: Record<string, () => Program> = {
  "around transact blocks": () => inJob((user) => Me.tryAs(user)(twoBlocks())),
  "around checkpoints": () => inJob(() => Me.as(ada)(twoCheckpoints)),
  "around reads": () =>
    inJob(() => Me.as(ada)(twice(read(db(Counters).count()))).pipe(Effect.andThen(twoBlocks))),
  "around workflow steps": () => inWorkflow((user) => Me.as(user)(twoBlocks())),
  "around an activity": () =>
    inWorkflow((user) => Me.as(user)(Activity.make({ name: "a", execute: twoCheckpoints }))),
  "in an entity": () => ({
    start: () => ClusterDistri.send(Shelf, "a", "Fill", ada),
    worker: Shelf.toLayer({ Fill: ({ payload }) => Me.as(payload)(twoBlocks()) })
  }),
  "around writes with a trigger": () => ({ start: () => Me.as(ada)(twice(db(Notes).add({}))) }),
  "around nested queries": () => ({
    start: () => Me.as(ada)(twice(Effect.andThen(Look.run(ada), count)))
  }),
  "around calls": () => inJob(() => Me.as(ada)(twice(callCount))),
  "in the layer of a mutation": () => ({
    ...inJob(() => Me.as(ada)(twice(callCount))),
    handler: withUser(Count.toLayer(count))
  }),
  "in the layer of a consumer": () => ({
    start: () => twice(Events.publish(ada)),
    worker: withUser(Events.consume("count", count))
  }),
  "inside onFailed": () => ({
    start: () => twice(Jobs.offer(ada)),
    worker: Jobs.consume(refuse, { onFailed: () => Me.as(ada)(count()) })
  }),
  "in the layer of onFailed": () => ({
    start: () => twice(Jobs.offer(ada)),
    worker: withUser(Jobs.consume(refuse, { onFailed: count }))
  })
}

it.effect.each(Object.keys(programs))("[SIM45] passes the same user %s", (name) =>
  check(programs[name]!())
)

it.effect("[SIM45] passes a user around a block that runs again after a conflict", () => {
  let runs = 0
  const increment = Effect.gen(function* () {
    runs += 1
    const seen = yield* db(Counters).count({ runs: { $gte: 0 } })
    // A handler that waits lets the other job commit first.
    for (let turn = 0; turn < 100; turn++) yield* Effect.yieldNow
    yield* db(Counters).replace({ _id: "all", runs: seen + 1 }, { upsert: true })
  })
  const job = (user: typeof ada) => Me.as(user)(transact(() => increment))
  const worker = Jobs.consume(job, { concurrency: 2 })
  return Effect.map(check({ start: () => twice(Jobs.offer(ada)), worker }), () =>
    assert.isAbove(runs, 2)
  )
})

class Currency {
  static readonly euro = new Currency()
  readonly code = "EUR"
}

const CurrencyFromCode = Schema.String.pipe(
  Schema.decodeTo(
    Schema.instanceOf(Currency),
    SchemaTransformation.transform({
      decode: () => Currency.euro,
      encode: ({ code }): string => code
    })
  )
)

const constants: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>, unknown]> = [
  ["Option.none()", Schema.Option(Schema.String), Option.none()],
  ["Duration.infinity", Schema.Duration, Duration.infinity],
  ["an instance of the program's class", CurrencyFromCode, Currency.euro],
  ["a struct", Login, ada]
]

it.effect.each(constants)("[SIM45] passes %s as a payload, an event and a live result", (each) => {
  const [, schema, value] = each
  class Send extends Mutation.make("Send", { payload: schema }) {}
  class Show extends Query.make("Show", { success: schema }) {}
  class Sent extends Topic.make("Sent", schema) {}
  const job = Jobs.consume(() => twice(Client.use((client) => client.call(Send, value))))
  const app = App.make({
    api: [Start, Send, Show],
    collections: [Counters],
    handlers: [
      Start.toLayer(() => Effect.asVoid(Jobs.offer(ada))),
      Send.toLayer(() => Sent.publish(value)),
      Show.toLayer(() => Effect.succeed(value))
    ],
    workers: [job, Sent.consume("count", count)]
  })
  const steps = [{ call: "Start" }, { call: "Show", live: true } as const]
  return Sim.check(app, { invariants, replay: { seed: 2, nodes: 1, steps } })
})

const invariants: Record<string, Sim.Invariant> = {
  *"count has run twice"({ calls }) {
    return calls(Start).length === 0 || (yield* db(Counters).count({ runs: { $gte: 2 } })) === 1
  }
}

const check = ({ handler = Count.toLayer(count), start, worker = Layer.empty }: Program) => {
  const handlers = [
    Start.toLayer(() => Effect.asVoid(Effect.orDie(start())) as Effect.Effect<void>),
    Look.toLayer(() => Effect.void),
    Notes.trigger("count", count),
    handler
  ]
  // The programs differ in their requirements, so their types cannot be checked here.
  const app = App.make({
    api: [Start, Count, Look],
    collections: [Counters, Notes],
    handlers,
    workers: [worker]
  } as never) as Parameters<typeof Sim.check>[0]
  return Sim.check(app, { invariants, replay: { seed: 2, nodes: 1, steps: [{ call: "Start" }] } })
}
