import { CloudNode } from "@distri/core"
import { Deployment } from "@distri/core/cloud/options/Deployment"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { Base } from "../../harness/cloud.ts"
import { simulated } from "../../harness/simulated.ts"
import * as ClusterDistri from "../src/ClusterDistri.ts"

const tryStart = (data: string | undefined) =>
  ClusterDistri.layer().pipe(
    Layer.provide(CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:7400", data })),
    Layer.build,
    Effect.as("started"),
    Effect.scoped,
    Effect.provide(Base),
    Effect.provideService(Deployment, { allowsMemory: false }),
    Effect.catchDefect((defect) => Effect.succeed(String(defect)))
  )

simulated("[DP1] a node with workers starts only if it is told where its data lives", () =>
  Effect.gen(function* () {
    assert.include(yield* tryStart(undefined), "has workers, but no place for its data")
    assert.strictEqual(yield* tryStart(":memory:"), "started")
  })
)
