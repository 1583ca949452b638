/** Starts a new process in each run, and measures the time until it is ready, and its memory once it has been idle. */
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { makeBuiltProject, reportMemory } from "../builtProject.ts"
import * as Programs from "../programs.ts"

const files = {
  "node.mjs": `
    import { CloudNode } from "distri"
    import { DistriNode } from "distri/node"
    import { Effect } from "effect"
    import { RpcGroup } from "effect/rpc"
    const node = CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0", data: process.argv.at(-1) })
    const program = Effect.gen(function* () {
      ${reportMemory}
      yield* (yield* CloudNode).halted
    })
    program.pipe(Effect.provide(node), Effect.provide(DistriNode.layer), DistriNode.runMain)`,
  "plain.mjs": `
    import "effect"
    ${reportMemory}`
}

export const connect: Contender["connect"] = async () => {
  const main = join(makeBuiltProject(files), new URL(import.meta.url).searchParams.get("main")!)
  return async ({ durationMs }) => {
    const data = Programs.makeTempFolder("node", "disk")
    const spawnedMs = performance.now()
    const { ask, child } = await Programs.startScript("empty", [main, data])
    const startMs = performance.now() - spawnedMs
    await sleep(durationMs)
    const megabytes = Number(await ask("memory")) / 1e6
    await Programs.kill(child, "SIGTERM")
    return { operations: 1, seconds: durationMs / 1000, extraMetrics: { startMs, megabytes } }
  }
}
