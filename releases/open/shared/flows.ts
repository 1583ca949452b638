/**
 * The application whose runs, jobs and messages the workflow engine of 0.1.0 has left unfinished. Each step records
 * a value. The first value of a run is random, so only its stored result can give it again.
 */
import { CloudNode, Collection, Database, Mutation } from "distri"
import { ClusterDistri } from "distri/cluster"
import { Cron, DateTime, Effect, Layer, Schema } from "effect"
import { ClusterCron, ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc, RpcGroup } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import type { Place } from "./cloud.ts"
import { storedIn } from "./documents.ts"

const centuries = "50000 weeks"
export const far = new Date("2100-01-01T00:00:00.000Z")

/** Each entry gets a new id, so a step that runs twice shows twice. */
class Steps extends Collection.make("steps", {
  document: Schema.Struct({ _id: Schema.String, step: Schema.String, value: Schema.String })
}) {}

/** All steps, as sorted lines of the form "step: value". */
export const recorded = Effect.map(storedIn("steps"), (all) =>
  all.map(({ step, value }) => `${step}: ${value}`).toSorted()
)

export const valueOf = (lines: ReadonlyArray<string>, step: string) =>
  lines.find((line) => line.startsWith(`${step}: `))!.slice(step.length + 2)

const record = Effect.fnUntraced(function* (step: string, value: string = randomUUID()) {
  const { operations } = Collection.over((yield* Database).documents, Steps)
  yield* Effect.orDie(ClusterDistri.write(operations.add({ step, value })))
  return value
})

const once = (step: string, value?: string) =>
  Activity.make({ name: step, success: Schema.String, execute: record(step, value) }).annotate(
    ClusterSchema.WithTransaction,
    true
  )

/** Every stored nap has ended. */
const nap = DurableClock.sleep({ name: "half-way", duration: "30 seconds", inMemoryThreshold: 0 })

export const Approval = DurableDeferred.make("approval", { success: Schema.String })

const Labels = DurableQueue.make({
  name: "labels",
  payload: { text: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ text }) => text
})

export const kinds = [
  "finished",
  "failed",
  "cancelled",
  "busy",
  "asleep",
  "undone",
  "waiting",
  "signalled",
  "queued",
  "parent",
  "retried",
  "started",
  "dormant"
] as const

export type Kind = (typeof kinds)[number]

export const Flow = Workflow.make("Flow", {
  payload: { kind: Schema.Literals(kinds) },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ kind }) => kind
})

const Child = Workflow.make("Child", {
  payload: { value: Schema.String },
  success: Schema.String,
  idempotencyKey: () => "child"
})

/** The recorded node had no handler for it, so none of its steps has run. */
const Later = Workflow.make("Later", {
  payload: { at: Schema.Date },
  success: Schema.String,
  idempotencyKey: () => "later"
})

/** Its first attempt fails, and its second succeeds. */
const flaky = Activity.make({
  name: "flaky",
  success: Schema.String,
  error: Schema.String,
  execute: Effect.gen(function* () {
    const attempt = yield* Activity.CurrentAttempt
    const value = yield* record(`retried attempt ${attempt}`)
    return attempt === 1 ? yield* Effect.fail(value) : value
  })
}).annotate(ClusterSchema.WithTransaction, true)

const flow = Flow.toLayer(
  Effect.fnUntraced(function* ({ kind }) {
    const value = yield* Flow.withCompensation(once(`${kind} began`), (value) =>
      Effect.asVoid(once(`${kind} compensated`, value))
    )
    if (kind === "busy") yield* once("busy worked", value)
    if (kind === "retried") {
      const second = yield* Activity.retry(flaky, { times: 1 })
      yield* nap
      yield* once("retried got", second)
    }
    if (["asleep", "undone", "signalled", "started"].includes(kind)) yield* nap
    if (kind === "dormant" || kind === "cancelled")
      yield* DurableClock.sleep({ name: "for good", duration: centuries })
    if (kind === "waiting" || kind === "signalled")
      yield* once(`${kind} heard`, yield* DurableDeferred.await(Approval))
    if (kind === "queued")
      yield* once("queued got", yield* DurableQueue.process(Labels, { text: value }))
    if (kind === "parent") yield* once("parent got", yield* Child.execute({ value }))
    if (kind === "undone" || kind === "failed") return yield* Effect.fail(value)
    return yield* once(`${kind} ended`, value)
  })
)

const child = Child.toLayer(
  Effect.fnUntraced(function* ({ value }) {
    const own = yield* once("child began")
    yield* nap
    yield* once("child ended", value)
    return own
  })
)

export const Box = Entity.make("Box", [
  Rpc.make("Put", {
    payload: { message: Schema.String },
    primaryKey: ({ message }) => message,
    success: Schema.String
  })
])
  .annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.WithTransaction, true)

const box = Box.toLayer({
  Put: ({ payload: { message } }) => record(`message ${message}`, "handled")
})

const mails = PersistedQueue.make({
  name: "mails",
  schema: Schema.Struct({ text: Schema.String, at: Schema.Date })
})

export const offerMail = (id: string) =>
  Effect.flatMap(mails, ({ offer }) => offer({ text: `Grüße ${id}`, at: far }, { id }))

export const mailStep = (id: string) => `mail ${id}: Grüße ${id} ${far.toISOString()}`

const takeMails = Effect.flatMap(mails, ({ take }) =>
  take(({ at, text }, { id }) => record(`mail ${id}`, `${text} ${at.toISOString()}`))
).pipe(Effect.forever, Effect.forkScoped, Layer.effectDiscard)

/** It has started two workflows, offered three jobs and sent a message. Only its stored outcome is asked for. */
export class Begin extends Mutation.make("Begin", { success: Schema.Array(Schema.String) }) {}

const tick = ClusterCron.make({
  name: "Tick",
  cron: Cron.parseUnsafe("*/5 * * * * *", "UTC"),
  skipIfOlderThan: centuries,
  execute: Effect.flatMap(ClusterCron.CurrentScheduledTime, (time) =>
    Effect.asVoid(record("tick", DateTime.formatIso(time)))
  )
})

const cluster = "fixture"

export const runner = (key: string | undefined, { hasCronJob = true } = {}) => ({
  cluster,
  key,
  node: (place: Place) =>
    Layer.mergeAll(
      flow,
      child,
      box,
      takeMails,
      hasCronJob ? tick : Layer.empty,
      DurableQueue.worker(Labels, ({ text }) => record("queued label", `label ${text}`)),
      Later.toLayer(({ at }) => once("later ran", at.toISOString()))
    ).pipe(
      Layer.provideMerge(ClusterDistri.layer()),
      Layer.provideMerge(
        CloudNode.layer(RpcGroup.make(Begin), { cluster, ...place, collections: [Steps] })
      ),
      Layer.provide(Begin.toLayer(() => Effect.die("the mutation has run again")))
    )
})
