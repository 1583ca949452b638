/**
 * Measures idle clients. The first run, a warm-up, connects `inFlight` clients, which then make no calls.
 * Each run only waits, and reports the number of clients as its `operations`.
 */
import type { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender } from "../Benchmark.ts"
import { timeOnce } from "../closedLoop.ts"
import * as CloudOfOne from "../cloudOfOne.ts"

export { serve } from "../request/distri.ts"

export const connect: Contender["connect"] = async (port) => {
  const connectOne = Effect.tap(
    Effect.promise(() => CloudOfOne.connect(port)),
    awaitConnected
  )
  let clients: ReadonlyArray<Client["Service"]> = []
  return async ({ inFlight, durationMs }) => {
    if (clients.length === 0) {
      const connectEffects = Array.from({ length: inFlight }, () => connectOne)
      clients = await Effect.runPromise(Effect.all(connectEffects, { concurrency: 50 }))
    }
    return timeOnce(clients.length, () => sleep(durationMs))
  }
}

/** Succeeds when the node has sent its UpdateInfo to the client, which it does on a new connection. */
const awaitConnected = (client: Client["Service"]) =>
  client.nodes.pipe(
    Stream.filter((nodes) => nodes.size > 0),
    Stream.runHead,
    Effect.timeout("30 seconds")
  )
