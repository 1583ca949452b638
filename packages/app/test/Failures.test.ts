/** What a node keeps of the failures of an application, whose handlers, workers and routes are built outside it. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { ClusterDistri, Queue } from "@distri/cluster"
import { Client, CloudNode, Mutation, Query, Service, Topic, User } from "@distri/core"
import { audit } from "@distri/features/node/audit"
import { ListFailures } from "@distri/features/monitoring/failures/FailureService"
import { type FailureQuery, gatherFailures } from "@distri/core/operator/gatherFailures"
import { Load } from "@distri/rpc/base/Load"
import { Gateway } from "@distri/gateway"
import {
  Context,
  Effect,
  Layer,
  Logger,
  Redacted,
  References,
  Schedule,
  Schema,
  Stream
} from "effect"
import { HttpRouter } from "effect/http"
import { Workflow } from "effect/workflow"
import { DistriNode } from "../../node/src/index.ts"
import { App } from "../src/index.ts"

const Me = User.make("Me", Schema.Struct({ id: Schema.String, email: Schema.String }))
const ada = { id: "u17", email: "ada@example.com" }
const payload = Schema.Struct({
  card: Schema.String,
  pin: Schema.optionalKey(Schema.RedactedFromValue(Schema.String))
})
const order = { card: "blue-horse-staple" }

class Pay extends Service.make("Pay", { payload, user: Me }) {}
class Warn extends Service.make("Warn", { payload, user: Me }) {}
class Store extends Mutation.make("Store", { payload, user: Me }) {}
class Look extends Query.make("Look", { payload, user: Me }) {}
class Start extends Mutation.make("Start", { payload }) {}
class Spy extends Service.make("Spy", { user: Me }) {}
class Slow extends Service.make("Slow", { user: Me }) {}
class Rare extends Service.make("Rare", { user: Me, limit: { calls: 1, per: "1 hour" } }) {}
class Charges extends Queue.make("charges", payload, { maxAttempts: 1 }) {}
class Paid extends Topic.make("Paid", payload) {}
const Ship = Workflow.make("Ship", { payload, idempotencyKey: () => "one" })

const decline = ({ card, pin }: typeof payload.Type) =>
  Effect.die(new Error(`declined ${pin ? Redacted.value(pin) : card}`))

const app = App.make({
  name: "shop",
  api: [Pay, Warn, Store, Look, Start, Spy, Slow, Rare],
  handlers: [
    Pay.toLayer((given) => Effect.die(new Error(`bad ${JSON.stringify(given)} of ${ada.email}`))),
    Warn.toLayer((given) =>
      Effect.logWarning(`odd card ${given.card}`, given).pipe(
        Effect.annotateLogs("note", "annotated"),
        Effect.andThen(audit("bans u18"))
      )
    ),
    Slow.toLayer(() => Effect.never),
    Rare.toLayer(() => Effect.void),
    Store.toLayer(decline),
    Look.toLayer((given) =>
      Effect.andThen(Effect.logWarning(`looking at ${given.card}`), decline(given))
    ),
    Start.toLayer(function* (given) {
      yield* Charges.offer(given)
      yield* Paid.publish(given)
      yield* ClusterDistri.start(Ship, given)
    }),
    Spy.toLayer(() => Effect.orDie(Client.use(({ call }) => Effect.asVoid(call(ListFailures, {})))))
  ],
  workers: [Charges.consume(decline), Paid.consume("mail", decline), Ship.toLayer(decline)],
  routes: HttpRouter.add("GET", "/hook/:key", () => Effect.die(new Error("the hook broke"))),
  gateway: { authenticate: () => Effect.succeed(ada) }
})

const start = Effect.fnUntraced(function* (level: "Info" | "None" = "Info") {
  const logged: Array<string> = []
  const context = yield* app.gateway({ listen: "127.0.0.1:0" }).pipe(
    Layer.provideMerge(app.node({ listen: "127.0.0.1:0", name: "a", drainTimeout: 0 })),
    // A busy machine must not refuse the calls.
    Layer.provide(Load.layerNoop),
    Layer.provideMerge(DistriNode.layer),
    Layer.provide(Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])),
    Layer.provide(Layer.succeed(References.MinimumLogLevel, level)),
    Layer.build
  )
  const seeds = [Context.get(context, CloudNode).address]
  const connect = (operator: boolean) =>
    Layer.build(Layer.provide(Client.layer({ seeds, operator }), DistriNode.layer)).pipe(
      Effect.flatMap((built) => Effect.provide(Client, built))
    )
  const client = yield* connect(true)
  const list = (query?: FailureQuery) =>
    gatherFailures(client, query).pipe(
      Effect.repeat({ until: ({ failures }) => failures.length > 0, schedule: Schedule.spaced(5) }),
      Effect.map(({ failures }) => failures)
    )
  const send = (path: string, body?: unknown) =>
    Effect.promise(async () => {
      const init = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }
      const headers = { "content-type": "application/json" }
      return (await fetch(Context.get(context, Gateway).url + path, { ...init, headers })).text()
    })
  return { client, connect, list, logged, send }
})

it.live("[DA30] [DA32] keeps what fails anywhere in an application, without its payload", () =>
  Effect.gen(function* () {
    const { client, list, logged, send } = yield* start()
    for (const name of ["Pay", "Warn", "Store", "Start"]) yield* send(`/call/${name}`, order)
    yield* Effect.flip(Stream.runDrain(client.live(Look, order))).pipe(Me.as(ada))
    yield* send("/call/Look", order)
    yield* send("/call/Pay", { card: [order.card] })
    yield* Effect.flip(client.call(Warn, order))
    yield* Effect.flip(Effect.forever(client.call(Rare, undefined))).pipe(Me.as(ada))
    // On a busy machine, the caller may give up before the node has seen the deadline pass.
    yield* Effect.flip(client.call(Slow, undefined, { timeout: 200 })).pipe(
      Me.as(ada),
      Effect.forever,
      Effect.forkScoped
    )

    const declined = "Error: declined ***"
    for (const [service, kind, user, text] of [
      ["Pay", "defect", "u17", `Error: bad {"card":***} of ***`],
      ["Store", "defect", "u17", declined],
      ["Look", "defect", "u17", declined],
      ["charges", "defect", undefined, `has failed: ${declined}`],
      ["Paid/mail", "defect", undefined, "declined ***"],
      ["Ship", "defect", undefined, "declined ***"],
      ["Warn", "warning", "u17", "odd card *** [object]"],
      ["Look", "warning", "u17", "looking at ***"],
      ["Pay", "refusal", "u17", `InvalidPayload: Expected string at ["card"]`],
      ["Warn", "refusal", undefined, "NotAuthorized: it needs a user"],
      ["Rare", "refusal", "u17", "TooManyCalls"],
      ["Slow", "refusal", "u17", "DeadlineExceeded"],
      [undefined, "operator", undefined, "an operator bans u18"]
    ]) {
      const found = yield* list({ service, kind, search: text })
      assert.strictEqual(found[0]!.user, user, `${kind} of ${service}`)
      if (kind === "defect") assert.include(found[0]!.stack, "Failures.test.ts", service)
    }
    assert.lengthOf(yield* list({ service: "Store", kind: "defect" }), 1)
    const leaks = (yield* list()).filter((one) => /horse|ada@|annotated/.test(JSON.stringify(one)))
    assert.deepEqual(leaks, [])
    assert.include(logged.join("\n"), `odd card ${order.card}`)
  })
)

it.live("[DA48] logs no Redacted value of a job, an event or a workflow that fails", () =>
  Effect.gen(function* () {
    const { list, logged, send } = yield* start()
    yield* send("/call/Start", { ...order, pin: "hunter2" })
    for (const search of [
      "failed permanently",
      "has failed on the event",
      "has failed with a defect"
    ]) {
      yield* Effect.repeat(list({ search }), { until: () => logged.join().includes(search) })
      assert.include(
        logged.find((line) => line.includes(search)),
        "declined ***",
        logged.join("\n")
      )
    }
    assert.notInclude(logged.join(), "hunter2")
  })
)

it.live("[DA33] finds a 500 by what the browser got, whatever the log level", () =>
  Effect.gen(function* () {
    const { list, logged, send } = yield* start("None")
    for (const [body, service] of [
      [yield* send("/call/Pay", order), "Pay"],
      [yield* send("/call/Pay", order), "Pay"],
      [yield* send("/hook/s3cret"), "GET /hook/:key"]
    ] as const) {
      const reference = /distri logs (\w+)/.exec(body)![1]!
      const spaced = ` ${reference.slice(0, 4)} ${reference.slice(4).toUpperCase()} `
      for (const search of [body, reference, spaced]) {
        const found = yield* list({ search })
        assert.deepEqual(
          found.map((each) => [each.service, each.reference]),
          [[service, reference]]
        )
      }
    }
    assert.isEmpty(logged)
  })
)

it.live("[DA34] shows failures to the operator, and not to a client or a handler", () =>
  Effect.gen(function* () {
    const { connect, list, send } = yield* start()
    const error = yield* Effect.flip((yield* connect(false)).call(ListFailures, {}))
    assert.equal(error._tag, "NotAuthorized")
    assert.notInclude(yield* send("/call/Spy", null), "failures")
    assert.match(
      (yield* list({ service: "Spy", kind: "defect" }))[0]!.message,
      /calls a built-in service/
    )
  })
)
