/**
 * Measures 64 concurrent writers on clouds of different sizes. The harness varies only `Load.inFlight`, so
 * this benchmark passes the number of nodes in it.
 */
import type { Contender } from "../Benchmark.ts"
import * as Programs from "../programs.ts"
import * as Cloud from "./Cloud.ts"
import { makeWriteLoop } from "./distri.ts"
import { storageOf } from "./storage.ts"

const writers = 64

export const connect: Contender["connect"] = async () => {
  let cached:
    | { readonly nodeCount: number; readonly writeLoop: ReturnType<typeof startCloudAndClient> }
    | undefined
  return async ({ inFlight: nodeCount, durationMs }) => {
    if (cached?.nodeCount !== nodeCount) {
      await Programs.stopAll()
      cached = { nodeCount, writeLoop: startCloudAndClient(nodeCount) }
    }
    return (await cached.writeLoop)({ inFlight: writers, durationMs })
  }
}

const startCloudAndClient = async (nodeCount: number) => {
  const nodes = await Cloud.start(nodeCount, storageOf(import.meta.url))
  return makeWriteLoop(await Cloud.connect(nodes.map(({ address }) => address)))
}
