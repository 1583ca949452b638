/** The key of a run comes again with another payload, or the name of a definition with another handler. */
import { Client, CloudNode, Mutation } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { Entity } from "effect/cluster"
import { Rpc, RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { ClusterDistri } from "../src/index.ts"
import { Platform } from "./cloud.ts"
import { failureOf, makeCloud, workflow } from "./runners.ts"

const Order = Schema.Struct({ id: Schema.String, org: Schema.String })
const Fulfil = Workflow.make("Fulfil", {
  payload: Order.fields,
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const Parent = Workflow.make("Parent", {
  payload: Order.fields,
  success: Schema.String,
  idempotencyKey: ({ org }) => org
})
class Place extends Mutation.make("Place", { payload: Schema.Array(Order) }) {}

const [ofA, ofB] = [
  { id: "1001", org: "a" },
  { id: "1001", org: "b" }
]

const start = Effect.fnUntraced(function* () {
  const logs: Array<string> = []
  const node = yield* Layer.mergeAll(
    Fulfil.toLayer(({ org }) => Effect.succeed(`of ${org}`)),
    Parent.toLayer((order) => Fulfil.execute(order))
  ).pipe(
    Layer.provideMerge(ClusterDistri.layer({ keepFinished: "1 day" })),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Place), { listen: "127.0.0.1:7400" })),
    Layer.provide(
      Place.toLayer(function* (orders) {
        for (const order of orders) yield* ClusterDistri.start(Fulfil, order)
      })
    ),
    Layer.provide([
      Platform,
      Logger.layer([
        Logger.make(({ cause, message }) => logs.push(`${message} ${Cause.pretty(cause)}`))
      ])
    ]),
    Layer.build
  )
  return { run: Effect.provideContext(node), logs }
})

simulated("[WF76] nobody gets the result of a run with another payload", () =>
  Effect.gen(function* () {
    const { run } = yield* start()
    for (const workflow of [Fulfil, Fulfil, Parent])
      assert.equal(yield* run(workflow.execute(ofA)), "of a")
    for (const workflow of [Fulfil, Parent])
      assert.include(
        yield* failureOf(run(workflow.execute(ofB))),
        "put the tenant into its idempotencyKey"
      )
  })
)

simulated("[WF76] a start with a used key and another payload fails", () =>
  Effect.gen(function* () {
    const { logs, run } = yield* start()
    const place = (...orders: Array<typeof ofA>) =>
      run(Client.use(({ call }) => call(Place, orders)))
    assert.equal((yield* Effect.flip(place(ofA, ofB)))._tag, "ServiceFailed")
    assert.include(logs.join(), "has this key and another payload")
    yield* Effect.andThen(place(ofA, ofA), place(ofA))
    assert.equal((yield* Effect.flip(place(ofB)))._tag, "ServiceFailed")
    assert.include(yield* failureOf(run(Fulfil.execute(ofB, { discard: true }))), "another payload")
  })
)

simulated("[WF76] a mutation compares long payloads too", () =>
  Effect.gen(function* () {
    const { run } = yield* start()
    const place = (...orgs: Array<string>) =>
      run(
        Client.use(({ call }) =>
          call(
            Place,
            orgs.map((org) => ({ id: "1001", org: org.repeat(3000) }))
          )
        )
      )
    assert.equal((yield* Effect.flip(place("a", "b")))._tag, "ServiceFailed")
    yield* place("a", "a")
  })
)

const flow = () => workflow("Twin").toLayer(() => Effect.void)
const entity = () => Entity.make("Twin", [Rpc.make("Ring")]).toLayer({ Ring: () => Effect.void })

simulated("[WF121] a node with two workflows or entities of one name does not start", () =>
  Effect.gen(function* () {
    const { deploy } = yield* makeCloud()
    assert.include(yield* failureOf(deploy(Layer.merge(flow(), flow()))), "two workflows")
    assert.include(yield* failureOf(deploy(Layer.merge(entity(), entity()))), "entity Twin twice")
  })
)
