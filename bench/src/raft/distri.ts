/** Measures proposals through `@distri/raft`, by the number of nodes and of entries per proposal. */
import type { Load, Run } from "../Benchmark.ts"
import { Cluster } from "./Cluster.ts"
import { measureProposals } from "./load.ts"

export const connect = async () => {
  // `raft.ts` passes the number of nodes in this module's URL.
  const nodeCount = Number(new URL(import.meta.url).searchParams.get("nodes"))
  const cluster = new Cluster({ nodes: nodeCount })
  return (load: Load): Promise<Run> => measureProposals(load, (batch) => cluster.propose(batch))
}
