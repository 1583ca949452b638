/**
 * Measures how the cost of an entry grows with the length of the log (`retained`), or with the number of
 * unreachable followers (`silent`). The parameter `by` of this module's URL selects which. `load.inFlight`
 * carries that length or number, not a concurrency.
 */
import { bySize } from "../closedLoop.ts"
import { Cluster } from "./Cluster.ts"
import { measureProposals, makePayload } from "./load.ts"

const batchSize = 16

const makeClusterWithLog = (retainedEntries: number): Cluster => {
  const cluster = new Cluster({ nodes: 3, retainedEntries })
  const batch = Array.from({ length: 256 }, makePayload)
  while (cluster.commitIndex < retainedEntries) cluster.propose(batch)
  return cluster
}

const clusterFactories: Readonly<Record<string, (size: number) => Cluster>> = {
  retained: makeClusterWithLog,
  silent: (unreachableFollowers) => new Cluster({ nodes: 5, unreachableFollowers })
}

export const connect = async () => {
  const makeCluster = clusterFactories[new URL(import.meta.url).searchParams.get("by") ?? ""]!
  // `measureProposals` reads `inFlight` as the number of entries per batch.
  return bySize(batchSize, (size) => {
    const cluster = makeCluster(size)
    return (load) => measureProposals(load, (batch) => cluster.propose(batch))
  })
}
