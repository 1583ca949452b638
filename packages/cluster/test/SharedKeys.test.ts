/** The key of a run or the id of a job comes again with another payload. */
import { Client, CloudNode, Mutation } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { ClusterDistri, Queue } from "../src/index.ts"
import { Platform } from "./cloud.ts"
import { failureOf } from "./runners.ts"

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
class Orders extends Queue.make("orders", Order) {}
class Place extends Mutation.make("Place", { payload: Order }) {}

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
      Place.toLayer(function* (order) {
        yield* ClusterDistri.start(Fulfil, order)
        yield* Orders.offer(order, { id: order.id })
      })
    ),
    Layer.provide([
      Platform,
      Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])
    ]),
    Layer.build
  )
  const warnings = () => logs.filter((line) => line.includes("all users share"))
  return { run: Effect.provideContext(node), warnings }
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

for (const [how, place] of [
  ["a mutation", (order: typeof ofA) => Client.use(({ call }) => call(Place, order))],
  [
    "other code",
    (order: typeof ofA) =>
      Effect.all([Fulfil.execute(order, { discard: true }), Orders.offer(order, { id: order.id })])
  ]
] as const)
  simulated(`[WF76] a start or an offer of ${how} that loses its payload is logged`, () =>
    Effect.gen(function* () {
      const { run, warnings } = yield* start()
      for (const order of [ofA, ofA]) yield* run(place(order) as Effect.Effect<unknown>)
      assert.isEmpty(warnings())
      for (const order of [ofB, ofB]) yield* run(place(order) as Effect.Effect<unknown>)
      assert.lengthOf(warnings(), 2)
    })
  )
