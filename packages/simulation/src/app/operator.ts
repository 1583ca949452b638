/**
 * Calls the operator's services for workflows, jobs and consumers.
 *
 * **Gotchas**: their handlers are called directly, because `database: "nodes"` closes them to clients. So call them only
 * while no fault touches the node.
 */
import * as Consumers from "@distri/features/topics/ConsumerServices"
import * as Workflows from "@distri/features/admin/services/WorkflowServices"
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"

/** Longer than the default lease, after which the shards of a lost node move. */
export const patienceMs = 30_000
const retryMs = 500

const services = Workflows.WorkflowServices.merge(Consumers.ConsumerServices)
type Services = RpcGroup.Rpcs<typeof services>
export type Ask = <S extends Services>(
  service: S,
  payload: Rpc.Payload<S>
) => Effect.Effect<Rpc.Success<S>, Rpc.Error<S>>

export const operatorOf = Effect.fnUntraced(function* (database: Database["Service"]) {
  const handlers = yield* Layer.merge(Workflows.layer, Consumers.layer("check")).pipe(
    Layer.provide(Layer.succeed(Database, database)),
    Layer.fresh,
    Layer.build
  )
  const ask = (service: Services, payload: unknown) =>
    services.accessHandler(service._tag).pipe(
      Effect.flatMap((handler) => handler(payload as never, {} as never) as Effect.Effect<unknown>),
      Effect.provideContext(handlers),
      // A handler redirects by a defect while its node is not yet a runner, or has no leader.
      Effect.map(Effect.succeed),
      Effect.catch((error) => Effect.succeed(Effect.fail(error))),
      Effect.catchDefect(Effect.fail),
      Effect.retry({ schedule: Schedule.spaced(retryMs), times: patienceMs / retryMs }),
      Effect.orDie,
      Effect.flatten
    )
  return ask as unknown as Ask
})
