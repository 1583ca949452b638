/** The workload of the Raft benchmarks: entries of 100 bytes, in batches of `load.inFlight`. */
import type { Load, Run } from "../Benchmark.ts"
import { loopSync } from "../closedLoop.ts"

export const makePayload = (): Uint8Array => new Uint8Array(100).fill(7)

/** Calls `propose` in a loop. The result counts entries, but its percentiles time a whole `propose`. */
export const measureProposals = async (
  load: Load,
  propose: (batch: ReadonlyArray<Uint8Array>) => void
): Promise<Run> => {
  const batchSize = load.inFlight
  const data = makePayload()
  const run = await loopSync(() => propose(Array.from({ length: batchSize }, () => data)))(load)
  return { ...run, operations: run.operations * batchSize }
}
