/** Builds the log that the nodes keep themselves, on disk or in memory. `externalLog.ts` has the alternative. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { EngineNode } from "@distri/log/protocol/LogEngine"
import * as RaftLog from "@distri/log/RaftLog"
import { RaftTransport } from "@distri/log/protocol/RaftTransport"
import type { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { Disk } from "@distri/log/storage/Disk"
import * as DiskStorage from "@distri/log/storage/DiskStorage"
import * as MemoryStorage from "@distri/log/storage/MemoryStorage"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { restartsOften } from "@distri/rpc/base/RestartsOften"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { makeRaftTransport } from "@distri/features/node/NodeCall"
import { isComputeOnly } from "@distri/features/node/ComputeOnly"
import { initialState } from "@distri/features/backup/restore"
import { withRestoreCheck } from "@distri/features/backup/restoreCheck"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import { NoDisk } from "./NoDisk.ts"

/** Each start reads the last segment, writes a copy of it, and fills a spare one (DA24). */
const segmentBytesFor = (logBytes: number) => (restartsOften() ? 1024 * 1024 : logBytes)

export const embeddedLog = (
  options: CloudNodeOptions,
  { beforeEmptyStart, cluster, node }: EngineNode["Service"] & { readonly node: NodeId },
  logBytes: number,
  seeds: ReadonlyArray<string>
) => {
  const { log, restore, voter } = options
  const { retainedMaxBytes = logBytes, segmentBytes = segmentBytesFor(logBytes) } = log ?? {}
  return Effect.map(initialState(restore), (initial) =>
    RaftLog.layer({
      ...log,
      retainedMaxBytes,
      cluster,
      node,
      initial: withRestoreCheck(options, initial),
      voter,
      beforeEmptyStart
    })
  ).pipe(
    Layer.unwrap,
    Layer.provide(Layer.effect(RaftTransport, transportFor(seeds))),
    Layer.provide(Layer.unwrap(selectLogStorage(options, segmentBytes, node, cluster)))
  )
}

/** Omits the compute-only nodes that are no seeds, so that neither a bootstrap nor a sole voter waits for them (LM29). */
const transportFor = Effect.fnUntraced(function* (seeds: ReadonlyArray<string>) {
  const [pool, { nodes }, clock] = [yield* ConnectionPool, yield* NodeTable, yield* Clock.Clock]
  /** The pool remembers an address for longer than the table remembers its node. */
  const omitted = new Set<string>()
  const transport = makeRaftTransport(pool, (address) => {
    const node = pool.nodeAt(address)
    const view = node === undefined ? undefined : SubscriptionRef.getUnsafe(nodes).get(node)
    if (view !== undefined && isComputeOnly(view.info)) omitted.add(address)
    else if (view !== undefined) omitted.delete(address)
    return !omitted.has(address) || seeds.includes(address)
  })
  // A report is older than `heardAtMs`, so this errs towards the past.
  const clockMsOf = (node: string) => {
    const view = SubscriptionRef.getUnsafe(nodes).get(node as NodeId)
    return view && view.info.clock + monotonicMsOf(clock) - view.heardAtMs
  }
  return { ...transport, clockMsOf }
})

const selectLogStorage = Effect.fnUntraced(function* (
  options: CloudNodeOptions,
  segmentBytes: number,
  node: NodeId,
  cluster: ClusterId
) {
  const { data } = options
  if (data === undefined) return MemoryStorage.layer()
  const disk = yield* Effect.serviceOption(Disk)
  if (disk._tag === "None") return yield* new NoDisk({ data })
  return Layer.provide(
    DiskStorage.layer({ directory: data, node, cluster, segmentBytes }),
    Layer.succeed(Disk, disk.value)
  )
})
