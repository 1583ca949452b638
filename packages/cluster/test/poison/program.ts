/** Messages, jobs and runs that all do the same task. Until the release is mended, a poisoned task ends its process. */
import { CloudNode, type CloudNodeOptions, db, Mutation } from "@distri/core"
import { Effect, Layer, References, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc, RpcGroup } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"
import { ClusterDistri } from "../../src/index.ts"
import { Ledger, record, recordIdempotently } from "../ledger.ts"
import { ExpireLeases, expireLeases, layerMarkingClaims, lease } from "./leases.ts"

export interface Settings {
  readonly isMended: boolean
}

export const Kind = Schema.Literals(["message", "job", "run"])
export type Kind = typeof Kind.Type

const Task = Schema.Struct({
  kind: Kind,
  id: Schema.String,
  takesMs: Schema.Int,
  isPoisoned: Schema.Boolean
})
export type Task = typeof Task.Type

export class Submit extends Mutation.make("Submit", { payload: Task }) {}

const Desk = Entity.make("Desk", [Rpc.make("Do", { payload: Task })])
  .annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.WithTransaction, true)
export const Errand = Workflow.make("Errand", { payload: Task, idempotencyKey: ({ id }) => id })
export const Chores = { name: "chores", schema: Task }
const workers = 4

const throwUncaught = Effect.callback<never>(() =>
  process.nextTick(() => {
    throw new Error("a poisoned task")
  })
)

const submit = Submit.toLayer(function* (task) {
  const { id, kind } = task
  yield* db(Ledger).add({ work: id, step: "accepted" })
  if (kind === "message") yield* ClusterDistri.send(Desk, id, "Do", task)
  else if (kind === "job") yield* ClusterDistri.offer(Chores, task, { id })
  else yield* ClusterDistri.start(Errand, task)
})

export const layer = (node: CloudNodeOptions, { isMended }: Settings) => {
  const perform = Effect.fnUntraced(function* ({ id, isPoisoned, kind, takesMs }: Task) {
    yield* Effect.sleep(takesMs)
    if (isPoisoned && !isMended) yield* kind === "message" ? process.exit(1) : throwUncaught
    yield* kind === "job" ? Effect.orDie(recordIdempotently(id, "done")) : record(id, "done")
  })
  const work = Effect.gen(function* () {
    const take = Effect.ignore((yield* PersistedQueue.make(Chores)).take(perform))
    yield* Effect.replicateEffect(Effect.forkScoped(Effect.forever(take)), workers)
  })
  return Layer.mergeAll(
    Desk.toLayer({ Do: ({ payload }) => perform(payload) }),
    Errand.toLayer((task) =>
      Activity.make({ name: "do", execute: perform(task) }).annotate(
        ClusterSchema.WithTransaction,
        true
      )
    ),
    Layer.effectDiscard(work)
  ).pipe(
    Layer.provide(ClusterDistri.layer({ lease, sharding: { shardsPerGroup: 12 } })),
    Layer.provide(layerMarkingClaims),
    Layer.provideMerge(
      CloudNode.layer(RpcGroup.make(Submit, ExpireLeases), { ...node, collections: [Ledger] })
    ),
    Layer.provide([submit, expireLeases]),
    Layer.provide(Layer.succeed(References.TracerEnabled, false))
  )
}
