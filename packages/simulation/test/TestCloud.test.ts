import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  Mutation,
  Query,
  Service,
  User
} from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { long } from "../../harness/tags.ts"
import { Sim, TestCloud } from "../src/index.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Visitors extends Collection.make("visitors", {
  document: Schema.Struct({ _id: Schema.String, visits: Schema.Int }),
  open: true
}) {}
class Visit extends Mutation.make("Visit", { user: Me, callers: "nodes" }) {}
class Visits extends Query.make("Visits", { user: Me, success: Schema.Int }) {}
class Greet extends Service.make("Greet", { user: Me, repeat: "keyed" }) {}
class Broken extends Service.make("Broken") {}

const visit = Visit.toLayer(function* () {
  yield* db(Visitors).update((yield* Me).id, { inc: { visits: 1 } }, { upsert: true })
})
const visits = Visits.toLayer(function* () {
  return (yield* db(Visitors).getOrFail((yield* Me).id)).visits
})
const greet = Greet.toLayer(() => Client.use(({ call }) => Effect.orDie(call(Visit, undefined))))
const Api = RpcGroup.make(Visit, Visits, Greet)
const app = (options: CloudNodeOptions) =>
  CloudNode.layer(Api, {
    ...options,
    cluster: "app",
    collections: [Visitors],
    database: "nodes"
  }).pipe(Layer.provide([visit, visits, greet]))

const story = Effect.gen(function* () {
  const client = yield* Client
  const visitors = yield* TestCloud.collection(Visitors)
  yield* visitors.add({ _id: "ada", visits: 1 })
  yield* client.call(Greet, undefined)
  const [result] = yield* Stream.runCollect(Stream.take(client.live(Visits, undefined), 1))
  assert.deepEqual([result!.value, yield* visitors.count({ visits: 2 })], [2, 1])
  yield* Effect.sleep(1)
}).pipe(Me.as({ id: "ada" }))

const fromApp = TestCloud.layer(app)
it.effect("runs an application under a test clock", () => Effect.provide(story, fromApp))
it.live("runs a group with its handlers", () =>
  Effect.provide(story, TestCloud.layer(Api, visit, visits, greet))
)
it("runs without a test framework, and each use has its own cloud", async () => {
  await Effect.runPromise(
    Effect.replicateEffect(Effect.provide(story, fromApp), 2, { concurrency: 2 })
  )
})

it.effect("[KP2] a collection bounds itself", () => {
  class Logins extends Collection.make("logins", {
    document: Schema.Struct({ _id: Schema.String, at: Schema.Int }),
    keep: { newest: 2, by: "at" },
    open: true
  }) {}
  const node = (options: CloudNodeOptions) =>
    CloudNode.layer(RpcGroup.make(), { ...options, collections: [Logins] })
  return Effect.gen(function* () {
    const logins = yield* TestCloud.collection(Logins)
    yield* logins.addAll([1, 2, 3].map((at) => ({ at })))
    yield* Effect.sleep("1 second")
    assert.deepEqual(yield* logins.distinct("at"), [2, 3])
  }).pipe(Effect.provide(TestCloud.layer(node)))
})

it.effect("logs the defect of a handler, and nothing else", () => {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause }) => void lines.push(Cause.pretty(cause)))
  return Client.use(({ call }) => Effect.flip(call(Broken, undefined))).pipe(
    Effect.provide(
      TestCloud.layer(
        [Broken],
        Broken.toLayer(() => Effect.andThen(Effect.logInfo("hm"), Effect.die("a bug")))
      )
    ),
    Effect.provide(Logger.layer([logger])),
    Effect.map(() =>
      assert.deepEqual(
        lines.map((line) => line.includes("a bug")),
        [true]
      )
    )
  )
})

it.effect("[AC14] a callers function applies, and a test can call with any client key", () => {
  class Bill extends Service.make("Bill", {
    callers: (caller) => caller._tag === "Client" && caller.name === "shop"
  }) {}
  return Effect.gen(function* () {
    const clients = [yield* Client, yield* TestCloud.client("web"), yield* TestCloud.client("shop")]
    const admitted = yield* Effect.forEach(clients, ({ call }) =>
      Effect.isSuccess(call(Bill, undefined))
    )
    assert.deepEqual(admitted, [false, false, true])
  }).pipe(
    Effect.scoped,
    Effect.provide(
      TestCloud.layer(
        [Bill],
        Bill.toLayer(() => Effect.void)
      )
    )
  )
})

it("names a wrong argument, and requires every handler", () => {
  assert.throws(() => TestCloud.layer(Greet as never, greet), "a list of services")
  // @ts-expect-error `Visit` has no handler.
  const _: Layer.Layer<Client, unknown> = TestCloud.layer([Greet, Visit], greet)
})

long(it.effect)("in the simulator, a retried call makes its nested mutation once", () =>
  Sim.passes({
    seeds: [1, 2],
    nodes: 3,
    clients: 2,
    duration: "4 seconds",
    node: ({ address, others }) => app({ listen: address, seeds: others }),
    client: ({ name, nodes }) =>
      Effect.gen(function* () {
        const { call } = yield* Client
        for (let done = 1; done <= 15; done++) {
          const greeted = call(Greet, undefined, { idempotencyKey: `${name}-${done}` })
          yield* Effect.delay(Effect.eventually(Effect.delay(greeted, 100)), 100)
          assert.equal(yield* Effect.eventually(Effect.delay(call(Visits, undefined), 10)), done)
        }
      }).pipe(Me.as({ id: name }), Effect.provide(Client.layer({ seeds: nodes }))),
    faults: Sim.faults({ partitions: true, resets: true })
  })
)
