/** Starts three nodes, and puts runs to sleep on them. A run of the benchmark then only waits. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { percentOfCore } from "../idle/idle.ts"
import * as Runners from "./runners.ts"
import type { Order, Usage } from "./sleeperNode.ts"

const runs = Number(new URL(import.meta.url).searchParams.get("runs"))

export const connect: Contender["connect"] = async () => {
  const nodes = await Promise.all(
    (await Runners.plan()).map((each) => Runners.start("sleeperNode.ts", each, ["--expose-gc"]))
  )
  const askAll = <A>(orderOf: (index: number) => Order) =>
    Promise.all(nodes.map(({ ask }, index) => ask(orderOf(index)) as Promise<A>))
  const largestHeap = async () => Math.max(...(await askAll<number>(() => "heap")))

  const emptyBytes = await largestHeap()
  const firstOf = (index: number) => Math.floor((index * runs) / nodes.length)
  await askAll((index) => ({ first: firstOf(index), count: firstOf(index + 1) - firstOf(index) }))
  const fullBytes = await largestHeap()

  return async ({ durationMs }) => {
    const before = await askAll<Usage>(() => "usage")
    const startMs = performance.now()
    await sleep(durationMs)
    const after = await askAll<Usage>(() => "usage")
    const seconds = (performance.now() - startMs) / 1000
    const ofNodes = after
      .map((usage, index) => ({ ...usage, cpuUs: usage.cpuUs - before[index]!.cpuUs }))
      .toSorted((one, other) => other.cpuUs - one.cpuUs)
      .flatMap(({ cpuUs, residentBytes }, rank) => [
        [`percent${rank}`, percentOfCore(cpuUs, seconds)],
        [`resident${rank}`, residentBytes / 1e6]
      ])
    const ofHeap = { heap: fullBytes / 1e6, heapEach: (fullBytes - emptyBytes) / runs }
    const extraMetrics = { ...Object.fromEntries(ofNodes), ...ofHeap }
    return { operations: runs, seconds, extraMetrics }
  }
}
