import { assert, describe, it } from "@effect/vitest"
import { Queue } from "@distri/cluster"
import {
  Client,
  CloudNode,
  Collection,
  Database,
  db,
  Mutation,
  Presence,
  Query,
  Service,
  Topic,
  Upload,
  User
} from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Sim, TestCloud } from "@distri/simulation"
import {
  Cause,
  Context,
  Effect,
  Exit,
  Layer,
  Logger,
  Option,
  References,
  Schedule,
  Schema
} from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { RpcGroup } from "effect/rpc"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import { join } from "node:path"
import { long } from "../../harness/tags.ts"
import { App } from "../src/index.ts"

const document = Schema.Struct({ _id: Schema.String })
class Notes extends Collection.make("notes", { document, open: true }) {}
class Undecided extends Collection.make("undecided", { document }) {}
class Mails extends Queue.make("mails", Schema.String) {}
class Other extends Queue.make("other", Schema.String) {}
class Added extends Topic.make("Added", Schema.String) {}
class Greeting extends Context.Service<Greeting, string>()("Greeting") {}

class Send extends Mutation.make("Send", { payload: Schema.String }) {}
class Count extends Query.make("Count", { success: Schema.Int }) {}
class Greet extends Service.make("Greet", { success: Schema.String }) {}

class Private extends Service.make("Private", { callers: "nodes" }) {}

const send = Send.toLayer(function* (to) {
  yield* Mails.offer(to)
})
const count = Count.toLayer(() => db(Notes).count())
const greet = Greet.toLayer(() => Greeting)
const mailer = Mails.consume(function* (to) {
  const text = yield* (yield* Client).call(Greet, undefined)
  if (text !== (yield* Greeting)) return yield* Effect.die("another greeting")
  sent.push(`${text} ${to}`)
})
const sent: Array<string> = []
const hook = HttpRouter.add("GET", "/hook", () =>
  Effect.gen(function* () {
    const text = yield* Effect.orDie((yield* Client).call(Greet, undefined))
    return HttpServerResponse.text(`${text} ${yield* Greeting}`)
  })
)
const admit = () => Effect.succeed(true)
const greeting = Layer.succeed(Greeting, "Hello")

const app = App.make({
  name: "post",
  api: { Send, Count, Greet, Private, document },
  internal: [Greet],
  collections: { Notes, Mails },
  handlers: [{ send, both: Layer.merge(send, count) }, [greet, Private.toLayer(() => Effect.void)]],
  workers: mailer,
  provide: [greeting],
  routes: hook
})

/** As JavaScript, or `distri dev`, lets a program call it. */
const unchecked = (options: object) => App.make(options as never) as App.App

const refusalOf = (options: object) =>
  Effect.gen(function* () {
    const start = Effect.suspend(() => Layer.build(TestCloud.layer(unchecked(options))))
    const exit = yield* Effect.exit(Effect.scoped(start))
    assert(Exit.isFailure(exit))
    return Cause.squash(exit.cause) as Error
  })

/** Whether its node provides the runner's services, and a `Client`. */
const servicesOf = (made: App.App) => {
  let found = Context.empty()
  const node = (options: Parameters<typeof made.node<never>>[0]) =>
    Layer.tap(made.node(options), (context) => Effect.sync(() => void (found = context)))
  return Effect.map(Layer.build(TestCloud.layer(node)), () =>
    [WorkflowEngine, Client].map((key) => Option.isSome(Context.getOption(found, key as never)))
  )
}

describe("an App", () => {
  long(it.live)("[AP1] serves its handlers, and runs its workers with their Client", () =>
    Effect.gen(function* () {
      const client = yield* Client
      yield* client.call(Send, "Ada")
      yield* Effect.repeat(Effect.void, {
        until: () => sent.length > 0,
        schedule: Schedule.spaced("5 millis")
      })
      assert.deepEqual(sent, ["Hello Ada"])
      assert.equal(yield* client.call(Count, undefined), 0)
    }).pipe(Effect.provide(TestCloud.layer(app)))
  )

  it.live("[GW79] fails in a test if a login would pass as another type of user", () => {
    const Person = Schema.Struct({ id: Schema.String })
    const Report = Query.make("Report", { user: User.make("Staff", Person) })
    const staffOnly = App.make({
      api: [Report],
      handlers: [Report.toLayer(() => Effect.void)],
      gateway: { authenticate: () => Effect.undefined, user: User.make("Me", Person) }
    })
    const starting = Effect.scoped(Layer.build(TestCloud.layer(staffOnly)))
    return Effect.map(Effect.exit(starting), (exit) =>
      assert.include(String(exit), "Staff.toLayer(")
    )
  })

  it.live("[FA9] lists the time of a job under the user as whom it acts", () => {
    class Owner extends User.make("Owner", Schema.Struct({ id: Schema.String })) {}
    const work = Effect.sync(() => {
      for (const endMs = performance.now() + 2; performance.now() < endMs;);
    })
    const workers = Mails.consume((id) => Owner.as({ id })(Effect.delay(work, 1)))
    return Effect.gen(function* () {
      const { timeshare } = (yield* Database).host!
      yield* (yield* Client).call(Send, "eve")
      const find = Effect.sync(() =>
        timeshare.usage().parties.find(({ party }) => party === "background work for user eve")
      )
      const row = yield* Effect.repeat(find, {
        until: (found) => !!found,
        schedule: Schedule.spaced("5 millis")
      })
      assert.equal(row?.service, "the queue mails")
    }).pipe(Effect.provide(TestCloud.layer(App.make({ api: [Send], handlers: [send], workers }))))
  })

  long(it.live)("[AP1] has a runner only for its workers, and hides that runner's Client", () =>
    Effect.gen(function* () {
      const plain = { api: [], handlers: [] }
      const consumer = Added.consume("log", () => Effect.void)
      assert.deepEqual(yield* servicesOf(app), [true, false])
      assert.deepEqual(yield* servicesOf(App.make(plain)), [false, false])
      assert.deepEqual(yield* servicesOf(App.make({ ...plain, work: {} })), [true, false])
      const spared = App.make({ ...plain, workers: consumer, work: false })
      assert.deepEqual(yield* servicesOf(spared), [false, false])
    })
  )

  long(it.live)("[AP2] exposes its api and its routes, and no internal service", () =>
    Effect.gen(function* () {
      const { fetch, url } = yield* Gateway
      const request = (path: string, init?: RequestInit) =>
        Effect.promise(async () => {
          const response = await fetch(new Request(url + path, init))
          return [response.status, await response.text()]
        })
      const post = { method: "POST", headers: { "content-type": "application/json" }, body: "null" }
      assert.deepEqual(yield* request("/call/Count", post), [200, "0"])
      assert.equal((yield* request("/call/Greet", post))[0], 404)
      assert.deepEqual(yield* request("/hook"), [200, "Hello Hello"])
    }).pipe(
      Effect.provide(app.gateway({ listen: "127.0.0.1:0" })),
      Effect.provide(TestCloud.layer(app))
    )
  )

  it.live("[AP1] takes uploads and presences, and leaves its engine out of a test", () => {
    const Me = User.make("Me", Schema.Struct({ id: Schema.String }))
    const Send = Upload.make("Send", {})
    const Room = Presence.make("Room", {
      user: Me,
      show: ["id"],
      room: Schema.String,
      state: Schema.Int
    })
    const handlers = [Send.toLayer(admit), Room.toLayer(admit)]
    const engine = Layer.effectDiscard(Effect.die("the real database")) as never
    const made = App.make({ api: [Send, Room], handlers, node: { engine } })
    return Effect.gen(function* () {
      assert.equal(yield* (yield* CloudNode).state, "ready")
    }).pipe(Effect.provide(TestCloud.layer(made)))
  })

  it.live("[AP2] denies by default", () =>
    Effect.gen(function* () {
      const error = yield* refusalOf({ api: [], handlers: [], collections: [Undecided] })
      assert.match(error.message, /denies by default, and undecided has no rules/)
    })
  )

  it("[AP2] finds its page beside the file that makes it", () =>
    assert.equal(
      App.make({ api: [], handlers: [], page: "page" }).page,
      join(import.meta.dirname, "page")
    ))

  long(it.live)("[AP1] is checked and rehearsed", () =>
    Effect.gen(function* () {
      const counter = App.make({ api: Count, collections: Notes, handlers: count })
      assert.isEmpty((yield* Sim.check(counter, { seeds: 1 })).neverSucceeded)
      yield* Sim.check(counter, { seeds: 1, previous: counter })
    })
  )
})

/** What the node logs during a call. */
const logOf = (
  options: object,
  call: (client: Client["Service"]) => Effect.Effect<unknown, unknown>
) => {
  const lines: Array<string> = []
  const logging = Layer.merge(
    Logger.layer([Logger.map(Logger.formatSimple, (line) => void lines.push(line))]),
    Layer.succeed(References.MinimumLogLevel, "Warn")
  )
  const { node } = unchecked(options)
  return Client.use((client) => Effect.exit(call(client))).pipe(
    Effect.provide(TestCloud.layer((settings) => Layer.provide(node(settings), logging))),
    Effect.map(() => lines.join())
  )
}

long(
  it.live.each([
    [[], "this App has no workers"],
    [[Other.consume(() => Effect.void)], "the jobs of the queue mails only wait"],
    [[Mails.consume(() => Effect.void)], undefined]
  ] as const)
)("[AP4] says so if no worker would run a job: %#", ([workers, expected]) =>
  Effect.gen(function* () {
    const log = yield* logOf({ api: Send, handlers: send, workers }, (client) =>
      client.call(Send, "Ada")
    )
    if (expected === undefined) assert.notInclude(log, "workers")
    else assert.include(log, expected)
  })
)

it.live.each([[[]], [[Notes]]])(
  "[AP4] warns of a collection that is not listed: %#",
  ([collections]) =>
    Effect.gen(function* () {
      const log = yield* logOf({ api: Count, handlers: count, collections }, (client) =>
        client.call(Count, undefined)
      )
      assert.equal(
        log.includes("Count uses notes, which is not in the option"),
        collections!.length === 0
      )
    })
)

const Twin = Query.make("Count", { success: Schema.String })
const valid = { api: [Count], collections: [Notes], handlers: [count] }

it.live.each([
  [{ api: [Count, Send] }, "Send has no handler; add Send.toLayer(...) to handlers"],
  [{ handlers: { count, send } }, "Send has a handler, handlers.send, and is not listed"],
  [{ handlers: [count, Count.toLayer(() => Effect.succeed(1))] }, "Count has two handlers"],
  [{ handlers: { count, mailer } }, "handlers.mailer needs a running node, so it belongs in"],
  [{ handlers: [count, Added.consume("log", () => Effect.void)] }, "handlers[1] needs a running"],
  [{ workers: [mailer], work: false }, "workers[0] needs the runner"],
  [{ workers: Layer.effectDiscard(Greeting) }, "workers needs Greeting; add its layer to provide"],
  [{ handlers: [count, undefined] }, "handlers[1] of App.make is undefined"],
  [{ handlers: [Count] }, "is the service Count; give its handler"],
  [{ workers: [Mails] }, "is a queue or topic; give its worker"],
  [{ api: { Notes } }, "api of App.make exports no service, only Notes"],
  [{ api: [Count, Twin] }, `api[0] and api[1] of App.make are both named "Count"`],
  [{ api: { Count, Send, Api: RpcGroup.make(Count) } }, "has an RpcGroup without Send"],
  [{ jobs: [mailer] }, `did you mean "workers"?`],
  [{ handlers: undefined }, "needs api and handlers"],
  [{ gateway: { services: [] } }, "write the option api"],
  [{ page: "page", gateway: { files: "public" } }, "either page or gateway.files"]
] as const)("[AP3] a slip is an error of two lines, at the call: %#", ([slip, expected]) =>
  Effect.gen(function* () {
    const { stack = "" } = yield* refusalOf({ ...valid, ...slip })
    assert.include(stack, expected)
    assert.match(stack, /^TypeError: .*\n {4}at App\.make \(.*App\.test\.ts:\d+:\d+\)$/)
  })
)
