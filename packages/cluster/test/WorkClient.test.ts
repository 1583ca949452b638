import { Client, CloudNode, Service } from "@distri/core"
import * as OwnClient from "@distri/core/OwnClient"
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { RpcGroup } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { tagged } from "../../harness/tags.ts"
import { ClusterDistri } from "../src/index.ts"
import { eventually, Platform } from "./cloud.ts"
import { inActivityOf, inJob, inWorkflow, type Place, places } from "./places.ts"

class Escalate extends Service.make("Escalate", { callers: "nodes" }) {}

const listen = "127.0.0.1:7400"

const escalate = Client.use(({ call }) => call(Escalate, undefined)).pipe(
  Effect.match({ onSuccess: () => "called", onFailure: ({ _tag }) => _tag })
)

/** Calls `Escalate` in `place`. `own` is what the program provides beside the runner. */
const callIn = Effect.fnUntraced(function* <E, R>(place: Place, own: Layer.Layer<never, E, R>) {
  const outcomes: Array<string> = []
  const options = { listen, database: "nodes" } as const
  const node = yield* place
    .layer(Effect.map(escalate, (outcome) => outcomes.push(outcome)))
    .pipe(
      Layer.provideMerge(ClusterDistri.layer({ sharding: { shardsPerGroup: 3 } })),
      Layer.provideMerge(own),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(Escalate), options as { listen: string })),
      Layer.provide(Escalate.toLayer(() => Effect.void)),
      Layer.build
    )
  yield* Effect.provideContext(place.start, node)
  yield* eventually(Effect.void, () => outcomes.length > 0)
  return { node, outcome: outcomes[0] }
})

const onPlatform = Effect.provide([Platform, Logger.layer([])])

for (const place of places.map((each) => (each === inWorkflow ? inActivityOf(each) : each)))
  tagged(place.tags ?? [], simulated)(
    `[WF35] ${place.name} calls a service for nodes with the Client`,
    () =>
      Effect.gen(function* () {
        const { node, outcome } = yield* callIn(place, Layer.empty)
        assert.equal(outcome, "called")
        // A gateway asks this, and must not get a client with the rights of the node.
        assert.isUndefined(yield* Effect.provideContext(OwnClient.provided, node))
      }).pipe(Effect.scoped, onPlatform)
  )

simulated("[WF35] a program's own client calls as the node only in background work", () =>
  Effect.gen(function* () {
    const { node, outcome } = yield* callIn(inJob, Client.layer({ seeds: [listen] }))
    assert.equal(outcome, "called")
    assert.notEqual(yield* Effect.provideContext(escalate, node), "called")
  }).pipe(Effect.scoped, onPlatform)
)
