/** Nodes whose threads run in process, and whose tasks take simulated time. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { address, Base, NodeServices, startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { Batch, Client, type CloudNodeOptions, CurrentRequest, Service } from "../../src/index.ts"
import * as ThreadPool from "@distri/rpc/threads/ThreadPool"
import { MemoryNetwork } from "@distri/rpc/transport/MemoryTransport"

export class Negative extends Schema.TaggedError<Negative>()("Negative", {}) {}

/** A task takes as many milliseconds as its payload says, and returns them. */
const task = { payload: Schema.Number, success: Schema.Number, error: Negative }
export class Work extends Service.make("Work", { ...task, repeat: "pure" }) {}
export class WorkOnce extends Service.make("WorkOnce", task) {}
export class WorkKeyed extends Service.make("WorkKeyed", { ...task, repeat: "keyed" }) {}
const services = [Work, WorkOnce, WorkKeyed]

/** Ordinary handlers, which hand tasks on: as single calls, and as a batch. */
export class CallEach extends Service.make("CallEach", { payload: Schema.Array(Schema.Number) }) {}
export class RunBatch extends Service.make("RunBatch", {
  payload: Schema.Array(Schema.Number),
  repeat: "keyed"
}) {}
const callers = Layer.merge(
  CallEach.toLayer((tasks) =>
    Client.use(({ call }) =>
      Effect.orDie(
        Effect.forEach(tasks, (ms) => call(Work, ms), { concurrency: "unbounded", discard: true })
      )
    )
  ),
  RunBatch.toLayer((tasks) => Effect.asVoid(Effect.orDie(Batch.all(WorkKeyed, tasks))))
)

/** A task with one of these lengths has a defect, or cuts off the node that runs it. */
export const [defect, poison] = [13, 666]

const makeCloud = Effect.gen(function* () {
  const [network, memory] = [yield* makeNetwork, yield* MemoryNetwork]
  const runs: Array<{ port: number; ms: number; key: string | undefined; isRunning: boolean }> = []
  const cut = (port: number) => memory.cut(address(port))
  const handlerAt = (port: number) =>
    Effect.fnUntraced(function* (ms: number) {
      if (ms === 0) return ms
      if (ms < 0) return yield* new Negative()
      const run = { port, ms, key: (yield* CurrentRequest).idempotencyKey, isRunning: true }
      runs.push(run)
      if (ms === defect) throw new Error("a defect")
      if (ms === poison) yield* cut(port)
      yield* Effect.ensuring(
        Effect.sleep(ms),
        Effect.sync(() => (run.isRunning = false))
      )
      return ms
    })

  /** The node at port 1 is the only voter. A node with 0 threads has only the ordinary handlers. */
  const start = Effect.fnUntraced(function* (
    port: number,
    threads: number,
    options?: Partial<CloudNodeOptions>
  ) {
    const handler = handlerAt(port)
    const handlers = RpcGroup.make(...services).toLayer({
      Work: handler,
      WorkOnce: handler,
      WorkKeyed: handler
    })
    const program = { services, handlers }
    const pool = ThreadPool.layer(program, ThreadPool.spawnInProcess(program), {
      threads,
      threadsMin: 1,
      idleTimeout: "1 minute"
    })
    const built = yield* Layer.build(Layer.merge(callers, threads > 0 ? pool : Layer.empty))
    const group = RpcGroup.make(CallEach, RunBatch, ...(threads > 0 ? services : []))
    return yield* network
      .start(port, port === 1 ? [] : [1], {
        voter: port === 1,
        leaveOnStop: false,
        log: { tick: 100 },
        ...options
      })
      .pipe(Effect.provideService(NodeServices, group as never), Effect.provide(built))
  })
  return {
    start,
    cut,
    runs,
    runsAt: (port: number) => runs.filter((run) => run.port === port).length
  }
})

/** Runs a test with a client, and with one node for each number of `threads`. */
export const inCloud =
  (
    threads: ReadonlyArray<number>,
    test: (cloud: Effect.Success<typeof makeCloud>) => Effect.fn.Return<void, unknown, any>,
    options?: Partial<CloudNodeOptions>
  ) =>
  () =>
    Effect.gen(function* () {
      const cloud = yield* makeCloud
      for (const [index, count] of threads.entries()) yield* cloud.start(index + 1, count, options)
      yield* Effect.provideService(
        Effect.gen(() => test(cloud)),
        Client,
        yield* startClient([1])
      )
    }).pipe(Effect.scoped, Effect.provide(Base)) as Effect.Effect<void, unknown>
