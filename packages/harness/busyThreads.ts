/** A compute-only node with a pool of two threads, which run in process. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import { Client, CloudNode, type CloudNodeOptions, Service } from "../core/src/index.ts"
import * as ThreadPool from "../rpc/src/threads/ThreadPool.ts"
import { ThreadStats } from "../rpc/src/threads/ThreadStats.ts"

class Parse extends Service.make("Parse") {}

/** Starts the node "worker". Returns when both threads are busy, and three more calls are queued. */
export const startBusyWorker = Effect.fnUntraced(function* (options: Partial<CloudNodeOptions>) {
  const program = { services: [Parse], handlers: Parse.toLayer(() => Effect.never) }
  const pool = ThreadPool.layer(program, ThreadPool.spawnInProcess(program), {
    threads: 2,
    threadsMin: 2,
    idleTimeout: "1 minute"
  }) as unknown as typeof program.handlers
  const layer = CloudNode.layer(RpcGroup.make(Parse), {
    listen: "127.0.0.1:0",
    name: "worker",
    voter: false,
    leaveOnStop: false,
    drainTimeout: 0,
    limits: { eventLoopMaxMs: 60_000 },
    ...options
  })
  const { address: node } = Context.get(yield* Layer.build(Layer.provide(layer, pool)), CloudNode)
  const { call } = Context.get(yield* Layer.build(Client.layer({ seeds: [node] })), Client)
  yield* Effect.replicateEffect(Effect.forkScoped(call(Parse, undefined, { node })), 5)
  yield* Effect.repeat(call(ThreadStats, undefined, { node }), {
    until: (pools) => pools[0]?.queued === 3,
    schedule: Schedule.spaced("10 millis")
  })
  return node
})
