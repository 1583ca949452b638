/** Builds a runner: Effect's sharding and Distri's workflow engine, on Distri's storage and with Distri's guards. */
import { CloudNode } from "@distri/core/CloudNode"
import { Database } from "@distri/database/node/Database"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as RunnerAddress from "effect/cluster/RunnerAddress"
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import * as RunnerServer from "effect/cluster/RunnerServer"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as Sharding from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import { flow } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import * as Collections from "../storage/collections.ts"
import * as RunImport from "../runImport/start.ts"
import { withoutLostJobs } from "../jobs/consumer.ts"
import * as JobRetention from "../jobs/retention.ts"
import * as Queues from "../jobs/queueStore.ts"
import { inEngine } from "../workflows/determinism.ts"
import * as JournalEngine from "../workflows/engine.ts"
import * as JournalOperator from "../workflows/operator.ts"
import * as JournalRetention from "../workflows/retention.ts"
import * as Scheduler from "../workflows/scheduler.ts"
import * as JournalStore from "../workflows/store.ts"
import * as Clients from "../entities/clients.ts"
import * as Cron from "../entities/cron.ts"
import * as Deletion from "../entities/deletion.ts"
import * as Entities from "../entities/entities.ts"
import * as MessageReads from "../entities/messageReads.ts"
import * as Messages from "../entities/messageStorage.ts"
import * as StoredReplies from "../entities/storedReplies.ts"
import * as Transport from "../entities/transport.ts"
import * as Operator from "../operator/handlers.ts"
import { makeCheckQuota } from "../storage/quota.ts"
import * as Retention from "./retention.ts"
import * as DistriRunnerStorage from "../leases/runnerStorage.ts"
import { Blocks, type FindWork, makeBlocks } from "../transact/work.ts"
import { findJob } from "../jobs/receipts.ts"
import { findMessage } from "../entities/receipts.ts"
import { findRun } from "../workflows/receipts.ts"
import * as Trials from "../leases/trials.ts"

export interface Settings {
  readonly leaseMs: number
  readonly bytesMax: number
  readonly keepMs: number
  readonly sharding: ShardingConfig.ShardingConfig["Service"]
}

/** A job that an activity takes is work of its own. */
const findWork: FindWork = (node, context) =>
  findJob(node, context) ?? findRun(node, context) ?? findMessage(node, context)

/** Never completes, so it loses every race. */
const warnWhileWaiting = Effect.logWarning(
  "entities and workflows wait until the database accepts writes; check that a majority of the nodes runs"
).pipe(Effect.delay("10 seconds"), Effect.forever)

/** Effect warns whenever the last runner stops. A runner that loses its lease has warnings of its own. */
const withoutLastRunnerWarning = Layer.effect(
  Logger.CurrentLoggers,
  Effect.map(Logger.CurrentLoggers, (loggers) => {
    const filtered = Logger.make((options) => {
      if ((options.message as Array<unknown>)[0] === "No healthy runners available") return
      for (const logger of loggers) logger.log(options)
    })
    return new Set([filtered])
  })
)

export const makeParts = Effect.fnUntraced(function* ({
  bytesMax,
  keepMs,
  leaseMs
}: Omit<Settings, "sharding">) {
  yield* Effect.raceFirst(Collections.createAll, warnWhileWaiting)
  const { node } = yield* CloudNode
  const checkQuota = yield* makeCheckQuota(bytesMax, keepMs < Infinity)
  const { ownership, storage: runnerStorage } = yield* DistriRunnerStorage.make(leaseMs)
  const trials = yield* Trials.make(leaseMs)
  const reads = yield* MessageReads.make
  const store = yield* JournalStore.make
  // Before anything starts, signals or deletes runs, which would miss those in the old format.
  yield* RunImport.start({ address: `${node}:0`, ownership, reads, store })
  const entities = Entities.make(ownership)
  const retention = yield* JournalRetention.make(store)
  const shared = {
    checkQuota,
    ownership,
    entities,
    trials,
    reads,
    store,
    retention,
    cronFailures: new Map<string, string>(),
    queueSchemas: new Map<string, Schema.Top>(),
    deletion: yield* Deletion.make(retention),
    jobRetention: yield* JobRetention.make(retention)
  }
  const messages = yield* Messages.make(shared)
  const queues = yield* Queues.make({ ...shared, keepMs, leaseMs })
  const cron = yield* Cron.make(ownership, shared.cronFailures)
  return { ...shared, runnerStorage, messages, storage: messages.storage, queues, cron }
})

export const make = Effect.fnUntraced(function* (settings: Settings) {
  const parts = yield* makeParts(settings)
  const { cron, entities, messages, queues, runnerStorage, storage, store } = parts
  const { assignedShardGroups: shardGroups, entityTerminationTimeout: stopTimeout } =
    settings.sharding
  const scheduler = yield* Scheduler.make(store, { ...parts, ...settings, stopTimeout })
  const engine = Layer.effect(
    WorkflowEngine,
    Effect.map(JournalEngine.make({ ...parts, scheduler, shardGroups }), withoutLostJobs)
  )
  // Effect first calls `getRunners` after this runner has registered and received its machine id, which makes
  // message ids unique.
  const registered = Latch.makeUnsafe()
  // A move refuses the registration, and all messages. Effect repeats the registration until the move is cancelled.
  const run = Effect.runForkWith(yield* Effect.context<never>())
  WriteHold.onChange((yield* Database).host!, () => run(registered.open))
  const pollRunners = yield* DistriRunnerStorage.asLongPoll(runnerStorage.getRunners)
  const getRunners = Effect.tap(pollRunners, registered.open)

  const start = Effect.gen(function* () {
    const { pollStorage, registerSingleton } = yield* Sharding.Sharding
    const pollOnWork = Effect.all([messages.hasWork.await, messages.hasWork.close, pollStorage])
    yield* Effect.forkScoped(Effect.forever(pollOnWork, { disableYield: true }))
    yield* Effect.raceFirst(registered.await, warnWhileWaiting)
    const retention = yield* Retention.make({ ...parts, ...settings })
    // A group that has a runner. If nodes choose different ones, each deletes what is due, which does no harm.
    const groups = settings.sharding.assignedShardGroups
    const shardGroup = groups.includes("default") ? "default" : groups[0]
    yield* registerSingleton("distri/retention", retention, { shardGroup })
    const ofQueues = { queueNames: queues.names, controller: queues.controller }
    const forOperator = { ...parts, ...settings, ...ofQueues }
    const runs = yield* JournalOperator.make(store, parts.retention, scheduler.definitions)
    yield* Operator.start(forOperator, cron.skipCount, runs)
  })

  const offer = flow(queues.store.offer, inEngine)
  const guardSharding = (sharding: Sharding.Sharding["Service"]): typeof sharding => ({
    ...sharding,
    ...Clients.guard(sharding, parts),
    registerEntity: entities.register(sharding, cron),
    registerSingleton: (name, body, options) =>
      sharding.registerSingleton(
        name,
        Effect.andThen(body, cron.afterSingleton(name) as Effect.Effect<void>),
        options
      )
  })
  const layer = Layer.effectDiscard(start).pipe(
    Layer.provideMerge([engine, Queues.layer({ ...queues.store, offer }, parts.queueSchemas)]),
    Layer.provideMerge(Layer.succeed(Blocks, yield* makeBlocks(parts.ownership, findWork))),
    Layer.provideMerge(Layer.effect(Sharding.Sharding, Sharding.Sharding.useSync(guardSharding))),
    Layer.provide(RunnerServer.layer),
    Layer.provideMerge(Layer.provide(Sharding.layer, withoutLastRunnerWarning)),
    Layer.provideMerge(StoredReplies.layer(parts.reads, messages.awaitEnd)),
    Layer.provideMerge(Layer.succeed(MessageStorage, storage)),
    Layer.provide([
      Layer.succeed(RunnerStorage, { ...runnerStorage, getRunners }),
      // The lease is the health check: no other runner could take a shard before the lease has expired.
      RunnerHealth.layerNoop,
      Transport.layer,
      ShardingConfig.layer({
        ...settings.sharding,
        // The host of a runner's address is the node's name. The port is unused.
        runnerAddress: Option.some(RunnerAddress.make((yield* CloudNode).node, 0)),
        shardLockExpiration: settings.leaseMs
      })
    ])
  )
  const { hasLapsed, operationsOfOffer } = queues
  return { layer, hasLapsed, operationsOfOffer, queueSchemas: parts.queueSchemas }
})
