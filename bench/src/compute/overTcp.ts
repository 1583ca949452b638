/** A client in another process runs the batch. */
import { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import { runBatch, twoThreads, Work } from "./handlers.ts"
import { timeTasks } from "./tasks.ts"

export const serve = () => CloudOfOne.serve(Work, twoThreads)

export const connect: Contender["connect"] = async (port) => {
  const client = await CloudOfOne.connect(port)
  return timeTasks((tasks) =>
    Effect.runPromise(Effect.provideService(runBatch(Work, tasks), Client, client))
  )
}
