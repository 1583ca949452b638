/**
 * Measures 64 concurrent writers on clouds of different sizes. The harness varies only `Load.inFlight`, so
 * this benchmark passes the number of nodes in it.
 */
import type { Contender } from "../Benchmark.ts"
import { bySize } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import * as Cloud from "./Cloud.ts"
import { makeWriteLoop } from "./distri.ts"
import { storageOf } from "./storage.ts"

const writers = 64

export const connect: Contender["connect"] = async () =>
  bySize(writers, async (nodeCount) => {
    await Programs.stopAll()
    const nodes = await Cloud.start(nodeCount, storageOf(import.meta.url))
    return makeWriteLoop(await Cloud.connect(nodes))
  })
