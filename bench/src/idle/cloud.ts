/**
 * Measures three nodes that receive no requests. A run only waits, while `harness.ts` records their CPU
 * time.
 */
import { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { timeOnce } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { storageOf } from "../log/storage.ts"

export const serve = () => Cloud.serve(storageOf(import.meta.url))

export const connect: Contender["connect"] = async (port) => {
  const leader = await fetchLeader(port)
  // The load of this benchmark is its number of nodes. There are no requests, and so no latencies.
  return async ({ inFlight: nodeCount, durationMs }) => ({
    ...(await timeOnce(nodeCount, () => sleep(durationMs))),
    leader
  })
}

/** Disconnects right after asking: a connected client would make the nodes send it a report every 2 s. */
const fetchLeader = (port: number): Promise<string> =>
  Effect.flatMap(Client, (client) => Effect.promise(() => Cloud.leaderOf(client))).pipe(
    Effect.provide(Cloud.clientLayer(port)),
    Effect.runPromise
  )
