/**
 * Lets an application say that every node runs all of its workers. Work that this node would not do is then a slip,
 * and not meant for another node (AP4).
 */
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { HasNoRunner, withAllWorkers } from "./jobs/runners.ts"

/** For the handlers of a node without a runner. */
export const layerNoRunner: Layer.Layer<never> = Layer.succeed(HasNoRunner, true)

/** Build it after the workers. */
export const layerAllWorkers: Layer.Layer<never, never, Sharding> = Layer.effectDiscard(
  Effect.gen(function* () {
    const sharding = yield* Sharding
    withAllWorkers.add(sharding)
    yield* Effect.addFinalizer(() => Effect.sync(() => withAllWorkers.delete(sharding)))
  })
)
