/** The paths on which a value can go. Each takes a value on one side, and returns what the other side gets. */
import { ClusterDistri } from "@distri/cluster"
import { Client, Mutation, Query, type Service, Topic, User } from "@distri/core"
import { Deferred, Effect, Exit, Layer, Option, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Persistable, PersistedQueue, Persistence } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import type { Codec } from "./draw.ts"

type Work<A = unknown> = Effect.Effect<A, any, any>

/** What the handlers and the test share, so that a value takes only the path under test. */
export class Bench {
  /** The value that handlers give. */
  value: unknown
  /** Differs for each use of a path. */
  id = ""
  /** What the mutation `Do` does. */
  step: Work = Effect.void
  #received = Deferred.makeUnsafe<unknown>()

  readonly give = Effect.sync(() => this.value)
  readonly receive = (value: unknown) => Effect.asVoid(Deferred.succeed(this.#received, value))

  /** The value that a handler receives because of `send`. */
  readonly after = (send: Work): Work =>
    Effect.suspend(() => {
      this.#received = Deferred.makeUnsafe()
      return Effect.andThen(send, Deferred.await(this.#received))
    })
}

export interface Paths {
  readonly services: ReadonlyArray<Service.Any>
  readonly handlers: Layer.Layer<never, never, any>
  /** What needs the node, such as consumers. */
  readonly workers: Layer.Layer<never, any, any>
  readonly paths: Record<string, () => Work>
}

const call = (service: Service.Any, payload?: unknown, idempotencyKey?: string): Work =>
  Client.use((client) => client.call(service, payload, idempotencyKey ? { idempotencyKey } : {}))

const live = (query: Query.Any, payload?: unknown): Work =>
  Client.use((client) =>
    Effect.map(Stream.runHead(client.live(query, payload)), (head) => Option.getOrThrow(head).value)
  )

/** The typed error of `work`, which is wrapped so that no refusal passes for it. */
const errorOf = (work: Work): Work =>
  Effect.flatMap(Effect.flip(work), (error) =>
    error._tag === "Own" ? Effect.succeed(error.value) : Effect.fail(error)
  )

const ownError = (bench: Bench, schema: Codec) => ({
  error: Schema.TaggedStruct("Own", { value: schema }),
  fail: Effect.flatMap(bench.give, (value) => Effect.fail({ _tag: "Own" as const, value }))
})

/** Calls, live queries and replays. They also lead through a gateway. */
export const ofFunctions = (bench: Bench, schema: Codec, name: string) => {
  const { error, fail } = ownError(bench, schema)
  const Give = Query.make(`Give${name}`, { success: schema })
  const Take = Query.make(`Take${name}`, { payload: schema })
  const Fail = Query.make(`Fail${name}`, { error })
  const Write = Mutation.make(`Write${name}`, { success: schema })
  const Refuse = Mutation.make(`Refuse${name}`, { error })
  const twice = (service: Service.Any) =>
    Effect.andThen(
      Effect.exit(call(service, undefined, bench.id)),
      call(service, undefined, bench.id)
    )
  return {
    Give,
    services: [Give, Take, Fail, Write, Refuse],
    handlers: Layer.mergeAll(
      Give.toLayer(() => bench.give),
      Take.toLayer(bench.receive),
      Fail.toLayer(() => fail),
      Write.toLayer(() => bench.give),
      Refuse.toLayer(() => fail)
    ),
    workers: Layer.empty,
    paths: {
      "result of a call": () => call(Give),
      "payload of a call": () => bench.after(call(Take, bench.value)),
      "live result": () => live(Give),
      "live payload": () => bench.after(live(Take, bench.value)),
      "live error": () => errorOf(live(Fail)),
      "replayed result": () => twice(Write),
      "replayed error": () => errorOf(twice(Refuse))
    }
  }
}

export const Do = Mutation.make("Do")

const inMutation = (bench: Bench, step: Work) =>
  bench.after(Effect.suspend(() => ((bench.step = step), call(Do))))

/** Users, events and caches. */
export const ofNode = (bench: Bench, schema: Codec, name: string): Paths => {
  class Me extends User.make(`Me${name}`, Schema.Struct({ id: Schema.String, value: schema })) {}
  const Who = Query.make(`Who${name}`, { user: Me })
  const Happened = Topic.make(`Happened${name}`, schema)
  class Key extends Persistable.Class()(name, { primaryKey: () => bench.id, success: schema }) {}
  const asMe = (work: Work) => bench.after(Me.as({ id: "ada", value: bench.value })(work))
  return {
    services: [Who],
    handlers: Who.toLayer(() => Me.use(({ value }) => bench.receive(value))),
    workers: Happened.consume("test", bench.receive),
    paths: {
      user: () => asMe(call(Who)),
      "user of a live query": () => asMe(live(Who)),
      event: () => inMutation(bench, Happened.publish(bench.value)),
      cache: Effect.fnUntraced(function* () {
        const store = yield* Persistence.Persistence.use(({ make }) => make({ storeId: name }))
        yield* store.set(new Key(), Exit.succeed(bench.value))
        return yield* (yield* store.get(new Key()))!
      }, Effect.scoped)
    }
  }
}

/** Jobs, and the messages of entities. */
export const ofMessages = (bench: Bench, schema: Codec, name: string): Paths => {
  const Jobs = { name, schema }
  const messages = (tag: string) => [
    Rpc.make(`Take${tag}`, { payload: schema }),
    Rpc.make(`Give${tag}`, { success: schema }),
    Rpc.make(`Stream${tag}`, { success: schema, stream: true })
  ]
  const stored = messages("Stored").map((rpc) => rpc.annotate(ClusterSchema.Persisted, true))
  const Box = Entity.make(name, [...messages("Sent"), ...stored] as Array<Rpc.Any>)
  const send = (tag: string, payload?: unknown) =>
    Effect.map(Box.client, (clientOf) => (clientOf(bench.id) as any)[tag](payload))
  const handlersOf = (tag: string) => ({
    [`Take${tag}`]: ({ payload }: { payload: unknown }) => bench.receive(payload),
    [`Give${tag}`]: () => bench.give,
    [`Stream${tag}`]: () => Stream.fromEffect(bench.give)
  })
  const pathsOf = (tag: string) => ({
    [`message (${tag})`]: () => bench.after(Effect.flatten(send(`Take${tag}`, bench.value))),
    [`reply (${tag})`]: () => Effect.flatten(send(`Give${tag}`)),
    [`item of a reply (${tag})`]: () =>
      Effect.map(Stream.runCollect(Stream.unwrap(send(`Stream${tag}`))), ([item]) => item)
  })
  const queue = PersistedQueue.make(Jobs)
  const work = Effect.flatMap(queue, ({ take }) => Effect.forever(take(bench.receive)))
  return {
    services: [],
    handlers: Layer.empty,
    workers: Layer.merge(
      Box.toLayer({ ...handlersOf("Sent"), ...handlersOf("Stored") } as never),
      Layer.effectDiscard(Effect.forkScoped(work))
    ),
    paths: {
      job: () => bench.after(Effect.flatMap(queue, ({ offer }) => offer(bench.value))),
      "job of a mutation": () => inMutation(bench, ClusterDistri.offer(Jobs, bench.value)),
      ...pathsOf("Sent"),
      ...pathsOf("Stored")
    }
  }
}

export const ofWorkflows = (bench: Bench, schema: Codec, name: string): Paths => {
  const { error, fail } = ownError(bench, schema)
  const idempotencyKey = () => bench.id
  const Take = Workflow.make(`Take${name}`, { payload: { value: schema }, idempotencyKey })
  const Give = Workflow.make(`Give${name}`, { payload: {}, success: schema, error, idempotencyKey })
  const Signal = DurableDeferred.make("signal", { success: schema })
  let body: Work = Effect.void
  const run = (work: Work) => Effect.suspend(() => ((body = work), Give.execute({})))
  /** The workflow's own result is another path. */
  const inRun = (work: Work) =>
    bench.after(run(Effect.andThen(Effect.flatMap(work, bench.receive), fail)).pipe(errorOf))
  const signal = Effect.gen(function* () {
    const token = yield* DurableDeferred.token(Signal)
    yield* DurableDeferred.succeed(Signal, { token, value: bench.value })
    return yield* DurableDeferred.await(Signal)
  })
  const poll = Effect.flatMap(Give.executionId({}), (id) => Give.poll(id))
  return {
    services: [],
    handlers: Layer.empty,
    workers: Layer.merge(
      Take.toLayer(({ value }) => bench.receive(value)),
      Give.toLayer(() => body)
    ),
    paths: {
      "payload of a workflow": () => bench.after(Take.execute({ value: bench.value })),
      "workflow of a mutation": () =>
        inMutation(bench, ClusterDistri.start(Take, { value: bench.value })),
      "result of a workflow": () => run(bench.give),
      "error of a workflow": () => errorOf(run(fail)),
      "polled result": () =>
        Effect.andThen(run(bench.give), poll).pipe(
          Effect.flatMap(
            (result) => (Option.getOrThrow(result) as Workflow.Complete<any, any>).exit
          )
        ),
      "result of a step": () =>
        inRun(Activity.make({ name: "step", success: schema, execute: bench.give })),
      "error of a step": () =>
        inRun(errorOf(Activity.make({ name: "step", error, execute: fail }))),
      deferred: () => inRun(signal)
    }
  }
}
