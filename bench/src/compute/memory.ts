/**
 * Compares the resident memory of two idle processes: one with a single thread, and one with `inFlight` more.
 *
 * They are JavaScript and import the built package, because type stripping would load a compiler into each thread.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { makeBuiltProject, reportMemory } from "../builtProject.ts"
import * as Programs from "../programs.ts"

const files = {
  "handlers.mjs": `
    import { Service } from "distri"
    import { Threads } from "distri/node"
    import { Effect, Schema } from "effect"
    const Echo = Service.make("Echo", { payload: Schema.Number, success: Schema.Number })
    const threads = Number(process.argv.at(-1))
    export const pool = Threads.layer(import.meta.url, [Echo], Echo.toLayer(Effect.succeed), { threads, threadsMin: threads, isolation: process.argv.at(-2) })`,
  "distri.mjs": `
    import { Effect, ManagedRuntime } from "effect"
    import { pool } from "./handlers.mjs"
    await ManagedRuntime.make(pool).runPromise(Effect.void)
    ${reportMemory}`,
  "worker.mjs": `
    import "effect"
    import { parentPort } from "node:worker_threads"
    parentPort.on("message", () => {}).postMessage("ready")`,
  "plain.mjs": `
    import "effect"
    import { once } from "node:events"
    import { Worker } from "node:worker_threads"
    const start = () => once(new Worker(new URL("worker.mjs", import.meta.url)), "message")
    await Promise.all(Array.from({ length: Number(process.argv.at(-1)) }, start))
    ${reportMemory}`
}

/** Without the code of Node.js, which all processes share. */
const privateBytesOf = (pid: number) =>
  1024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1])

export const connect: Contender["connect"] = async () => {
  const main = join(makeBuiltProject(files), new URL(import.meta.url).searchParams.get("main")!)
  return async ({ durationMs, inFlight: more }) => {
    const bytesWith = async (threads: number) => {
      const { ask, child } = await Programs.startScript(`${threads} threads`, [
        main,
        new URL(import.meta.url).searchParams.get("isolation") ?? "process",
        String(threads)
      ])
      await sleep(durationMs)
      const bytes = Programs.workersOf(child.pid!).reduce(
        (sum, pid) => sum + privateBytesOf(pid),
        Number(await ask("memory"))
      )
      await Programs.kill(child, "SIGTERM")
      return bytes
    }
    const [one, many] = await Promise.all([bytesWith(1), bytesWith(1 + more)])
    const extraMetrics = { megabytes: (many - one) / more / 1e6 }
    return { operations: more, seconds: durationMs / 1000, extraMetrics }
  }
}
