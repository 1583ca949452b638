import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { EngineStats } from "@distri/features/monitoring/StatusServices"
import { Base, NodeServices, startClient, startNode } from "../../harness/cloud.ts"
import { Counters } from "../../node/test/torture/workload/collections.ts"
import { Increment, layer as Handler } from "../../node/test/torture/workload/Increment.ts"
import { PostgresEngine } from "../src/index.ts"
import * as Engine from "../src/engine.ts"
import * as Feed from "../src/feed.ts"
import * as Requests from "../src/requests.ts"
import * as Server from "../src/server/server.ts"
import * as Postgres from "../../harness/postgres/Postgres.ts"
import * as Proxy from "../../harness/postgres/Proxy.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"

const test = withSharedServer()

/** A node, and its client, for the time of the scope. */
const startCloud = Effect.fnUntraced(function* (url: string, schema: string) {
  const logs: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void logs.push(String(message)))])
  const context = yield* Layer.build(Layer.provideMerge(Layer.merge(Handler, logger), Base))
  const engine = Layer.orDie(PostgresEngine.layer({ url, schema }))
  const [node, client] = yield* Effect.all([
    startNode(1, [], { engine, drainTimeout: 0, collections: [Counters] }),
    startClient([1])
  ]).pipe(Effect.provideService(NodeServices, RpcGroup.make(Increment)), Effect.provide(context))
  const counters = client.collection(Counters)
  return {
    node,
    problem: Effect.map(client.call(EngineStats, undefined), (servers) => servers?.problem),
    logs,
    counters,
    increment: counters.update("a", { inc: { count: 1 } }, { upsert: true, timeout: "30 seconds" }),
    mutate: (idempotencyKey: string) => client.call(Increment, { key: "a" }, { idempotencyKey }),
    count: Effect.map(counters.get("a"), (found) => Option.getOrThrow(found).document.count)
  }
})

const open = (url: string, schema: string) =>
  Effect.provide(Server.open({ url, schema }, "distri"), Logger.layer([]))

const until = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(Effect.delay(holds, 10), { until: (held) => held })

long(test)(
  "[PG40] a write or mutation whose reply is lost takes effect once",
  function* ({ address }) {
    const proxy = yield* Proxy.make(() => address)
    const { count, increment, mutate } = yield* startCloud(proxy.url, "replies")
    const withLoss = <A, E>(write: Effect.Effect<A, E>) =>
      Effect.zipWith(proxy.loseReply("reset"), write, (_, result) => result, { concurrent: true })
    // Opens the session.
    yield* increment

    yield* withLoss(increment)
    assert.strictEqual(yield* count, 2)
    assert.strictEqual(yield* withLoss(mutate("key")), 3)
    assert.strictEqual(yield* count, 3)
  }
)

long(test)("a node gives up a commit whose connection is silent", function* ({ address }) {
  const proxy = yield* Proxy.make(() => address)
  const { count, increment } = yield* startCloud(proxy.url, "silence")
  yield* increment
  yield* Effect.all([proxy.loseReply("silence"), increment], { concurrency: 2 })
  assert.strictEqual(yield* count, 2)
})

long(test)(
  "[PG41] [PG60] a crash of the server loses nothing, and a watch continues",
  function* (postgres) {
    const { count, counters, increment } = yield* startCloud(postgres.url, "crash")
    const seen: Array<number | string | undefined> = []
    yield* Stream.runForEach(counters.watch(), (event) =>
      Effect.sync(() => seen.push("after" in event ? event.after?.count : event.kind))
    ).pipe(Effect.forkChild)
    yield* until(Effect.sync(() => seen.length > 0))
    yield* increment

    yield* postgres.crash
    yield* Effect.all([increment, postgres.start], { concurrency: 2 })
    assert.strictEqual(yield* count, 2)
    yield* until(Effect.sync(() => seen.includes(2)))
    assert.deepStrictEqual(seen, ["ready", 1, 2])
    // The disk might have been restored.
    assert.isAbove(Option.getOrThrow(yield* counters.get("a")).rev, 1e9)
  }
)

long(test)(
  "[PG42] after a failover that loses commits, a node stops and says what to do",
  function* (postgres) {
    let primary = postgres
    const proxy = yield* Proxy.make(() => primary.address)
    const outer = yield* Effect.context<Scope.Scope>()
    const [standby, token] = yield* Effect.gen(function* () {
      const { count, counters, increment, logs, mutate, node, problem } = yield* startCloud(
        proxy.url,
        "loss"
      )
      yield* mutate("kept")
      const [ready] = yield* Stream.runCollect(Stream.take(counters.watch(), 1))
      const lagging = yield* Effect.provide(Postgres.startStandby(postgres, "standby"), outer)
      yield* lagging.sql("select pg_promote()")
      yield* increment

      primary = lagging
      yield* proxy.reset
      yield* until(Effect.sync(() => logs.some((line) => line.includes("has stopped"))))
      assert.match(logs.join("\n"), /PostgreSQL has lost commits.* Otherwise restart all nodes/)
      const calls: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
        count,
        increment,
        mutate("kept")
      ]
      const served = yield* Effect.forEach(
        calls,
        (call) => Effect.isSuccess(Effect.timeout(call, 300)),
        { concurrency: 3 }
      )
      assert.deepStrictEqual(served, [false, false, false])
      assert.notStrictEqual((yield* node.stats).role, "leader")
      assert.include(yield* problem, "has stopped (LogRegressed)")
      assert(ready?.kind === "ready")
      return [lagging, ready.token] as const
    }).pipe(Effect.scoped)

    const { counters, mutate } = yield* startCloud(standby.url, "loss")
    assert.strictEqual(yield* mutate("new"), 2)
    const error = yield* Effect.flip(Stream.runHead(counters.watch({ from: token })))
    assert.strictEqual(error._tag, "ResumeInvalid")
  }
)

long(test)(
  "[PG43] a node that knows no lost commit writes nothing under a new log id",
  function* (postgres) {
    const server = yield* open(postgres.url, "renewed")
    // It learns nothing but by its commits, as just after a pause.
    const { commit } = yield* Engine.make({
      ...server,
      query: () => Effect.fail(Server.unavailable)
    })
    const operation = { _tag: "OpenSession", session: "s", owner: "" } as const
    const write = commit([{ command: { language: 1, sender: { _tag: "System" }, operation } }])
    yield* write

    yield* postgres.sql("update renewed.cloud set log = gen_random_uuid()")
    assert.deepInclude(yield* Effect.flip(write), { reason: "LogRegressed" })
  }
)

long(test)(
  "[PG44] a mutation is replayed only once the synchronous standby has its outcome",
  function* (postgres) {
    const { mutate } = yield* startCloud(postgres.url, "replay")
    const waitFor = (names: string) =>
      Effect.andThen(
        postgres.sql(`alter system set synchronous_standby_names = '${names}'`),
        postgres.sql("select pg_reload_conf()")
      )
    const waiting = (count: number, event = "SyncRep") =>
      postgres.sql("select from pg_stat_activity where wait_event = $1", event).pipe(
        Effect.map(({ length }) => length >= count),
        until
      )
    yield* mutate("key")
    yield* mutate("other")
    yield* Effect.acquireRelease(waitFor("absent"), () => waitFor(""))
    // The setting holds when a write waits.
    const write = postgres.sql("select pg_logical_emit_message(true, '', '')::text")
    const writing = yield* Effect.forkChild(Effect.forever(write))
    yield* waiting(1)

    const replay = yield* Effect.forkChild(mutate("key"))
    assert.isTrue(yield* Effect.raceFirst(Effect.as(Fiber.join(replay), false), waiting(2)))
    // Further replays queue behind it, with a timeout, so they do not use up the server's connections.
    yield* Effect.forkChild(mutate("other"))
    const queued = Effect.as(waiting(1, "transactionid"), true)
    assert.isTrue(yield* Effect.raceFirst(queued, Effect.as(waiting(3), false)))
    yield* Fiber.interrupt(writing)
    yield* waitFor("")
    assert.strictEqual(yield* Fiber.join(replay), 1)
  }
)

long(test)("[PG45] a standby, to which a pooler may lead, answers no read", function* (postgres) {
  const server = yield* open(postgres.url, "behind")
  const head = (yield* Engine.make(server)).follower.head()
  yield* postgres.sql("alter function behind.since_2 set search_path = behind")
  const standby = yield* Postgres.startStandby(postgres, "standby")
  const statements = [Requests.statement(server.schema, head, []), Feed.statement(server, head, 0)]
  for (const statement of statements) {
    yield* server.query(statement)
    const exit = yield* Effect.exit(standby.sql(statement.sql, ...statement.params!))
    assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "is a standby")
  }
})

long(test)("a version that the server announces and lacks is asked for once", function* ({ url }) {
  const server = yield* open(url, "announced")
  let asked = 0
  const { loader } = yield* Engine.make({
    ...server,
    query: (statement) => ((asked += +statement.sql.includes("since_2(")), server.query(statement)),
    listen: (onCommit) => Effect.suspend(() => (onCommit(1000), Effect.never))
  })
  yield* until(Effect.sync(() => asked > 1))
  yield* Effect.replicateEffect(loader.barrier, 20)
  assert.strictEqual(asked, 2)
})
