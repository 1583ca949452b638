/** Background work that acts for a user, or for nobody. `distri/test/gate` has every door of a node with users. */
import { Client, CloudNode, Collection, db, Mutation, Query, Topic, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ClusterDistri, Queue, transact } from "../src/index.ts"
import { eventually, Platform } from "./cloud.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, by: Schema.String })
}) {}
class Count extends Query.make("Count", { user: Me, success: Schema.Int }) {}
class Begin extends Mutation.make("Begin") {}
class Begun extends Topic.make("Begun", Schema.Null) {}
class Jobs extends Queue.make("jobs", Schema.Null) {}
const Flow = Workflow.make("Flow", { payload: {}, idempotencyKey: () => "one" })

const own = ({ id }: { readonly id: string }) => Effect.succeed({ by: id })
const handlers = Layer.mergeAll(
  // Everybody has logged out.
  Me.toLayer(() => Effect.succeed(false)),
  Notes.rules(Me, { read: own, write: own }),
  Count.toLayer(() => db(Notes).count()),
  Begin.toLayer(function* () {
    yield* Effect.all([Begun.publish(null), Jobs.offer(null), ClusterDistri.start(Flow, {})])
  })
)

const begin = Effect.fnUntraced(function* (workers: Layer.Layer<never, never, any>) {
  const node = yield* workers.pipe(
    Layer.provideMerge(ClusterDistri.layer({ keepFinished: "1 day" })),
    Layer.provideMerge(
      CloudNode.layer(RpcGroup.make(Begin), { listen: "127.0.0.1:7400", collections: [Notes] })
    ),
    Layer.provide(handlers),
    Layer.provide([Platform, Logger.layer([])]),
    (all) => Layer.build(all as Layer.Layer<Client>)
  )
  yield* Effect.provide(
    Client.use(({ call }) => call(Begin, undefined)),
    node
  )
})

const add = (by: string) => Effect.as(Effect.orDie(db(Notes).add({ by })), 0)
type InBlock = (
  name: string,
  body: Effect.Effect<number, never, any>
) => Effect.Effect<number, never, any>
const inBlock: InBlock = (name, body) =>
  transact(name, () => body as Effect.Effect<number>, { success: Schema.Int })

long(simulated)("[AC7] work acts for a user who has logged out, and catches a refusal", () =>
  Effect.gen(function* () {
    const seen: Record<string, unknown> = {}
    const work = (id: string, commit: InBlock) =>
      Effect.gen(function* () {
        const refusal = yield* Effect.flip(Me.as({ id })(commit("refused", add("another"))))
        const count = yield* Me.as({ id })(
          commit("add", Effect.andThen(add(id), Count.run(undefined)))
        )
        seen[id] = [Object(refusal)._tag, count]
      }).pipe(Effect.orDie)
    yield* begin(
      Layer.mergeAll(
        Begun.consume("consumer", () => work("consumer", (_, body) => body) as Effect.Effect<void>),
        Jobs.consume(() => work("job", inBlock)),
        Flow.toLayer(() => work("step", inBlock))
      )
    )
    yield* eventually(Effect.void, () => Object.keys(seen).length === 3)
    const each = ["NotAuthorized", 1]
    assert.deepEqual(seen, { consumer: each, job: each, step: each })
  })
)
