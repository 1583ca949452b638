/**
 * Measures how long a fourth node takes to catch up, and how much that slows concurrent writes.
 * This benchmark reuses `Load.inFlight` for the size of the database in megabytes.
 *
 * The time runs from the start of the node's process until the node has applied all writes acknowledged
 * before that start.
 */
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { setTimeout as sleep } from "node:timers/promises"
import type { Contender, Run } from "../Benchmark.ts"
import * as Programs from "../programs.ts"
import * as Cloud from "./Cloud.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value } from "./writes.ts"

const storage = storageOf(import.meta.url)
const writerCount = Number(new URL(import.meta.url).searchParams.get("writers"))
const documentBytes = 1000

class Bulk extends Collection.make("bulk", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String })
}) {}

export const connect: Contender["connect"] = async () => {
  const nodes = await Cloud.start(3, storage)
  const client = await Cloud.connect(nodes)
  const collection = Cloud.entriesOf(client)
  await Effect.runPromise(collection.create)
  const nextKey = makeKeyGenerator()
  const write = Effect.suspend(() => collection.add({ _id: nextKey(), value }))
  let writeCount = 0
  const writeLoop = Effect.forever(Effect.tap(write, () => Effect.sync(() => (writeCount += 1))))
  const writeRateDuring = async (wait: Promise<unknown>) => {
    const startMs = performance.now()
    const countBefore = writeCount
    await wait
    return ((writeCount - countBefore) / (performance.now() - startMs)) * 1000
  }
  const join = async () => {
    const lastWrite = await Effect.runPromise(write)
    const startMs = performance.now()
    const node = (await Cloud.start(1, storage, { running: nodes }))[0]!
    await Cloud.awaitCaughtUp(client, node, lastWrite)
    return { node, seconds: (performance.now() - startMs) / 1000 }
  }

  let filledMegabytes = 0
  return async ({ inFlight: megabytes, durationMs }): Promise<Run> => {
    await Effect.runPromise(fill(client.collection(Bulk), filledMegabytes, megabytes))
    filledMegabytes = megabytes
    const writerFiber = Effect.runFork(Effect.replicateEffect(writeLoop, writerCount, concurrently))
    const rateBefore = await writeRateDuring(sleep(durationMs))
    const joinPromise = join()
    const rateDuringJoin = await writeRateDuring(joinPromise)
    await Effect.runPromise(Fiber.interrupt(writerFiber))
    const { node, seconds } = await joinPromise
    await Programs.kill(node.child, "SIGTERM")
    const extraMetrics = { writeRatePercent: (rateDuringJoin / rateBefore) * 100 }
    // Each megabyte counts as an operation, so that the rate is in MB per second.
    return { operations: megabytes, seconds, extraMetrics }
  }
}

const concurrently = { concurrency: "unbounded", discard: true } as const

/**
 * Grows the collection to `toMegabytes`. Retries, because the cloud rejects writes when its disks fall
 * behind.
 */
const fill = (
  bulk: Collection.Client<typeof Bulk, unknown>,
  fromMegabytes: number,
  toMegabytes: number
) => {
  const text = "t".repeat(documentBytes)
  const perMegabyte = 1_000_000 / documentBytes
  const addMegabyte = (megabyte: number) => {
    const documents = Array.from({ length: perMegabyte }, (_, offset) => ({
      _id: String(megabyte * perMegabyte + offset).padStart(9, "0"),
      text
    }))
    const addDocuments = bulk.addAll(documents, { idempotencyKey: `megabyte ${megabyte}` })
    return Effect.retry(addDocuments, { times: 100, schedule: Schedule.spaced("500 millis") })
  }
  const missingMegabytes = Array.from(
    { length: toMegabytes - fromMegabytes },
    (_, offset) => fromMegabytes + offset
  )
  return Effect.andThen(
    bulk.create,
    Effect.forEach(missingMegabytes, addMegabyte, { concurrency: 4 })
  )
}
