import { ClusterDistri } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions, Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"

class Place extends Mutation.make("Place") {}
const Order = Workflow.make("Order", { payload: {}, idempotencyKey: () => "one" })

const charge = (execute: Effect.Effect<void>) => Activity.make({ name: "charge", execute })
const limited = <R>(effect: Effect.Effect<void, never, R>) =>
  Effect.ignore(Effect.timeout(effect, "1 minute"))

it.effect.each([
  [
    "reports a timeout around",
    limited(charge(Effect.void)),
    /^WorkflowRace: .*Order.*"charge".*raceAll/s
  ],
  ["passes a timeout inside", charge(limited(Effect.sleep(1))), /^passed$/]
] as const)("[WF105] a check %s an activity", ([, body, wanted]) => {
  const app = (options: CloudNodeOptions) =>
    Order.toLayer(() => body).pipe(
      Layer.provide(ClusterDistri.layer()),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(Place), options)),
      Layer.provide(Place.toLayer(() => Effect.asVoid(ClusterDistri.start(Order, {}))))
    )
  return Sim.check(app, { replay: { seed: 1, nodes: 1, steps: [{ call: "Place" }] } }).pipe(
    Effect.match({ onSuccess: () => "passed", onFailure: ({ message }) => message }),
    Effect.map((text) => assert.match(text, wanted))
  )
})
