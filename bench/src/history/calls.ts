/** The tasks `update` and `recorded update` of `bench ab`. The second should take at most twice the CPU of the first. */
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { AddTickets, Plain, Recorded } from "./app.ts"

export const serve = () => Cloud.serve("memory", import.meta.url)

const tickets = 1000

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  await Effect.runPromise(client.call(AddTickets, tickets))
  const isRecorded = new URL(import.meta.url).searchParams.get("task") === "recorded"
  const service = isRecorded ? Recorded : Plain
  let calls = 0
  const loop = loopEffect(Effect.suspend(() => client.call(service, `t${calls++ % tickets}`)))
  return async (load) => ({ ...(await loop(load)), leader: await Cloud.leaderOf(client) })
}
