/**
 * Shows what `@distri/raft` allocates for an entry, by the function that allocates it.
 *
 *   node heap.ts [--nodes 3] [--batch 16] [--entries 500000]
 */
import { Session } from "node:inspector/promises"
import { parseArgs } from "node:util"
import { Cluster } from "./Cluster.ts"
import { makePayload } from "./load.ts"

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "3" },
    batch: { type: "string", default: "16" },
    entries: { type: "string", default: "500000" }
  }
})
const nodes = Number(values.nodes)
const batchSize = Number(values.batch)
const entries = Number(values.entries)

const cluster = new Cluster({ nodes })
const data = makePayload()
const proposeEntries = (count: number) => {
  for (let proposedCount = 0; proposedCount < count; proposedCount += batchSize) {
    cluster.propose(Array.from({ length: batchSize }, () => data))
  }
}
// Warms up, so that the profile shows optimized code.
proposeEntries(entries / 5)

const session = new Session()
session.connect()
// The cast is needed because `@types/node` lacks the options that include collected objects.
await session.post("HeapProfiler.startSampling", {
  samplingInterval: 4096,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true
} as never)
proposeEntries(entries)
const { profile } = await session.post("HeapProfiler.stopSampling")

interface ProfileNode {
  readonly callFrame: {
    readonly functionName: string
    readonly url: string
    readonly lineNumber: number
  }
  readonly selfSize: number
  readonly children: ReadonlyArray<ProfileNode>
}
const bytesByFunction = new Map<string, number>()
const walk = ({ callFrame, selfSize, children }: ProfileNode) => {
  const file = callFrame.url.split("/").slice(-2).join("/")
  const label = `${callFrame.functionName || "(anonymous)"} ${file}:${callFrame.lineNumber + 1}`
  if (selfSize > 0) bytesByFunction.set(label, (bytesByFunction.get(label) ?? 0) + selfSize)
  for (const child of children) walk(child)
}
walk(profile.head as ProfileNode)

const total = [...bytesByFunction.values()].reduce((sum, size) => sum + size, 0)
const formatLine = (size: number, text: string) =>
  `${(size / entries).toFixed(1).padStart(9)}  ${text}\n`
process.stdout.write(`bytes per entry, ${nodes} nodes, ${batchSize} entries per proposal\n`)
process.stdout.write(formatLine(total, "all"))
for (const [label, size] of [...bytesByFunction].toSorted((a, b) => b[1] - a[1]).slice(0, 25)) {
  process.stdout.write(formatLine(size, label))
}
