/** A service whose work outlives its call, or is native. Each worker imports this module. */
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { execFileSync, execSync, fork, spawn, spawnSync } from "node:child_process"
import { pbkdf2, scryptSync } from "node:crypto"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"
import { promisify } from "node:util"
import { getHeapStatistics } from "node:v8"
import { receiveMessageOnPort, threadId, workerData } from "node:worker_threads"
import * as Threads from "../../src/Threads.ts"

const definition = {
  payload: Schema.String,
  success: Schema.Struct({ worker: Schema.String, unfinished: Schema.Int })
}
export class InProcess extends Service.make("InProcess", definition) {}
export class OnThread extends Service.make("OnThread", definition) {}

/** The promises that have started and not ended. */
let unfinished = 0
const library = (work: (signal: AbortSignal) => Promise<unknown>) =>
  Effect.promise((signal) => {
    unfinished++
    return work(signal).finally(() => unfinished--)
  })
const started = Effect.suspend(() => Effect.log("started"))
const endless = library(() => pause(1e9))
const hash = (rounds: number) => promisify(pbkdf2)("a", "b", rounds, 64, "sha512")
/** Native work that starts with the interruption, so that it always outlives the fiber. */
const brief = library((signal) => once(signal, "abort").then(() => hash(100_000)))

const startChildren = Effect.suspend(() => {
  const children = [false, true].map((detached) =>
    spawn("sleep", ["600"], { detached, stdio: "ignore" })
  )
  for (const child of children) child.unref()
  const grandchild = Number(execFileSync("sh", ["-c", "sleep 600 >/dev/null 2>&1 & echo $!"]))
  if (process.env["PRINT"]) for (const word of ["one", "two"]) process.stdout.write(word)
  return Effect.log(`pids:${[process.pid, grandchild, ...children.map(({ pid }) => pid)]}`)
})

const actions: Record<string, Effect.Effect<unknown>> = {
  nothing: Effect.void,
  endless: Effect.andThen(started, endless),
  brief: Effect.andThen(started, brief),
  ownTimeout: Effect.timeoutOption(endless, 1),
  ownTimeoutBrief: Effect.timeoutOption(brief, 1),
  inTime: Effect.timeoutOption(
    library(async () =>
      pause(
        1,
        setInterval(() => {}, 1e9)
      )
    ),
    "1 hour"
  ),
  fillLibuv: Effect.suspend(() => {
    const hashes = Promise.all(Array.from({ length: 4 }, () => hash(2e9)))
    return Effect.andThen(
      started,
      library(() => hashes)
    )
  }),
  // OpenSSL allocates 1 GiB, of which V8 knows nothing.
  growNatively: Effect.sync(() =>
    scryptSync("a", "b", 8, { N: 2 ** 20, p: 1000, maxmem: 2 ** 31 })
  ),
  children: Effect.andThen(startChildren, Effect.never),
  childrenAndNativeLoop: Effect.map(startChildren, () => execFileSync("sleep", ["600"])),
  // It crashes only when it has replied, and the next call has arrived.
  crashLater: Effect.sync(() => {
    const { port } = workerData.distriThread
    port.postMessage = (reply: unknown) => {
      delete port.postMessage
      port.postMessage(reply)
      queueMicrotask(() => {
        while (!receiveMessageOnPort(port));
        throw new Error("nobody catches this")
      })
    }
  }),
  fork: library(async () => {
    const [status] = await once(fork("no-such-module.js", { silent: true }), "exit")
    if (status !== 1) throw new Error("the child ran another program")
  }),
  flags: Effect.suspend(() =>
    Effect.log(
      `flags:${Reflect.get(globalThis, "preloaded")},${getHeapStatistics().heap_size_limit / 2 ** 20}`
    )
  ),
  execFileSync: Effect.sync(() => execFileSync("true")),
  execSync: Effect.sync(() => execSync("true")),
  spawnSync: Effect.sync(() => spawnSync("true")),
  addon: Effect.sync(() => process.dlopen({}, "model.node"))
}

const act = (name: string) =>
  Effect.map(actions[name]!, () => ({ worker: `${process.pid}/${threadId}`, unfinished }))

export const inProcess = Threads.layer(import.meta.url, [InProcess], InProcess.toLayer(act), {
  memoryLimit: "96 MiB"
})
export const onThread = Threads.layer(import.meta.url, [OnThread], OnThread.toLayer(act), {
  isolation: "thread"
})
