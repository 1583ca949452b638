/** Builds the log that the nodes keep themselves, on disk or in memory. `externalLog.ts` has the alternative. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RaftLog from "../../log/RaftLog.ts"
import type { ClusterId } from "../../log/ReplicatedLog.ts"
import { Disk } from "../../log/storage/Disk.ts"
import * as DiskStorage from "../../log/storage/DiskStorage.ts"
import * as MemoryStorage from "../../log/storage/MemoryStorage.ts"
import { restartsOften } from "../../RestartsOften.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import type { CloudNodeOptions } from "../CloudNode.ts"
import { layerRaftTransport } from "../NodeCall.ts"
import { NoDisk } from "../NoDisk.ts"
import { initialState } from "./restore.ts"

/** Each start reads the last segment, writes a copy of it, and fills a spare one (DA24). */
const segmentBytesFor = (logBytes: number) => (restartsOften() ? 1024 * 1024 : logBytes)

export const embeddedLog = (
  { data, log, restore }: CloudNodeOptions,
  { cluster, node }: { readonly cluster: ClusterId; readonly node: NodeId },
  logBytes: number
) => {
  const { retainedMaxBytes = logBytes, segmentBytes = segmentBytesFor(logBytes) } = log ?? {}
  return Effect.map(initialState(restore), (initial) =>
    RaftLog.layer({ ...log, retainedMaxBytes, cluster, node, initial })
  ).pipe(
    Layer.unwrap,
    Layer.provide(layerRaftTransport),
    Layer.provide(Layer.unwrap(selectLogStorage(data, segmentBytes, node, cluster)))
  )
}

const selectLogStorage = Effect.fnUntraced(function* (
  data: string | undefined,
  segmentBytes: number,
  node: NodeId,
  cluster: ClusterId
) {
  if (data === undefined) return MemoryStorage.layer()
  const disk = yield* Effect.serviceOption(Disk)
  if (disk._tag === "None") return yield* new NoDisk({ data })
  return Layer.provide(
    DiskStorage.layer({ directory: data, node, cluster, segmentBytes }),
    Layer.succeed(Disk, disk.value)
  )
})
