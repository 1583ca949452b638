/** One client writes at a fixed rate: first alone, and then while another client's batch fills all threads. */
import { Batch, Client, ThreadStats } from "@distri/core"
import { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender, Load, Run } from "../Benchmark.ts"
import { loopPromise, summarize } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { makeKeyGenerator, value } from "../log/writes.ts"
import { type Kind, Occupy } from "./native.ts"
import { stepsPerMs } from "./tasks.ts"

export const serve = async () => {
  const [first] = await Cloud.start(3, "disk", { program: Cloud.programOf(import.meta.url) })
  return Number(first!.address.split(":")[1])
}

export const connect: Contender["connect"] = async (port) => {
  const [writer, computer] = [await Cloud.connect(port), await Cloud.connect(port)]
  const entries = Cloud.entriesOf(writer)
  await Effect.runPromise(entries.create)
  const nextKey = makeKeyGenerator()
  const write = () => Effect.runPromise(entries.add({ _id: nextKey(), value }))
  // The warm-up round alone has too few writes for V8's JIT.
  await loopPromise(write)({ inFlight: 4, durationMs: 5000 })
  const firstTerm = await termOf(writer)

  return async (load) => {
    const quiet = await openLoop(write, load)
    const { busy, ...work } = await whileBusy(computer, load.task as typeof Kind.Type, () =>
      openLoop(write, load)
    )
    const extraMetrics = {
      ...work,
      elections: (await termOf(writer)) - firstTerm,
      quietP50: quiet.p50Us! / 1000,
      quietP99: quiet.p99Us! / 1000,
      busyP50: busy.p50Us! / 1000,
      busyP99: busy.p99Us! / 1000,
      slowdown: busy.p99Us! / quiet.p99Us!
    }
    return { ...busy, extraMetrics }
  }
}

/** Lets the last tasks finish. An interruption would restart their threads during the next quiet phase. */
const whileBusy = async (
  client: Client["Service"],
  kind: typeof Kind.Type,
  measure: () => Promise<Run>
) => {
  const tasks = { started: 0, isOver: false }
  const payloads = function* () {
    for (; !tasks.isOver; tasks.started++) yield { kind, steps: 100 * stepsPerMs }
  }
  const observe = async () => {
    await sleep(500)
    tasks.started = 0
    const busy = await measure()
    const taskRate = tasks.started / busy.seconds
    return { busy, taskRate, busyThreads: await Effect.runPromise(countBusy(client)) }
  }
  const [observed] = await Promise.all([
    observe().finally(() => (tasks.isOver = true)),
    Effect.runPromise(Effect.provideService(Batch.all(Occupy, payloads()), Client, client))
  ])
  return observed
}

/** Latency counts from when a write was due, so a stall shows in every write that it delays. */
const openLoop = async (write: () => Promise<unknown>, { durationMs, inFlight: rate }: Load) => {
  const startMs = performance.now()
  const writes: Array<Promise<number>> = []
  for (let dueMs = startMs; dueMs < startMs + durationMs; dueMs += 1000 / rate) {
    if (dueMs > performance.now()) await sleep(dueMs - performance.now())
    const fromMs = Math.min(dueMs, performance.now())
    const latencyMs = write().then(() => performance.now() - fromMs)
    // `Promise.all` reports the failure.
    latencyMs.catch(() => {})
    writes.push(latencyMs)
  }
  return summarize(await Promise.all(writes), writes.length, startMs)
}

/** Each election raises the term. */
const termOf = async (client: Client["Service"]) => {
  const stats = await Effect.runPromise(client.collectStats)
  return Math.max(...Array.from(stats.values(), (result) => Result.getOrThrow(result).term))
}

const countBusy = Effect.fnUntraced(function* (client: Client["Service"]) {
  let busy = 0
  for (const node of (yield* client.collectStats).keys())
    for (const pool of yield* client.call(ThreadStats, undefined, { node: Address.make(node) }))
      busy += pool.busy
  return busy
})
