/** One idle node with schedules that are not due. A run only waits. */
import { Effect, ManagedRuntime } from "effect"
import { setTimeout } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { plan } from "./runners.ts"
import { layer, scheduleAll } from "./schedulesRunner.ts"

const count = Number(new URL(import.meta.url).searchParams.get("count"))
const dayMs = 86_400_000

export const connect: Contender["connect"] = async () => {
  const [settings] = await plan()
  const { runPromise } = ManagedRuntime.make(layer({ ...settings!, seeds: [settings!.listen] }))
  await runPromise(Effect.orDie(scheduleAll(count, Date.now() + 100 * dayMs)))
  return async ({ durationMs }) => {
    const before = process.cpuUsage()
    await setTimeout(durationMs)
    const { system, user } = process.cpuUsage(before)
    return {
      operations: 1,
      seconds: durationMs / 1000,
      extraMetrics: { percent: (system + user) / (10 * durationMs) }
    }
  }
}
