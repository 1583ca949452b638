import { assert, it } from "@effect/vitest"
import { ClusterDistri } from "@distri/cluster"
import { CloudNode, Database } from "@distri/core"
import { finishWorkflows } from "@distri/simulation/app/workflows"
import { World } from "@distri/simulation/program/World"
import { withSynchronousDigest } from "@distri/simulation/kernel/synchronousDigest"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"

const Order = Workflow.make("Order", {
  payload: { ends: Schema.String },
  error: Schema.String,
  idempotencyKey: ({ ends }) => ends
})

const orders = Order.toLayer(
  Effect.fnUntraced(function* ({ ends }) {
    yield* DurableClock.sleep({ name: "trial", duration: "30 days" })
    if (ends === "declined") return yield* Effect.fail(ends)
    if (ends === "badly") yield* Activity.make({ name: "bill", execute: Effect.die("no bank") })
    if (ends === "never") yield* DurableDeferred.await(DurableDeferred.make("approval"))
  })
)

const verdictOf = (ends: ReadonlyArray<string>, mayWait: ReadonlyArray<string> = []) => {
  const start = Effect.forEach(ends, (each) => Order.execute({ ends: each }, { discard: true }))
  const world = new World({
    seed: 1,
    nodes: 1,
    clients: 0,
    client: () => Effect.void,
    node: ({ address }) =>
      Layer.effectDiscard(start).pipe(
        Layer.provide(orders),
        Layer.provide(
          ClusterDistri.layer({ keepFinished: "1 day", sharding: { shardsPerGroup: 2 } })
        ),
        Layer.provideMerge(CloudNode.layer(RpcGroup.make(), { listen: address, database: "nodes" }))
      )
  })
  const node = world.nodes[0]!
  return withSynchronousDigest(() => {
    node.boot()
    world.kernel.runUntil(60_000, () => node.services !== undefined)
    const database = Context.get(node.services!, Database)
    const skipAhead = (ms: number) => node.shiftWallClock(ms)
    const fiber = node.fork(finishWorkflows({ database, skipAhead, mayWait }))!
    world.kernel.runUntil(180_000, () => fiber.pollUnsafe() !== undefined)
    return Effect.runSync(fiber.pollUnsafe()!)
  })
}

it("[SIM30] a long sleep, a declared error and a wait that may last are no problem", () => {
  assert.isUndefined(verdictOf(["well", "declined", "never"], ["Order"]))
})

it("[SIM30] a defect after a long sleep is reported with its step", () => {
  const { detail, rule } = verdictOf(["well", "badly"], ["Order"])!
  assert.equal(rule, "WorkflowDefect")
  assert.match(detail, /Order, id \w+, ended in a defect of the activity "bill": .*no bank/)
})

it("[SIM30] a run that waits for ever is reported with what it waits for", { tags: "long" }, () => {
  const { detail, rule } = verdictOf(["never"])!
  assert.equal(rule, "WorkflowStuck")
  assert.match(detail, /is stuck at the signal "approval"[^]*mayWait/)
})
