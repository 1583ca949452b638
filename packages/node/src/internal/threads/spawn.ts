/** Starts the worker threads of a pool, reports how they fail, and ends them. */
import type { FromThread } from "@distri/core/unstable/threads/messages"
import { namesOf, type Program } from "@distri/core/unstable/threads/runner"
import type { Spawn } from "@distri/core/unstable/threads/Thread"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as References from "effect/References"
import { realpath } from "node:fs/promises"
import { fileURLToPath, pathToFileURL } from "node:url"
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads"
import { bootstrap, post, type ThreadData, threadData } from "./inThread.ts"
import { awaitExcess, resourceLimitsFor } from "./memoryLimit.ts"

/** V8 cannot stop a thread while it is in native code. */
const terminateTimeout = "5 seconds"

export const makeSpawn = Effect.fnUntraced(function* (
  module: string | URL,
  program: Program,
  limitBytes: number
): Effect.fn.Return<Spawn> {
  const names = namesOf(program)
  const url = yield* checkedUrl(String(module), names)
  const logLevel = yield* References.MinimumLogLevel

  return Effect.fnUntraced(function* (listener) {
    const { port1: port, port2 } = new MessageChannel()
    const unread = new Int32Array(new SharedArrayBuffer(4))
    const data: ThreadData = { url, names, logLevel, port: port2, unread, offers: [] }
    const worker = yield* Effect.acquireRelease(
      Effect.sync(() => startWorker(data, limitBytes)),
      (started) => terminate(started, names)
    )
    const receive = (message: FromThread) => {
      Atomics.sub(unread, 0, 1)
      listener.onMessage(message)
    }
    const fail = (what: string, cause?: unknown) => {
      // Its last log lines may explain the failure.
      for (let next; (next = receiveMessageOnPort(port));) receive(next.message)
      listener.onFailure(what, cause)
    }
    port.on("message", receive)
    worker.on("exit", (status) => fail(`exited with status ${status}`))
    worker.on("error", (error) =>
      Object(error).code === "ERR_WORKER_OUT_OF_MEMORY"
        ? fail("ran out of memory")
        : fail("crashed with an uncaught exception or an unhandled rejection", error)
    )

    const hasWorked = Latch.makeUnsafe(true)
    const awaitWork = Effect.map(hasWorked.await, () => listener.isBusy || hasWorked.closeUnsafe())
    yield* awaitExcess(worker, limitBytes, awaitWork).pipe(
      Effect.map((what) => {
        void worker.terminate()
        listener.onFailure(what)
      }),
      Effect.forkScoped
    )
    return (message) => {
      hasWorked.openUnsafe()
      post(port, message)
    }
  })
})

const startWorker = (data: ThreadData, limitBytes: number) =>
  new Worker(new URL(`data:text/javascript,${encodeURIComponent(bootstrap)}`), {
    name: data.names,
    argv: process.argv.slice(1),
    workerData: { distriThread: data },
    transferList: [data.port],
    resourceLimits: resourceLimitsFor(limitBytes)
  })

const terminate = (worker: Worker, names: string) =>
  Effect.timeoutOrElse(Effect.interruptible(Effect.promise(async () => worker.terminate())), {
    duration: terminateTimeout,
    orElse: () =>
      Effect.logWarning(
        `a stopped thread for ${names} is still in native code, and ends when that returns`
      )
  })

/** The asynchronous read also starts libuv's threads, which must not inherit the low priority of a worker. */
const pathOf = (file: string) =>
  Effect.tryPromise(async () =>
    realpath(file.startsWith("file:") ? fileURLToPath(file) : file)
  ).pipe(Effect.orElseSucceed(() => undefined))

const checkedUrl = Effect.fnUntraced(function* (module: string, names: string) {
  const refuse = (issue: string) =>
    Effect.die(new TypeError(`Threads.layer for ${names}: ${issue}`))
  if (threadData !== undefined)
    return yield* refuse(
      `${threadData.url} starts a node when a thread imports it; move the handlers to a module that does not import the main program`
    )
  const path = yield* pathOf(module)
  if (path === undefined)
    return yield* refuse(`the module ${module} does not exist; pass import.meta.url`)
  if (path === (yield* pathOf(process.argv[1] ?? "")))
    return yield* refuse(
      `${path} is the main program, which each thread would run again. Move the handlers to their own module. In a bundle, make that module a second entry point: esbuild main.ts handlers.ts --bundle --splitting --format=esm --platform=node --outdir=dist --banner:js='globalThis.require ??= process.getBuiltinModule("module").createRequire(import.meta.url);'`
    )
  return pathToFileURL(path).href
})
