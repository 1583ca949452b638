/** An Effect Cluster runner on Distri or PostgreSQL. As a program, it takes its `Settings` as JSON. */
import { ClusterDistri } from "@distri/cluster"
import { Address, CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as NodeClusterSocket from "@effect/platform-node/NodeClusterSocket"
import * as PgClient from "@effect/sql-pg/PgClient"
import { Clock, Effect, Layer, Option, References, Schema } from "effect"
import {
  ClusterSchema,
  ClusterWorkflowEngine,
  Entity,
  RunnerAddress,
  type Sharding
} from "effect/cluster"
import { Rpc, RpcGroup } from "effect/rpc"
import { Activity, DurableClock, Workflow, type WorkflowEngine } from "effect/workflow"
import { serve, type Settings } from "./runners.ts"

/** Replies with the id of its process. */
export const Probe = Entity.make("Probe", [
  Rpc.make("Ask", { payload: { text: Schema.String }, success: Schema.Number })
]).annotateRpcs(ClusterSchema.Persisted, true)

/** Sleeps, and returns by how many milliseconds its next activity started late. */
export const Nap = Workflow.make("Nap", {
  payload: { id: Schema.Number },
  success: Schema.Number,
  idempotencyKey: ({ id }) => String(id)
})

export const ThreeSteps = Workflow.make("ThreeSteps", {
  payload: { id: Schema.Number },
  idempotencyKey: ({ id }) => String(id)
})

const emptySteps = ["first", "second", "third"].map((name) =>
  Activity.make({ name, execute: Effect.void })
)

const recordTime = (name: string) =>
  Activity.make({ name, success: Schema.Number, execute: Clock.currentTimeMillis })

const Handlers = Layer.mergeAll(
  Probe.toLayer({ Ask: () => Effect.succeed(process.pid) }),
  ThreeSteps.toLayer(() => Effect.all(emptySteps, { discard: true })),
  Nap.toLayer(
    Effect.fnUntraced(function* ({ id }) {
      // Jitter, so that the deadlines do not align with the storage's polling interval.
      const duration = 200 + ((id * 37) % 100)
      const beforeMs = yield* recordTime("before")
      // With a threshold of 0, even this short sleep goes through the storage.
      yield* DurableClock.sleep({ name: "nap", duration, inMemoryThreshold: 0 })
      return (yield* recordTime("after")) - beforeMs - duration
    })
  )
)

const onDistri = ({ listen, seeds }: Settings, data: string) =>
  ClusterDistri.layer().pipe(
    Layer.provide(CloudNode.layer(RpcGroup.make(), { listen, seeds, data })),
    Layer.provide(DistriNode.layer),
    Layer.orDie
  )

const onPostgres = ({ listen }: Settings, postgresPort: number) => {
  const { host, port } = Address.parts(Address.Address.make(listen))
  const shardingConfig = {
    runnerAddress: Option.some(RunnerAddress.make(host, port)),
    // With the default, a workflow would wake up to 10 s late.
    entityMessagePollInterval: 100
  }
  const server = { host, port: postgresPort, username: "benchmark", database: "postgres" }
  return ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(NodeClusterSocket.layer({ shardingConfig })),
    Layer.provide(PgClient.layer({ ...server, maxConnections: 20 })),
    Layer.orDie
  )
}

export const layer = (settings: Settings) => {
  const { storage } = settings
  const Cluster: Layer.Layer<Sharding.Sharding | WorkflowEngine.WorkflowEngine> =
    typeof storage === "string" ? onDistri(settings, storage) : onPostgres(settings, storage)
  return Handlers.pipe(
    Layer.provideMerge(Cluster),
    Layer.provide(Layer.succeed(References.MinimumLogLevel, "Error"))
  )
}

if (import.meta.main) serve(layer)
