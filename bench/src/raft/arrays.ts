/**
 * The baseline of the Raft benchmark: the work that any implementation must do. Each node appends the
 * entries to an array, with one message and one response per node and no protocol logic.
 */
import type { Load, Run } from "../Benchmark.ts"
import { measureProposals } from "./load.ts"

interface Entry {
  readonly term: number
  readonly index: number
  readonly data: Uint8Array
}

/** The number of entries that each log keeps when it is compacted. */
const retainedEntries = 1000

export const connect = async () => {
  // `raft.ts` passes the parameter in the URL of this module.
  const nodeCount = Number(new URL(import.meta.url).searchParams.get("nodes"))
  const logs = Array.from({ length: nodeCount }, () => [] as Array<Entry>)
  const matchIndex = Array.from({ length: nodeCount }, () => 0)
  let lastIndex = 0
  return (load: Load): Promise<Run> =>
    measureProposals(load, (batch) => {
      const entries = batch.map((data): Entry => ({ term: 1, index: ++lastIndex, data }))
      for (const [node, log] of logs.entries()) {
        const message = { from: 0, to: node, prevIndex: lastIndex - entries.length, entries }
        log.push(...message.entries)
        const response = { from: message.to, to: message.from, index: log.at(-1)!.index }
        matchIndex[response.from] = response.index
        if (log.length > retainedEntries * 1.5) log.splice(0, log.length - retainedEntries)
      }
      if (Math.min(...matchIndex) !== lastIndex) throw new Error("an entry was lost")
    })
}
