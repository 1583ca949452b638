/**
 * Runs CPU-heavy handlers on worker threads, so that the node keeps serving requests and replicating its log.
 *
 * ```ts
 * // parse.ts
 * const handler = Parse.toLayer((pdf) => Effect.sync(() => extractText(pdf)))
 * export const parse = Threads.layer(import.meta.url, [Parse], handler)
 * ```
 *
 * Each thread imports that module again, and builds the handler's layer. The main thread never builds it.
 */
import * as Options from "@distri/core/Options"
import * as Parts from "@distri/core/rpc/codec/Parts"
import { Load } from "@distri/core/rpc/Load"
import * as Service from "@distri/core/rpc/Service"
import { StandIn } from "@distri/core/storage/Storage"
import type { Program } from "@distri/core/unstable/threads/runner"
import * as ThreadPool from "@distri/core/unstable/threads/ThreadPool"
import * as ByteSize from "effect/ByteSize"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import { coresOfProcess, memoryLimitBytes } from "./internal/processLimits.ts"
import { offerToThread } from "./internal/threads/inThread.ts"
import { makeSpawn } from "./internal/threads/spawn.ts"

/** @category models */
export interface ThreadsOptions {
  /** The maximum number of threads. Default: the cores that the process may use, within its container's CPU limit. */
  readonly threads?: number | undefined
  /** The threads that start with the node, and stay while idle. The others start on demand. Default 1. */
  readonly threadsMin?: number | undefined
  /** How long the other threads stay while idle. Default 1 minute. */
  readonly idleTimeout?: Duration.Input | undefined
  /**
   * The heap and buffers that one thread may hold, such as `"512 MiB"`; at least 64 MiB. Default: half of the
   * container's or machine's memory, divided by `threads`, but from 256 MiB to 2 GiB.
   */
  readonly memoryLimit?: ByteSize.Input | undefined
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
  const program: Program = { services, handlers }
  offerToThread(program)
  return Effect.gen(function* () {
    const isTest = (yield* StandIn) !== undefined
    const load = Option.getOrUndefined(yield* Effect.serviceOption(Load))
    const threads = options.threads ?? load?.cores ?? (isTest ? 1 : coresOfProcess())
    const spawn = isTest
      ? ThreadPool.spawnInProcess(program)
      : yield* makeSpawn(
          module,
          program,
          bytesOf(options.memoryLimit) ?? defaultLimitBytes(threads)
        )
    return ThreadPool.layer(program, spawn, {
      threads,
      threadsMin: Math.min(options.threadsMin ?? 1, threads),
      idleTimeout: options.idleTimeout ?? "1 minute"
    })
  }).pipe(Layer.unwrap) as never
}

const mebibyte = 2 ** 20

const defaultLimitBytes = (threads: number) =>
  Math.min(Math.max(memoryLimitBytes() / 2 / threads, 256 * mebibyte), 2048 * mebibyte)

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
