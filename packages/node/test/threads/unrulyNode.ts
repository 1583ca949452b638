/** Starts a node with one pool of `unruly.ts` or `leaky.ts`. As a program, it sends its parent the ids of a stuck worker and its children. */
import { Client, CloudNode, Load, MemoryTransport } from "@distri/core"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Queue from "effect/Queue"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { SeededRandom } from "../../../harness/seededRandom.ts"
import * as Leaky from "./leaky.ts"
import * as Unruly from "./unruly.ts"

const listen = "127.0.0.1:7400"
const pools = {
  process: [Unruly.InProcess, Unruly.inProcess],
  thread: [Unruly.OnThread, Unruly.onThread],
  leaky: [Leaky.Leak, Leaky.leaky],
  leakyWithHandles: [Leaky.LeakBesideHandles, Leaky.leakyWithHandles]
} as const

export const start = Effect.fnUntraced(function* (isolation: keyof typeof pools, cores = 1) {
  const [service, pool] = pools[isolation] as unknown as typeof pools.process
  const lines = yield* Queue.unbounded<string>()
  /** While set, the 250 ms after an interruption never end, so the machine's speed cannot decide a replacement. */
  const grace = { isEndless: false }
  const live = yield* Clock.Clock
  const sleep = (duration: Duration.Duration) =>
    grace.isEndless && Duration.toMillis(duration) === 250 ? Effect.never : live.sleep(duration)
  const context = yield* Client.layer({ seeds: [listen] }).pipe(
    Layer.provide(CloudNode.layer(RpcGroup.make(service), { listen, leaveOnStop: false })),
    Layer.provide(pool),
    Layer.provide([
      MemoryTransport.layer,
      Layer.succeed(Load, { cores, sample: Effect.succeed({ eventLoopP99Ms: 0, heapRatio: 0 }) }),
      SeededRandom,
      Layer.succeed(Clock.Clock, Object.assign(Object.create(live), { sleep })),
      Logger.layer([Logger.map(Logger.formatSimple, (line) => Queue.offerUnsafe(lines, line))])
    ]),
    Layer.build
  )
  const client = Context.get(context, Client)
  const logged = (text: string) =>
    Effect.repeat(Queue.take(lines), { until: (line) => line.includes(text) })
  return {
    client,
    grace,
    logged,
    act: (name: string) => client.call(service, name, { timeout: "10 minutes" }),
    pids: Effect.map(logged("pids:"), (line) =>
      /pids:([\d,]+)/.exec(line)![1]!.split(",").map(Number)
    )
  }
})

if (import.meta.main)
  Effect.gen(function* () {
    const { act, pids } = yield* start("process")
    yield* Effect.forkChild(Effect.map(pids, (ids) => process.send!(ids)))
    yield* act("childrenAndNativeLoop")
  }).pipe(Effect.scoped, Effect.runFork)
