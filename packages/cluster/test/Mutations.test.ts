/** Jobs, messages and workflows that commit with a mutation. */
import { Client, CloudNode, Mutation, Topic } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Clock, Context, Effect, Layer, Logger, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc, RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ClusterDistri, Queue } from "../src/index.ts"
import { Platform } from "./cloud.ts"

type Step = Effect.Effect<unknown, unknown, unknown>

class Denied extends Schema.TaggedError<Denied>()("Denied", {}) {}
class Run extends Mutation.make("Run", { payload: Schema.Int, error: Denied }) {}

const Mails = { name: "mails", schema: Schema.String }
const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})
const Inbox = Entity.make("Inbox", [
  Rpc.make("Note", { payload: { text: Schema.String } }).annotate(ClusterSchema.Persisted, true),
  Rpc.make("Ping")
])
const listen = "127.0.0.1:7400"
const sharding = { shardsPerGroup: 4, entityMessagePollInterval: "1 hour" } as const

const start = Effect.fnUntraced(function* (options: ClusterDistri.Options) {
  const steps: Array<Step> = []
  const done: Array<string> = []
  const note = (text: string) => Effect.sync(() => void done.push(text))
  const node = yield* Layer.mergeAll(
    Order.toLayer(({ id }) => note(`order ${id}`)),
    Inbox.toLayer({ Note: ({ payload }) => note(payload.text), Ping: () => note("ping") })
  ).pipe(
    Layer.provideMerge(ClusterDistri.layer({ sharding, ...options })),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Run), { listen })),
    Layer.provide(Run.toLayer((at) => Effect.asVoid(steps[at]!) as Effect.Effect<void>)),
    Layer.build
  )
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [listen] })), Client)
  const queue = yield* Effect.provideContext(PersistedQueue.make(Mails), node)
  yield* Effect.forkScoped(Effect.forever(queue.take(note)))
  return {
    node,
    queue,
    /** Runs `step` as a mutation, and then retries it. */
    run: (step: Step) => {
      const at = steps.push(step) - 1
      return client
        .call(Run, at, { idempotencyKey: `${at}` })
        .pipe(
          Effect.match({ onSuccess: () => "ok", onFailure: ({ _tag }) => _tag }),
          Effect.repeat({ times: 1 })
        )
    },
    /** What workers, entities and workflows have done since the last call. */
    settle: Effect.delay(
      Effect.sync(() => done.splice(0)),
      "3 seconds"
    )
  }
})

const test = (
  name: string,
  body: (cloud: Effect.Success<ReturnType<typeof start>>) => Generator<any, void, any>,
  options: ClusterDistri.Options = {}
) =>
  simulated(
    name,
    () =>
      Effect.flatMap(start(options), (cloud) => Effect.gen(() => body(cloud))).pipe(
        Effect.scoped,
        Effect.provide([Platform, Logger.layer([])])
      ) as Effect.Effect<void>
  )

const all = (name: string) =>
  Effect.all([
    ClusterDistri.offer(Mails, `mail ${name}`),
    ClusterDistri.start(Order, { id: name }),
    ClusterDistri.send(Inbox, "ada", "Note", { text: `note ${name}` })
  ])

test("[FN2] a job, a workflow and a message exist exactly if their mutation commits", function* (cloud) {
  assert.equal(yield* cloud.run(Effect.andThen(all("a"), new Denied())), "Denied")
  assert.equal(yield* cloud.run(all("b")), "ok")
  assert.sameMembers(yield* cloud.settle, ["mail b", "order b", "note b"])
})

test("[EV3] those of a consumer exist once, although it fails at first", function* (cloud) {
  const Ordered = Topic.make("Ordered", Schema.String)
  let runs = 0
  const consumer = Ordered.consume("all", function* (name) {
    yield* all(name)
    if (++runs === 1) yield* new Denied()
  })
  yield* Effect.provideContext(Layer.build(consumer), cloud.node)
  assert.equal(yield* cloud.run(Ordered.publish("a")), "ok")
  assert.sameMembers(yield* cloud.settle, ["mail a", "order a", "note a"])
})

long(test)(
  "[WF20] [WF21] the jobs of a mutation exist if it commits, and start in their order",
  function* (cloud) {
    const { offer } = Queue.make(Mails.name, Mails.schema)
    const texts = [..."abcdefghijkl"]
    const offerAll = (key?: string) => Effect.forEach(texts, (text) => offer(text, { key }))
    assert.equal(yield* cloud.run(Effect.andThen(offerAll(), new Denied())), "Denied")
    for (const key of [undefined, "key"]) {
      assert.equal(yield* cloud.run(offerAll(key)), "ok")
      assert.deepEqual(yield* cloud.settle, texts)
    }
  }
)

test("a workflow starts once for its idempotency key", function* ({ run, settle }) {
  const ids: Array<string> = []
  const order = Effect.map(ClusterDistri.start(Order, { id: "a" }), (id) => ids.push(id))
  const twice = run(Effect.andThen(order, order))
  assert.deepEqual(yield* Effect.all([twice, run(order)], { concurrency: 2 }), ["ok", "ok"])
  assert.equal(yield* run(order), "ok")
  assert.deepEqual(yield* settle, ["order a"])
  assert.deepEqual([...new Set(ids)], [yield* Order.executionId({ id: "a" })])
})

test("a job has the ids and delays of the queue's own offer", function* ({ queue, run, settle }) {
  yield* queue.offer("first", { id: "1" })
  assert.equal(yield* run(ClusterDistri.offer(Mails, "first", { id: "1" })), "ok")
  assert.equal(yield* run(ClusterDistri.offer(Mails, "other", { id: "1" })), "ServiceFailed")
  assert.equal(
    yield* run(ClusterDistri.offer(Mails, "never", { delay: Infinity })),
    "ServiceFailed"
  )
  assert.equal((yield* Effect.exit(queue.offer("never", { delay: Infinity })))._tag, "Failure")
  yield* run(ClusterDistri.offer(Mails, "later", { id: "2", delay: "5 seconds" }))
  yield* queue.offer("duplicate", { id: "2", deduplicate: "untilRemoved" })
  assert.deepEqual(yield* settle, ["first"])
  assert.deepEqual(yield* settle, ["later"])
  yield* run(ClusterDistri.offer(Mails, "again", { id: "1", deduplicate: "untilExecuted" }))
  assert.deepEqual(yield* settle, ["again"])
  const unknownOption = { at: yield* Clock.currentTimeMillis } as never
  assert.equal(yield* run(ClusterDistri.offer(Mails, "x", unknownOption)), "ServiceFailed")
  assert.equal(yield* run(ClusterDistri.send(Inbox, "ada", "Ping", undefined)), "ServiceFailed")
})

test(
  "beyond the quota, the mutation ends with a defect",
  function* ({ run, settle }) {
    assert.equal(yield* run(ClusterDistri.offer(Mails, "mail")), "ServiceFailed")
    assert.equal(yield* run(ClusterDistri.start(Order, { id: "a" })), "ServiceFailed")
    assert.deepEqual(yield* settle, [])
  },
  { bytesMax: 1 }
)

test("[FN13] a captured queue, workflow engine or entity is refused", function* (cloud) {
  const { node, queue, run, settle } = cloud
  const inbox = (yield* Effect.provideContext(Inbox.client, node))("ada")
  const ways: ReadonlyArray<Step> = [
    queue.offer("mail"),
    Effect.provideContext(Order.execute({ id: "a" }, { discard: true }), node),
    inbox.Note({ text: "note" }, { discard: true }),
    inbox.Note({ text: "note" }),
    inbox.Ping()
  ]
  const causes: Array<string> = []
  for (const way of ways)
    yield* run(
      Effect.catchCause(way, (cause) => Effect.sync(() => causes.push(Cause.pretty(cause))))
    )
  assert.deepEqual(
    causes.map((cause) => cause.includes("offer, send or start of ClusterDistri")),
    ways.map(() => true)
  )
  assert.deepEqual(yield* settle, [])
})
