/** Distri in the write benchmarks: three node processes, and documents added through the typed client. */
import type { Client } from "@distri/core/client/Client"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import type { Storage } from "../programs.ts"
import * as Cloud from "./Cloud.ts"
import { storageOf } from "./storage.ts"
import { loopEffectWrites, makeKeyGenerator, value } from "./writes.ts"

export const serve = () => serveWithStorage(storageOf(import.meta.url))

/** Starts the three nodes, and resolves with the port of the first. */
export const serveWithStorage = async (storage: Storage): Promise<number> => {
  const [first] = await Cloud.start(3, storage, ...Cloud.programOf(import.meta.url))
  return Number(first!.address.split(":")[1])
}

export const connect: Contender["connect"] = async (port) =>
  makeWriteLoop(await Cloud.connect([Cloud.addressOf(port)]))

/** Creates the collection, and returns the load to measure: each write adds a document with a new id. */
export const makeWriteLoop = async (client: Client["Service"]) => {
  const collection = Cloud.entriesOf(client)
  await Effect.runPromise(collection.create)
  const nextKey = makeKeyGenerator()
  return loopEffectWrites(
    Effect.suspend(() => collection.add({ _id: nextKey(), value })),
    { count: () => Effect.runPromise(collection.count()), leader: () => Cloud.leaderOf(client) }
  )
}
