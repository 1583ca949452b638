/** Lets a handler, which is built before its node, find the runner of that node. */
import { Database } from "@distri/database/node/Database"
import { redirect } from "@distri/rpc/request/RequestContext"
import { withoutSpan } from "@distri/rpc/wire/Tracing"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import type * as Schema from "effect/Schema"
import type { OperationsOfOffer } from "./offers.ts"
import type { HasLapsed } from "./usedIds.ts"

type Services =
  | Sharding
  | WorkflowEngine
  | MessageStorage
  | PersistedQueue.PersistedQueueFactory
  | PersistedQueue.PersistedQueueStore

/** A node's running Effect Cluster. */
export interface Runner {
  readonly services: Context.Context<Services>
  /** All that the runner was built with. */
  readonly context: Context.Context<Services | Database | SecureRandom>
  readonly operationsOfOffer: OperationsOfOffer
  readonly hasLapsed: HasLapsed
  readonly queueSchemas: Map<string, Schema.Top>
  readonly stopped: Latch.Latch
}

/** A handler finds its runner through the `Database` that its node gives it, and other code through the store of jobs. */
const runners = new WeakMap<object, Runner>()

/** The runner of the node whose services `context` has, also if it is stopping. */
export const findRunner = (context: Context.Context<never>): Runner | undefined =>
  runners.get(Context.getOrUndefined(context, PersistedQueue.PersistedQueueStore)!) ??
  runners.get(Context.getOrUndefined(context, Database)!)

/** The runners whose workers have all started, and are all that the program has. */
export const withAllWorkers = new WeakSet<Sharding["Service"]>()

export const HasNoRunner = Context.Reference("@distri/cluster/HasNoRunner", {
  defaultValue: () => false
})

/** No other node would do better, so the caller is not sent on. */
export const noWorkers = () =>
  Effect.die(
    new Error(
      "this App has no workers, so it takes no job and starts no workflow; add the queue's consume(...) or the workflow's toLayer(...) to workers"
    )
  )

export const runnerOf = Effect.fnUntraced(function* (database: Database["Service"]) {
  const runner = runners.get(database)
  if (runner === undefined && (yield* HasNoRunner)) return yield* noWorkers()
  return runner === undefined || (yield* Context.get(runner.services, Sharding).isShutdown)
    ? yield* redirect("not a runner: it is starting, stopping, or lacks ClusterDistri.layer()")
    : runner
})

/** The node gives `Database` to a mutation too, whose type must not require it. */
export const runnerOfMutation = Effect.withFiber(({ context }) =>
  runnerOf(Context.getUnsafe(context, Database))
)

export const exposeToHandlers = Effect.fnUntraced(function* (
  forOffers: Pick<Runner, "hasLapsed" | "operationsOfOffer" | "queueSchemas">
) {
  const database = yield* Database
  const context = withoutSpan(yield* Effect.context<Services | Database | SecureRandom>())
  const services = context.pipe(
    Context.pick(
      Sharding,
      WorkflowEngine,
      MessageStorage,
      PersistedQueue.PersistedQueueFactory,
      PersistedQueue.PersistedQueueStore
    )
  )
  const stopped = Latch.makeUnsafe()
  const runner = { services, context, ...forOffers, stopped }
  runners.set(database, runner)
  runners.set(Context.get(context, PersistedQueue.PersistedQueueStore), runner)
  yield* Effect.addFinalizer(() => stopped.open)
})
