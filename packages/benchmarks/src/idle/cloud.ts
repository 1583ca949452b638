/**
 * Measures three nodes that receive no requests. A run only waits, while `harness.ts` records their CPU
 * time.
 */
import { Client } from "@distri/core/client/Client"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import * as Cloud from "../log/Cloud.ts"
import { serveWithStorage } from "../log/distri.ts"
import { storageOf } from "../log/storage.ts"

export const serve = () => serveWithStorage(storageOf(import.meta.url))

export const connect: Contender["connect"] = async (port) => {
  const leader = await fetchLeader(port)
  // The load of this benchmark is its number of nodes. There are no requests, and so no latencies.
  return async ({ inFlight: nodeCount, durationMs }) => {
    const startMs = performance.now()
    await sleep(durationMs)
    const seconds = (performance.now() - startMs) / 1000
    return { operations: nodeCount, seconds, p50Us: 0, p99Us: 0, leader }
  }
}

/** Disconnects right after asking: a connected client would make the nodes send it a report every 2 s. */
const fetchLeader = (port: number): Promise<string> => {
  const clientLayer = Client.layer({ seeds: [Cloud.addressOf(port)] })
  return Effect.flatMap(Client, (client) => Effect.promise(() => Cloud.leaderOf(client))).pipe(
    Effect.provide(Layer.provide(clientLayer, DistriNode.layer)),
    Effect.runPromise
  )
}
