/** Measures three nodes that receive no requests. */
import { Client } from "@distri/core/client/Client"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import * as Cloud from "../log/Cloud.ts"
import { serveIn } from "../log/distri.ts"
import { storageOf } from "../log/storage.ts"

export const serve = () => serveIn(storageOf(import.meta.url))

export const connect: Contender["connect"] = async (port) => {
  const leader = await leaderOf(port)
  return async ({ inFlight, ms }) => {
    const startMs = performance.now()
    await sleep(ms)
    const seconds = (performance.now() - startMs) / 1000
    return { operations: inFlight, seconds, p50Us: 0, p99Us: 0, leader }
  }
}

/** Disconnects right after asking, because nodes send a connected client an update every 2 seconds. */
const leaderOf = (port: number): Promise<string> => {
  const client = Client.layer({ seeds: [Cloud.addressOf(port)] })
  return Effect.flatMap(Client, (asked) => Effect.promise(() => Cloud.leaderOf(asked))).pipe(
    Effect.provide(Layer.provide(client, DistriNode.layer)),
    Effect.runPromise
  )
}
