/** Starts the workers of a pool, as processes or as threads, and watches their memory. */
import type { ToThread } from "@distri/rpc/threads/messages"
import { namesOf, type Program } from "@distri/rpc/threads/runner"
import type { Listener, Spawn } from "@distri/rpc/threads/Thread"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as References from "effect/References"
import { realpath } from "node:fs/promises"
import { fileURLToPath, pathToFileURL } from "node:url"
import { getEnvironmentData } from "node:worker_threads"
import { bootstrap, threadData, type ThreadSettings } from "./inThread.ts"
import { awaitExcess, canCollectGarbage, resourceLimitsFor } from "./memoryLimit.ts"
import { inheritedFlags } from "./pure/Flags.ts"
import type { Isolation } from "./pure/MemoryBudget.ts"
import type { ThreadPlan } from "./startThread.ts"
import { startProcess } from "./workerProcess.ts"
import { startInNode } from "./workerThread.ts"

/** Completes "processes are not available", if they are not. */
export const whyNoProcesses = (): string | undefined => {
  if (["bun", "deno", "electron"].some((name) => name in process.versions))
    return "under Bun, Deno and Electron"
  if (process.permission?.has("child") === false) return "without --allow-child-process"
  return process.getBuiltinModule("node:sea").isSea() ? "in a single executable" : undefined
}

/** An idle worker can still grow, through the timers of its layer. */
const idleCheckInterval = "1 second"

/** `measureWorker` returns the memory of the first worker. */
export const makeSpawn = Effect.fnUntraced(function* (
  module: string | URL,
  program: Program,
  isolation: Isolation,
  limitBytes: number
) {
  const names = namesOf(program)
  const flags = inheritedFlags(process.execArgv, process.env["NODE_OPTIONS"])
  const plan: ThreadPlan = {
    bootstrap,
    argv: process.argv.slice(1),
    resourceLimits: resourceLimitsFor(limitBytes),
    settings: {
      url: yield* checkedUrl(String(module), names),
      names,
      logLevel: yield* References.MinimumLogLevel,
      isolation,
      isJavaScriptOnly: isolation === "thread" && whyNoProcesses() === undefined,
      sources: getEnvironmentData("@distri/cli/dev/threadSources") as ThreadSettings["sources"],
      launcher: getEnvironmentData("@distri/cli/build/launcher") as ThreadSettings["launcher"],
      inherited: isolation === "process" ? flags : undefined
    }
  }
  if (process.permission !== undefined && !canCollectGarbage())
    yield* Effect.logWarning(
      `a thread for ${names} is stopped only far above its memoryLimit, because --permission prevents collecting its garbage; add --allow-inspector`
    )
  const start = isolation === "process" ? startProcess : startInNode
  let measureFirst: Effect.Effect<number> | undefined
  let running: ReadonlyArray<Listener> = []

  const spawn: Spawn = Effect.fnUntraced(function* (listener) {
    running = [...running.filter(({ hasEnded }) => !hasEnded), listener]
    const { gauge, kill, post } = yield* start(plan, listener, { isAlone: running.length === 1 })
    measureFirst ??= gauge.measure
    const usage = { isolation, limitBytes, bytes: 0, isBusy: true }
    const hasWorked = Latch.makeUnsafe(true)
    const pauseWhileIdle = Effect.map(
      Effect.timeoutOption(hasWorked.await, idleCheckInterval),
      () => {
        usage.isBusy = listener.isBusy
        if (!listener.isBusy) hasWorked.closeUnsafe()
      }
    )
    yield* awaitExcess(gauge, usage, pauseWhileIdle).pipe(
      Effect.map((reason) => {
        kill()
        listener.onFailure(`ran out of memory: ${reason}`)
      }),
      Effect.forkScoped
    )
    return (message: ToThread) => {
      hasWorked.openUnsafe()
      post(message)
    }
  })
  return { spawn, measureWorker: Effect.suspend(() => measureFirst!) }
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
      `${threadData.settings.url} starts a node when a thread imports it; move the handlers to a module that does not import the main program`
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
