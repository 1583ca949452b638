import { Queue } from "../../../cluster/src/index.ts"
import { Service, Topic } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { releaseOf } from "../../src/compat/release.ts"
import { compareWork } from "../../src/compat/work.ts"

interface Schemas {
  readonly payload?: Schema.Struct.Fields
  readonly success?: Schema.Top
  readonly error?: Schema.Top
}

const idempotencyKey = () => "key"
const workflow = (schemas: Schemas = {}) =>
  Workflow.make("A", { payload: {}, idempotencyKey, ...schemas })
const activity = (schemas: Schemas = {}) =>
  Activity.make({ name: "A", execute: Effect.never, ...schemas })
const deferred = (schemas: Schemas = {}) => DurableDeferred.make("A", schemas)
const durableQueue = (schemas: Schemas = {}) =>
  DurableQueue.make({ name: "A", payload: {}, idempotencyKey, ...schemas })
const persistedQueue = ({ payload = {} }: Schemas = {}) => ({
  name: "A",
  schema: Schema.Struct(payload)
})
const queue = ({ payload = {} }: Schemas = {}) =>
  class extends Queue.make("A", Schema.Struct(payload) as never) {}
const topic = ({ payload = {} }: Schemas = {}) =>
  class extends Topic.make("A", Schema.Struct(payload) as never) {}
const call = (schemas: Schemas & { stream?: true } = {}) =>
  Entity.make("E", [Rpc.make("A", schemas)])
const message = (schemas?: Schemas & { stream?: true }) =>
  call(schemas).annotateRpcs(ClusterSchema.Persisted, true)

/** The differences in short, those of old work first, and whether the command would succeed. */
const verdictOf = (old: object, next: object) => {
  const { newWork, oldWork } = compareWork(releaseOf({ old }).work, releaseOf({ old: next }).work)
  const lines = Object.entries({ old: oldWork, new: newWork }).flatMap(([side, { differences }]) =>
    differences.map(({ outcome, path }) => `${side} ${outcome} ${path}`.trim())
  )
  return [oldWork.compatible, ...lines]
}

const [narrow, wide] = [Schema.Literal("a"), Schema.Literals(["a", "b"])]

it.each(Object.entries({ workflow, durableQueue, persistedQueue, queue, message, topic }))(
  "[CM15] a %s must read its stored payloads, and may not be removed",
  (_, make) => {
    const [old, next] = [make({ payload: { a: narrow } }), make({ payload: { a: wide } })]
    assert.deepEqual(verdictOf(old, make({ payload: { a: narrow } })), [true])
    assert.deepEqual(verdictOf(old, next), [true, "new waits payload.a"])
    assert.deepEqual(verdictOf(next, old), [false, "old waits payload.a"])
    assert.deepEqual(verdictOf(old, {}), [false, "old waits"])
    assert.deepEqual(verdictOf({}, next), [true, "new waits"])
  }
)

it.each(Object.entries({ workflow, activity, deferred, durableQueue, message }))(
  "[CM15] a %s must read its stored results and errors",
  (_, make) => {
    const old = make({ success: narrow, error: narrow })
    const next = make({ success: wide, error: wide })
    assert.deepEqual(verdictOf(old, next), [true, "new waits result", "new waits error"])
    assert.deepEqual(verdictOf(next, old), [false, "old waits result", "old waits error"])
  }
)

it("[CM15] a message that is not persisted fails, and its result travels the other way", () => {
  const old = call({ payload: { a: narrow }, success: narrow })
  const next = call({ payload: { a: wide }, success: wide })
  assert.deepEqual(verdictOf(old, next), [false, "old fails result", "new fails payload.a"])
  assert.deepEqual(verdictOf(next, old), [false, "old fails payload.a", "new fails result"])
  assert.deepEqual(verdictOf(old, {}), [false, "old fails"])
  assert.deepEqual(verdictOf({}, next), [true, "new fails"])
})

it("[CM15] a Queue may take the place of a PersistedQueue", () => {
  assert.deepEqual(verdictOf(persistedQueue(), queue()), [true])
})

const withField = (key: string) => ({ id: narrow, [key]: Schema.optional(wide) })

it.each(Object.entries({ workflow, durableQueue, queue, message, topic }))(
  "[WF135] a %s waits for a release that declares all fields of its payload",
  (_, make) => {
    const [old, next] = ["a", "b"].map((key) => make({ payload: withField(key) }))
    assert.deepEqual(verdictOf(old!, next!), [false, "old waits payload.a", "new waits payload.b"])
  }
)

it.each(Object.entries({ workflow, message, activity, deferred, durableQueue }))(
  "[WF135] only a caller drops an unknown field of a result: %s",
  (kind, make) => {
    const [old, next] = ["a", "b"].map((key) => make({ success: Schema.Struct(withField(key)) }))
    assert.deepEqual(
      verdictOf(old!, next!),
      kind === "workflow" || kind === "message"
        ? [true, "old dropped result.a", "new dropped result.b"]
        : [false, "old waits result.a", "new waits result.b"]
    )
  }
)

it("notes a step that comes or goes", () => {
  assert.deepEqual(verdictOf(activity(), deferred()), [true, "old check", "new check"])
})

it("[CM15] a message may not stop being persisted, or become a stream", () => {
  assert.deepEqual(verdictOf(message(), call()), [false, "old unsafe"])
  assert.deepEqual(verdictOf(call(), message()), [true, "old check"])
  assert.deepEqual(verdictOf(message(), message({ stream: true })), [false, "old unsafe result"])
})

it("[CM15] a workflow or an entity may not move to another shard group", () => {
  for (const old of [workflow(), message()] as Array<Workflow.Workflow<"A", any, any, any>>) {
    const inGroup = (group: (id: string) => string) =>
      verdictOf(old, old.annotate(ClusterSchema.ShardGroup, group))
    assert.deepEqual(
      inGroup(() => "eu"),
      [false, "old unsafe shard group"]
    )
    assert.deepEqual(
      inGroup((id) => id.split("/")[1]!.trim()),
      [false, "old unsafe shard group"]
    )
    assert.deepEqual(
      inGroup((id) => (id === "x" ? "eu" : "default")),
      [true, "old check shard group"]
    )
  }
})

it("notes another idempotency key", () => {
  const next = Workflow.make("A", { payload: {}, idempotencyKey: () => "other" })
  assert.deepEqual(verdictOf(workflow(), next), [true, "old check idempotencyKey"])
})

it("tells activities of one name apart by where they are exported", () => {
  const [one, other] = [activity({ success: narrow }), activity({ success: wide })]
  assert.deepEqual(verdictOf({ one, other }, { other, one }), [true])
  assert.deepEqual(verdictOf({ one, other }, { one: other, other: one }), [
    false,
    "old waits result",
    "new waits result"
  ])
  assert.deepEqual(verdictOf({ other }, { moved: one }), [false, "old waits result"])
})

it("takes the exported message of an entity for no service", () => {
  const [Reserve, Both] = [Rpc.make("Reserve"), Service.make("Both")]
  const entity = Entity.make("E", [Reserve, Both]).annotateRpcs(ClusterSchema.Persisted, true)
  const { services } = releaseOf({ Reserve, Both, Plain: Rpc.make("Plain"), entity })
  assert.deepEqual([...services.keys()], ["Both", "Plain"])
})
