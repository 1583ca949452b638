/**
 * Measures the cost of an entry by log length or by the number of silent followers, which receive no
 * messages. `load.inFlight` holds that number.
 */
import type { Load, Run } from "../Benchmark.ts"
import { Cluster } from "./Cluster.ts"
import { measureProposals, makePayload } from "./load.ts"

const batchSize = 16

const makeClusterWithLog = (retainedEntries: number): Cluster => {
  const cluster = new Cluster({ nodes: 3, retainedEntries })
  const batch = Array.from({ length: 256 }, makePayload)
  while (cluster.commitIndex < retainedEntries) cluster.propose(batch)
  return cluster
}

const clusterFactories: Readonly<Record<string, (load: number) => Cluster>> = {
  retained: makeClusterWithLog,
  silent: (unreachableFollowers) => new Cluster({ nodes: 5, unreachableFollowers })
}

export const connect = async () => {
  const make = clusterFactories[new URL(import.meta.url).searchParams.get("by") ?? ""]!
  let cached: { readonly size: number; readonly cluster: Cluster } | undefined
  return (load: Load): Promise<Run> => {
    if (cached?.size !== load.inFlight) {
      cached = { size: load.inFlight, cluster: make(load.inFlight) }
    }
    const { cluster } = cached
    return measureProposals({ ...load, inFlight: batchSize }, (batch) => cluster.propose(batch))
  }
}
