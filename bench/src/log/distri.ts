/** Distri in the write benchmarks: three node processes, and documents added through the typed client. */
import type { Client } from "@distri/core/Client"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "./Cloud.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value, withCountCheck } from "./writes.ts"

export const serve = () => Cloud.serve(storageOf(import.meta.url), import.meta.url)

export const connect: Contender["connect"] = async (port) =>
  makeWriteLoop(await Cloud.connect(port))

/** Creates the collection, and returns the load to measure: each write adds a document with a new id. */
export const makeWriteLoop = async (client: Client["Service"]) => {
  const collection = Cloud.entriesOf(client)
  await Effect.runPromise(collection.create)
  const nextKey = makeKeyGenerator()
  const loop = loopEffect(Effect.suspend(() => collection.add({ _id: nextKey(), value })))
  return withCountCheck(loop, {
    count: () => Effect.runPromise(collection.count()),
    leader: () => Cloud.leaderOf(client)
  })
}
