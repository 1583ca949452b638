/**
 * Measures typed reads by id from three in-memory nodes. The query parameter `consistency` of this module's
 * URL sets the consistency level.
 */
import type { CallError } from "@distri/rpc/calls/CallError"
import type { CollectionClient } from "@distri/database/collection/CollectionClient"
import type { Consistency } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import {
  idOf,
  makePeople,
  randomBelow,
  readDocumentCount as documentCount
} from "../database/documents.ts"
import { People } from "../database/People.ts"
import * as Cloud from "./Cloud.ts"

const consistency = new URL(import.meta.url).searchParams.get("consistency") as Consistency

export const serve = () => Cloud.serve("memory")

export const connect: Contender["connect"] = async (port) => {
  const client = await Cloud.connect(port)
  const collection = client.collection(People)
  await Effect.runPromise(
    Effect.andThen(collection.create, collection.addAll(makePeople(documentCount)))
  )
  await Effect.runPromise(warmUp(collection))
  return loopEffect(
    Effect.suspend(() => collection.get(idOf(randomBelow(documentCount)), { consistency }))
  )
}

/** Equal to `warmUpOperations` of the read benchmarks in `log.ts`. */
const warmUpRequests = 20_000
const warmUpConcurrency = 64

/**
 * The client batches reads with equal options, which would send too few requests to warm up the nodes. So
 * concurrent reads get different timeouts.
 */
const warmUp = (collection: CollectionClient<typeof People.document, CallError>) =>
  Effect.forEach(
    Array.from({ length: warmUpRequests }).keys(),
    (index) =>
      collection.get(idOf(index % documentCount), {
        consistency,
        timeout: 10_000 + (index % warmUpConcurrency)
      }),
    { concurrency: warmUpConcurrency, discard: true }
  )
