// @module-tag long
import { Address, Client, CloudNode, Collection, Database, Service } from "@distri/core"
import { NodeRequest } from "@distri/features/node/NodeRequests"
import { assert } from "@effect/vitest"
import {
  Array,
  Cause,
  Clock,
  Context,
  Cron,
  Effect,
  Exit,
  Fiber,
  Layer,
  Logger,
  Schema,
  Scope,
  Stream
} from "effect"
import { ClusterCron, ClusterSchema, Entity, Singleton } from "effect/cluster"
import { Rpc, RpcGroup } from "effect/rpc"
import { Activity, DurableClock, DurableQueue, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { ClusterDistri } from "../src/index.ts"
import { eventually, Platform } from "./cloud.ts"

const repeat = { payload: { text: Schema.String, times: Schema.Int }, success: Schema.String }
const textsOf = (isPersisted: boolean) =>
  Entity.make("Texts", [
    Rpc.make("Host", { success: Schema.String }),
    Rpc.make("Hang"),
    Rpc.make("Repeat", repeat),
    Rpc.make("Thrice", { ...repeat, stream: true })
  ])
    .annotateRpcs(ClusterSchema.Persisted, isPersisted)
    // Effect remembers stopping shards for the whole process, also those of another test's crashed node.
    .annotate(ClusterSchema.ShardGroup, () => "texts")

class Run extends Service.make("Run", {
  payload: Schema.String,
  success: Schema.Int,
  repeat: "keyed"
}) {}
class Notes extends Collection.make("notes", { document: Schema.Struct({ _id: Schema.String }) }) {}

const byId = {
  payload: { id: Schema.String },
  success: Schema.Int,
  idempotencyKey: ({ id }: { id: string }) => id
}
const Job = Workflow.make("Job", byId)
const groups = ["default", "texts"]
const sharding = {
  shardsPerGroup: 6,
  availableShardGroups: groups,
  assignedShardGroups: groups,
  entityMessagePollInterval: "1 hour"
} as const
const seeds = ["127.0.0.1:7400", "127.0.0.1:7401", "127.0.0.1:7402"]

/** Starts three runners, and waits until the shards are spread. The test has the services of the first. */
const withCloud = <E>(
  program: Layer.Layer<never, never, ClusterDistri.Services | Database | CloudNode>,
  test: (
    stop: (address: string) => Effect.Effect<void>
  ) => Effect.Effect<void, E, ClusterDistri.Services | Database | Client>
) =>
  Effect.gen(function* () {
    const start = Effect.fnUntraced(function* (listen: string) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const node = Layer.fresh(program).pipe(
        Layer.provideMerge(ClusterDistri.layer({ sharding })),
        Layer.provideMerge(
          CloudNode.layer(RpcGroup.make(Run), { listen, seeds, collections: [Notes] })
        ),
        Layer.provide(Run.toLayer((id) => ClusterDistri.provide(Job.execute({ id }))))
      )
      return { scope, services: yield* Layer.buildWithScope(node, scope) }
    })
    const nodes = yield* Effect.forEach(seeds, start, { concurrency: 3 })
    yield* Effect.sleep("3 seconds")
    const client = yield* Layer.build(Client.layer({ seeds }))
    yield* test((address) => Scope.close(nodes[seeds.indexOf(address)]!.scope, Exit.void)).pipe(
      Effect.provideContext(Context.merge(nodes[0]!.services, client))
    )
  }).pipe(Effect.scoped, Effect.provide([Platform, Logger.layer([])]))

const failureOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(Effect.sandbox(effect)), Cause.pretty)

simulated.each([true, false])(
  "[WF6] an entity on another node answers, streams, is interrupted, and refuses too much (persisted: %s)",
  (isPersisted) => {
    const Texts = textsOf(isPersisted)
    const program = Texts.toLayer({
      Host: () => Effect.map(CloudNode, ({ address }) => address),
      Hang: () => Effect.never,
      Repeat: ({ payload }) => Effect.succeed(payload.text.repeat(payload.times)),
      Thrice: ({ payload: { text, times } }) =>
        Stream.mapEffect(Stream.make(1, 2, 3), (n) => Effect.succeed(text.repeat(times * n)))
    })
    return withCloud(
      program,
      Effect.fnUntraced(function* () {
        const all = Array.makeBy(12, String).map(yield* Texts.client)
        const hosts = yield* Effect.forEach(all, (each) => each.Host())
        assert.sameMembers(Array.dedupe(hosts), seeds)
        const remote = all[hosts.indexOf(seeds[1]!)]!
        yield* Effect.timeoutOption(remote.Hang(), "8 seconds")
        assert.deepEqual(yield* Stream.runCollect(remote.Thrice({ text: "a", times: 1 })), [
          "a",
          "aa",
          "aaa"
        ])

        const quotes = '"'.repeat(124 * 1024)
        assert.isTrue((yield* remote.Repeat({ text: quotes, times: 1 })) === quotes)
        const tooMuch = { text: "ü", times: isPersisted ? 257_000 : 525_000 }
        const text = tooMuch.text.repeat(tooMuch.times)
        assert.match(
          yield* failureOf(remote.Repeat({ text, times: 0 })),
          /MessageTooLarge.* request/
        )
        assert.match(yield* failureOf(remote.Repeat(tooMuch)), /MessageTooLarge: a result/)
        assert.match(
          yield* failureOf(Stream.runDrain(remote.Thrice(tooMuch))),
          /MessageTooLarge: a result/
        )
        assert.equal(yield* remote.Host(), seeds[1])
      })
    )
  }
)

simulated("a workflow wakes on time without polling, and waits for a durable queue", () => {
  const Lengths = DurableQueue.make({ name: "Lengths", ...byId })
  const times: Array<number> = []
  const stamp = (name: string) =>
    Activity.make({
      name,
      execute: Effect.map(Clock.currentTimeMillis, (now) => void times.push(now))
    })
  const program = Layer.merge(
    Job.toLayer(
      Effect.fnUntraced(function* (payload) {
        yield* stamp("before")
        yield* DurableClock.sleep({ name: "nap", duration: 2000, inMemoryThreshold: 0 })
        yield* stamp("after")
        return yield* DurableQueue.process(Lengths, payload)
      })
    ),
    DurableQueue.worker(Lengths, ({ id }) => Effect.succeed(id.length))
  )
  return withCloud(
    program,
    Effect.fnUntraced(function* () {
      assert.equal(yield* Job.execute({ id: "four" }), 4)
      assert.lengthOf(times, 2)
      assert.closeTo(times[1]! - times[0]!, 2250, 250)
    })
  )
})

simulated(
  "[WF4] a node that stops loses no call, and hands over workflows, cron and singletons",
  () => {
    const hosts: Array<string> = []
    const runs: Array<number> = []
    const execute = Effect.gen(function* () {
      const notes = Collection.over((yield* Database).documents, Notes)
      yield* Effect.orDie(ClusterDistri.write(notes.operations.add({})))
      yield* Effect.sleep("1 second")
    })
    const note = (name: string) =>
      Activity.make({ name, execute }).annotate(ClusterSchema.WithTransaction, true)
    const program = Layer.mergeAll(
      Job.toLayer(() => Effect.as(Effect.all([note("first"), note("second")]), 1)),
      Singleton.make(
        "One",
        Effect.map(CloudNode, ({ address }) => void hosts.push(address))
      ),
      ClusterCron.make({
        name: "Tick",
        cron: Cron.parseUnsafe("*/3 * * * * *", "UTC"),
        execute: Effect.map(
          ClusterCron.CurrentScheduledTime,
          (at) => void runs.push(at.epochMilliseconds)
        )
      })
    )
    return withCloud(
      program,
      Effect.fnUntraced(function* (stop) {
        const client = yield* Client
        const calls = yield* Effect.forkChild(
          Effect.forEach(Array.makeBy(9, String), (id) => client.call(Run, id), { concurrency: 9 })
        )
        const host = hosts.at(-1)!
        yield* Effect.delay(stop(host), "700 millis")
        // Well within the lease.
        yield* Effect.timeout(Fiber.join(calls), "6 seconds")
        assert.equal(yield* client.collection(Notes).count(), 18)
        assert.notEqual(hosts.at(-1), host)
        const before = runs.length
        yield* eventually(Effect.void, () => runs.length > before)
        assert.deepEqual(runs, Array.dedupe(runs))
      })
    )
  }
)

simulated("[WF4] an activity that sleeps commits its writes once, also if it then dies", () => {
  const execute = Effect.gen(function* () {
    const notes = Collection.over((yield* Database).documents, Notes)
    yield* Effect.orDie(ClusterDistri.write(notes.operations.add({})))
    yield* DurableClock.sleep({ name: "nap", duration: 1000, inMemoryThreshold: 0 })
    return yield* Effect.die("after the nap")
  })
  const note = Activity.make({ name: "note", execute }).annotate(
    ClusterSchema.WithTransaction,
    true
  )
  return withCloud(
    Job.toLayer(() => Effect.as(note, 1)),
    Effect.fnUntraced(function* () {
      assert.include(yield* failureOf(Job.execute({ id: "one" })), "after the nap")
      assert.equal(yield* (yield* Client).collection(Notes).count(), 1)
    })
  )
})

simulated("[WF8] a client reaches neither the runners nor their collections", () =>
  withCloud(
    Layer.empty,
    Effect.fnUntraced(function* () {
      const { call, documents } = yield* Client
      const open = call(
        NodeRequest,
        { topic: "cluster/open", body: [] },
        { node: Address.Address.make(seeds[0]!) }
      )
      assert.equal((yield* Effect.flip(open))._tag, "NotAuthorized")
      assert.equal(
        (yield* Effect.flip(documents.count("distri--cluster-locks")))._tag,
        "CollectionNotFound"
      )
    })
  )
)
