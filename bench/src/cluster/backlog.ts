/** One node with a paused queue of 1,000 groups, in which many jobs wait. A run lets 500 of them complete. */
import { ClusterDistri, Queue } from "@distri/cluster"
import { Client, CloudNode, SteerQueue } from "@distri/core"
import { freePort } from "@distri/harness/ports"
import { DistriNode } from "@distri/node"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Latch, Layer, ManagedRuntime, References, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import type { Contender } from "../Benchmark.ts"
import * as Postgres from "../postgres.ts"
import * as Programs from "../programs.ts"

const options = new URL(import.meta.url).searchParams
const waiting = Number(options.get("waiting"))
const jobsPerRun = 500

class Noops extends Queue.make("noops", Schema.Int, {
  group: (id) => `group-${id % 1000}`,
  limits: { running: 50 }
}) {}

const cpuUs = () => {
  const { system, user } = process.cpuUsage()
  return Object.values(Programs.cpuUsByProgram()).reduce((sum, us) => sum + us, system + user)
}

const storageOf = async () => {
  if (options.get("engine") !== "postgres")
    return { data: Programs.makeTempFolder("backlog", "disk") }
  const url = Postgres.urlOf(await Postgres.servePostgres("disk"))
  return { engine: PostgresEngine.layer({ url, schema: "backlog" }) }
}

export const connect: Contender["connect"] = async () => {
  let [offered, started, wanted] = [0, 0, 0]
  const isDone = Latch.makeUnsafe()
  const node = { listen: `127.0.0.1:${await freePort()}`, ...(await storageOf()) }
  const { runPromise } = Noops.consume(() =>
    Effect.sync(() => void (++started === wanted && isDone.openUnsafe()))
  ).pipe(
    Layer.provideMerge(ClusterDistri.layer({ bytesMax: 2 ** 31 })),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(), node)),
    Layer.provide([DistriNode.layer, Layer.succeed(References.MinimumLogLevel, "Error")]),
    ManagedRuntime.make
  )
  const steer = (action: "pause" | "resume") =>
    Client.use(({ call }) => call(SteerQueue, { queue: Noops.queue, action }))
  const offerNext = Effect.whileLoop({
    while: () => offered < started + waiting,
    body: () => Noops.offer(offered++),
    step: () => {}
  })
  const fill = Effect.all(Array(400).fill(offerNext), { concurrency: "unbounded", discard: true })
  // The queue is known once its first worker waits.
  await runPromise(Effect.retry(steer("pause"), Schedule.spaced(100)))
  await runPromise(fill as Effect.Effect<void>)
  return async () => {
    const [before, beganUs, beganMs] = [started, cpuUs(), performance.now()]
    wanted = started + jobsPerRun
    isDone.closeUnsafe()
    await runPromise(Effect.all([steer("resume"), isDone.await, steer("pause")]))
    const [operations, seconds] = [started - before, (performance.now() - beganMs) / 1000]
    const extraMetrics = { cpuUs: (cpuUs() - beganUs) / operations }
    await runPromise(fill as Effect.Effect<void>)
    return { operations, seconds, extraMetrics }
  }
}
