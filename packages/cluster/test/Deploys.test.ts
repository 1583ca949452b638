import { Client, ListJobs, SteerMessage, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Effect, Fiber, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import {
  describeRun,
  failureOf,
  Flow,
  makeCloud,
  nap,
  step,
  summary,
  untilState,
  write,
  written
} from "./runners.ts"

const untilWritten = (count: number) => eventually(written, (all) => all.length >= count)

long(simulated)(
  "[WF12] runs of a workflow that only some nodes have wait, also through a rollback",
  () =>
    Effect.gen(function* () {
      const { deploy, logs, run, runners } = yield* makeCloud({
        nodes: 3,
        options: { sharding: { shardsPerGroup: 3, entityRegistrationTimeout: 1000 } }
      })
      const next = Flow.toLayer(({ id }) => Effect.andThen(nap(1000), step("greet", id)))
      yield* deploy(Layer.empty)
      yield* runners[0]!.deploy(next)
      const ids = Array.makeBy(9, String)
      yield* Effect.timeout(
        run(Effect.forEach(ids, (id) => Flow.execute({ id }, { discard: true }))),
        2000
      )
      yield* runners[0]!.deploy(Layer.empty)
      yield* eventually(
        run(summary),
        ({ workflows: [flow] }) => flow!.runs.waiting + flow!.runs.completed === 9
      )
      yield* Effect.sleep("3 seconds")
      assert.isAbove((yield* run(summary)).workflows[0]!.runs.waiting, 2)
      assert.match(
        logs.join("\n"),
        /of Flow waits for a release that can read it: this release has no workflow Flow/
      )
      yield* deploy(next)
      assert.deepEqual(yield* run(untilWritten(9)), ids)
      yield* eventually(run(summary), ({ workflows }) => workflows[0]!.runs.completed === 9)
    })
)

const signalOf = <S extends Schema.Codec<unknown, unknown>>(success: S) =>
  DurableDeferred.make("signal", { success })
const childOf = <S extends Schema.Codec<unknown, unknown>>(success: S) =>
  Workflow.make("Child", { payload: {}, success, idempotencyKey: () => "one" })
const tillOf = <S extends Schema.Codec<unknown, unknown>>(success: S) =>
  Entity.make("Till", [
    Rpc.make("Ask", { payload: {}, success, primaryKey: () => "one" })
  ]).annotateRpcs(ClusterSchema.Persisted, true)

/** A run that stores a result of this kind, with a text in one release and a number in the other. */
const releaseOf = (kind: string, value: string | number) => {
  const success = (typeof value === "string" ? Schema.String : Schema.Int) as Schema.Codec<
    unknown,
    unknown
  >
  const execute = Effect.succeed(value)
  const [Child, Till] = [childOf(success), tillOf(success)]
  const results: Record<string, Effect.Effect<unknown, unknown, any>> = {
    activity: Activity.make({ name: "quote", success, execute }),
    deferred: Effect.andThen(
      DurableDeferred.into(execute, signalOf(success)),
      DurableDeferred.await(signalOf(success))
    ),
    child: Child.execute({}),
    message: Effect.flatMap(Till.client, (till) => till("one").Ask({}))
  }
  const body = Effect.gen(function* () {
    yield* Flow.withCompensation(step("book"), () => step("unbook"))
    yield* Effect.orDie(results[kind]!)
    yield* Flow.withCompensation(step("pay"), () => step("refund"))
    yield* nap(3000)
    yield* step("confirm")
  })
  return Layer.mergeAll(
    Flow.toLayer(() => body),
    Child.toLayer(() => execute),
    Till.toLayer({ Ask: () => execute })
  ) as Layer.Layer<never>
}

const untilUnreadable = Effect.fnUntraced(function* (kind: string) {
  const cloud = yield* makeCloud()
  yield* cloud.deploy(releaseOf(kind, "text"))
  yield* cloud.run(Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), untilWritten(2)))
  yield* cloud.deploy(releaseOf(kind, 7))
  const { cause } = yield* cloud.run(untilState("a", "waiting"))
  assert.match(cause!, /cannot read the stored result of/)
  return cloud
})

long(simulated.each(["activity", "deferred", "child", "message"]))(
  "[WF12] a run waits, and undoes nothing, while the release cannot read the result of its %s",
  Effect.fnUntraced(function* (kind) {
    const { deploy, run } = yield* untilUnreadable(kind)
    yield* Effect.sleep("5 seconds")
    assert.deepEqual(yield* run(written), ["book", "pay"])
    yield* deploy(releaseOf(kind, "text"))
    yield* run(untilState("a", "completed"))
    assert.deepEqual(yield* run(written), ["book", "confirm", "pay"])
  })
)

long(simulated)(
  "[WF12] the cancellation of a waiting run takes effect when all its steps can be undone",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* untilUnreadable("activity")
      yield* run(
        Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action: "cancel" }))
      )
      yield* Effect.sleep("5 seconds")
      yield* run(untilState("a", "waiting"))
      assert.deepEqual(yield* run(written), ["book", "pay"])
      yield* deploy(releaseOf("activity", "text"))
      yield* run(untilState("a", "cancelled"))
      assert.deepEqual(yield* run(written), ["book", "pay", "refund", "unbook"])
    })
)

const accountOf = (
  kinds: ReadonlyArray<string>,
  seen: Array<string>,
  hasClose = kinds.length > 1
) => {
  const Book = Rpc.make("Book", { payload: { kind: Schema.Literals(kinds) } })
  const Account = Entity.make(
    "Account",
    hasClose ? [Book, Rpc.make("Close")] : [Book]
  ).annotateRpcs(ClusterSchema.Persisted, true)
  const see = (text: string) => Effect.sync(() => void seen.push(text))
  return {
    Account,
    layer: Account.toLayer({ Book: ({ payload }) => see(payload.kind), Close: () => see("close") })
  }
}

long(simulated)(
  "[WF12] a message that cannot be read waits, and holds up only the later ones to its entity",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const seen: Array<string> = []
      const [old, next] = [accountOf(["cash"], seen), accountOf(["cash", "card"], seen)]
      yield* deploy(old.layer)
      const account = yield* run(next.Account.client)
      const discard = { discard: true } as const
      yield* account("a").Book({ kind: "card" }, discard)
      yield* account("a").Book({ kind: "cash" }, discard)
      yield* account("b").Close(undefined, discard)
      yield* account("c").Book({ kind: "cash" })
      const { held } = yield* eventually(run(summary), ({ heldCount }) => heldCount === 2)
      assert.deepInclude(held[0], { entityId: "a", state: "waiting", payload: '{"kind":"card"}' })
      assert.match(held[1]!.cause, /Account has no message Close/)
      assert.deepEqual(seen, ["cash"])
      yield* deploy(next.layer)
      yield* eventually(
        run(summary),
        ({ backlog, heldCount }) => heldCount + backlog.messages === 0
      )
      assert.deepEqual(
        seen.filter((each) => each !== "close"),
        ["cash", "card", "cash"]
      )
    })
)

long(simulated)(
  "[WF18] deleting a waiting message tells its caller, and lets the next one go on",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      yield* deploy(accountOf(["cash"], []).layer)
      const account = (yield* run(accountOf(["cash", "card"], []).Account.client))("a")
      const first = yield* Effect.forkChild(failureOf(account.Book({ kind: "card" })))
      const second = yield* Effect.forkChild(Effect.delay(account.Book({ kind: "cash" }), 100))
      const { held } = yield* eventually(run(summary), ({ heldCount }) => heldCount === 1)
      yield* run(
        Client.use(({ call }) => call(SteerMessage, { id: held[0]!.id, action: "delete" }))
      )
      assert.include(yield* Fiber.join(first), "was deleted while its caller waited")
      yield* Fiber.join(second)
    })
)

long(simulated)("[WF12] a node that lacks a workflow stores a signal for it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Signal = signalOf(Schema.String)
    const next = Flow.toLayer(() =>
      Effect.flatMap(DurableDeferred.await(Signal), (text) => step("heard", text))
    )
    yield* deploy(next)
    yield* run(
      Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), untilState("a", "suspended"))
    )
    yield* deploy(Layer.empty)
    const token = yield* DurableDeferred.tokenFromPayload(Signal, {
      workflow: Flow,
      payload: { id: "a" }
    })
    yield* Effect.timeout(run(DurableDeferred.succeed(Signal, { token, value: "yes" })), 1000)
    yield* run(untilState("a", "waiting"))
    yield* deploy(next)
    assert.deepEqual(yield* run(untilWritten(1)), ["yes"])
  })
)

const queueOf = (kinds: ReadonlyArray<string>) =>
  PersistedQueue.make({ name: "notices", schema: Schema.Literals(kinds), maxAttempts: 1 })

long(simulated)(
  "[WF12] a job that no worker can read waits without using attempts, until one starts that can",
  () =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud()
      const workerOf = (kinds: ReadonlyArray<string>) =>
        Layer.effectDiscard(
          Effect.forkScoped(
            Effect.forever(Effect.flatMap(queueOf(kinds), ({ take }) => take(write)))
          )
        )
      yield* deploy(workerOf(["mail"]))
      yield* run(
        Effect.flatMap(queueOf(["sms", "mail"]), ({ offer }) =>
          Effect.all([offer("sms", { id: "1" }), offer("mail")])
        )
      )
      yield* Effect.sleep("20 seconds")
      const { jobs } = yield* run(
        Client.use(({ call }) => call(ListJobs, { queue: "notices", state: "waiting" }))
      )
      assert.deepInclude(jobs[0], { id: "1", attempts: 0, payload: '"sms"' })
      assert.deepEqual([yield* run(written), logs.length], [["mail"], 1])
      yield* deploy(workerOf(["mail", "sms"]))
      assert.deepEqual(yield* Effect.timeout(run(untilWritten(2)), 1000), ["mail", "sms"])
    })
)

simulated("[WF18] a run that was cancelled while it waited takes no step", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Layer.empty)
    yield* run(Flow.execute({ id: "a" }, { discard: true }))
    yield* run(
      Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action: "cancel" }))
    )
    yield* deploy(Flow.toLayer(() => step("pay")))
    yield* Effect.sleep("1 second")
    assert.deepEqual([(yield* run(describeRun("a"))).state, yield* run(written)], ["cancelled", []])
  })
)

simulated("[FN65] each run that is older than a field of its payload gets its own default", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Flow.toLayer(() => nap(1000)))
    for (const id of ["a", "b"]) {
      yield* run(Flow.execute({ id }, { discard: true }))
      yield* run(untilState(id, "suspended"))
    }
    const json = Schema.MutableJson as Schema.Codec<Schema.MutableJson> &
      Schema.WithoutConstructorDefault
    const seen = Schema.optionalKey(json).pipe(Schema.withConstructorDefault(Effect.succeed([])))
    const Next = Workflow.make("Flow", {
      payload: { id: Schema.String, seen },
      idempotencyKey: ({ id }) => id
    })
    const next = Next.toLayer((payload) => {
      const ids = payload.seen as Array<string>
      ids.push(payload.id)
      return Effect.andThen(nap(1000), step("note", ids.join()))
    })
    yield* deploy(next)
    assert.deepEqual(yield* run(untilWritten(2)), ["a", "b"])
  })
)
