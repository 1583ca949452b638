/**
 * Runs CPU-heavy handlers on worker threads, so that the node keeps serving requests and replicating its log. By
 * default each thread has a child process of its own, so even native code cannot crash or delay the node.
 *
 * ```ts
 * // parse.ts
 * const handler = Parse.toLayer((pdf) => Effect.sync(() => extractText(pdf)))
 * export const parse = Threads.layer(import.meta.url, [Parse], handler)
 * ```
 *
 * Each thread imports that module again, and builds the handler's layer. The main thread never builds it.
 */
import * as Options from "@distri/rpc/base/Options"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { Load } from "@distri/rpc/base/Load"
import * as Service from "@distri/rpc/service/Service"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { namesOf, type Program } from "@distri/rpc/threads/runner"
import * as ThreadPool from "@distri/rpc/threads/ThreadPool"
import * as ByteSize from "effect/ByteSize"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import { coresOfProcess, memoryLimitBytes } from "./process/processLimits.ts"
import { offerToThread } from "./threads/inThread.ts"
import * as MemoryBudget from "./threads/pure/MemoryBudget.ts"
import { makeSpawn, whyNoProcesses } from "./threads/spawn.ts"

/** @category models */
export interface ThreadsOptions {
  /**
   * `"process"`, the default, runs each thread in a child process. `"thread"` runs it in the node's process, where a
   * call costs less. It suits short tasks in JavaScript or WebAssembly, and rejects addons and child processes.
   */
  readonly isolation?: "process" | "thread" | undefined
  /** The maximum number of threads. Default: one per usable core, but only as many as fit into half of the memory. */
  readonly threads?: number | undefined
  /** The threads that start with the node, and stay while idle. The others start on demand. Default 1. */
  readonly threadsMin?: number | undefined
  /** How long the other threads stay while idle. Default 1 minute. */
  readonly idleTimeout?: Duration.Input | undefined
  /**
   * The memory that one thread may hold, such as `"512 MiB"`; at least 64 MiB. In a process, native memory counts
   * too, and the default is half of the container's or machine's memory.
   */
  readonly memoryLimit?: ByteSize.Input | undefined
  /** The maximum size of an encoded result. Default: a sixteenth of the memory, but from 16 MiB to 256 MiB. */
  readonly resultLimit?: ByteSize.Input | undefined
}

/**
 * Serves `services` from one pool of threads. Use the result in place of `handlers`.
 *
 * Call it at the top level of a module, and pass that module's `import.meta.url`. `handlers` must provide its own
 * dependencies, and has no database and no `Client`. `TestCloud` and the simulator run it without threads.
 *
 * @category layers
 */
export const layer = <S extends Service.Any, E>(
  module: string | URL,
  services: ReadonlyArray<S>,
  handlers: Layer.Layer<Rpc.ToHandler<NoInfer<S>>, E>,
  options: ThreadsOptions = {}
): Layer.Layer<Rpc.ToHandler<S>> => {
  Options.throwIfIssue(argumentsIssue(module, services, handlers) ?? optionsIssue(options))
  const resultBytesMax =
    bytesOf(options.resultLimit) ?? MemoryBudget.defaultResultBytes(memoryLimitBytes())
  const program: Program = { services, handlers, resultBytesMax }
  offerToThread(program)
  return Layer.unwrap(makePool(module, program, options)) as never
}

const makePool = Effect.fnUntraced(function* (
  module: string | URL,
  program: Program,
  options: ThreadsOptions
) {
  const isTest = (yield* StandIn) !== undefined
  const load = Option.getOrUndefined(yield* Effect.serviceOption(Load))
  const threads = options.threads ?? load?.cores ?? (isTest ? 1 : coresOfProcess())
  const threadsMin = Math.min(options.threadsMin ?? 1, threads)
  if (options.threads !== undefined && (options.threadsMin ?? 0) > threads)
    yield* Effect.logWarning(
      `Threads.layer for ${namesOf(program)}: threadsMin is ${options.threadsMin}, but threads limits the pool to ${threads}; raise threads, or lower threadsMin`
    )
  const pool = { threads, threadsMin, idleTimeout: options.idleTimeout ?? "1 minute" }
  if (isTest) return ThreadPool.layer(program, ThreadPool.spawnInProcess(program), pool)

  const memoryBytes = memoryLimitBytes()
  const isolation = options.isolation ?? (whyNoProcesses() === undefined ? "process" : "thread")
  const limitBytes = bytesOf(options.memoryLimit)
  const { measureWorker, spawn } = yield* makeSpawn(
    module,
    program,
    isolation,
    limitBytes ?? MemoryBudget.defaultLimitBytes(memoryBytes, isolation, threads)
  )
  const countFitting =
    options.threads === undefined
      ? Effect.map(measureWorker, (bytes) =>
          MemoryBudget.workersFitting(memoryBytes, limitBytes ?? bytes)
        )
      : undefined
  return ThreadPool.layer(program, spawn, { ...pool, countFitting })
})

const mebibyte = 2 ** 20

const bytesOf = (size: unknown) =>
  typeof size === "string" || typeof size === "number" || typeof size === "bigint"
    ? Option.getOrUndefined(Option.map(ByteSize.fromInput(size as ByteSize.Input), Number))
    : undefined

const wholeNumberFrom =
  (min: number): Options.Rule =>
  (value) =>
    (Number.isInteger(value) && Number(value) >= min) || `a whole number from ${min}`

const optionsIssue = Options.issueFinder<ThreadsOptions>(
  "Threads.layer",
  {
    isolation: (value) => {
      const why = value === "process" && whyNoProcesses()
      return why ? `"thread" ${why}` : Options.oneOf("process", "thread")(value)
    },
    resultLimit: (value) =>
      (bytesOf(value) ?? 0) >= mebibyte || `a size of at least 1 MiB, such as "64 MiB"`,
    threads: wholeNumberFrom(1),
    threadsMin: wholeNumberFrom(0),
    idleTimeout: Options.duration,
    memoryLimit: (value) =>
      "bun" in process.versions || "deno" in process.versions
        ? "left out under Bun and Deno, which cannot enforce it"
        : (bytesOf(value) ?? 0) >= 64 * mebibyte || `a size of at least 64 MiB, such as "512 MiB"`
  },
  {
    synonyms: {
      size: "threads",
      workers: "threads",
      processes: "threads",
      runtime: "isolation",
      useWorkerThreads: "isolation",
      concurrency: "threads",
      maxThreads: "threads",
      minThreads: "threadsMin",
      memory: "memoryLimit",
      resourceLimits: "memoryLimit",
      timeout: "pass a timeout to the call or the batch"
    }
  }
)

const argumentsIssue = (module: unknown, services: unknown, handlers: unknown) => {
  const isModule = typeof module === "string" || module instanceof URL
  const areServices = Array.isArray(services) && services.length > 0 && services.every(Rpc.isRpc)
  if (!isModule || !areServices || !Layer.isLayer(handlers))
    return "Threads.layer takes its own module, a list of services, and one layer with their handlers: Threads.layer(import.meta.url, [Parse, Render], Layer.mergeAll(parse, render))"
  return (services as ReadonlyArray<Service.Any>).map(serviceIssue).find(Boolean)
}

const serviceIssue = (service: Service.Any) => {
  const { always, kind, waits } = Service.optionsOf(service)
  const start = `${service._tag} cannot run on a thread`
  if (kind !== undefined)
    return `${start}: a ${kind} needs the database. Move its computation to a Service.make, and call that from a job or another service`
  if (Parts.of(service).input !== undefined)
    return `${start}: it takes a stream or a file. Read the input in an ordinary handler, and pass its bytes to a threaded service`
  return always || waits
    ? `${start}: the options always and waits are for handlers that use little CPU`
    : undefined
}
