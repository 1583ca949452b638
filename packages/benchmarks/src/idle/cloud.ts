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
  const leader = await leaderOf(port)
  return async ({ inFlight, durationMs }) => {
    const startMs = performance.now()
    await sleep(durationMs)
    const seconds = (performance.now() - startMs) / 1000
    // `inFlight` is the number of nodes here. There are no requests, and so no latencies.
    return { operations: inFlight, seconds, p50Us: 0, p99Us: 0, leader }
  }
}

/** Disconnects right after asking: a connected client would make the nodes send an update every 2 s. */
const leaderOf = (port: number): Promise<string> => {
  const client = Client.layer({ seeds: [Cloud.addressOf(port)] })
  return Effect.flatMap(Client, (connectedClient) =>
    Effect.promise(() => Cloud.leaderOf(connectedClient))
  ).pipe(Effect.provide(Layer.provide(client, DistriNode.layer)), Effect.runPromise)
}
