/** Lists all kinds of faults, and those that this machine does not support. */
import type { Storage } from "../Machines.ts"
import * as WallClock from "../WallClock.ts"
import type { Fault } from "./Fault.ts"
import { clockStep, fullDisk } from "./machines.ts"
import { memberFaults } from "./members.ts"
import { natsFaults } from "./natsServers.ts"
import { networkFaults } from "./network.ts"
import { postgresFaults } from "./postgres.ts"
import { processFaults } from "./processes.ts"

export interface Chosen {
  readonly faults: ReadonlyArray<Fault>
  /** Kinds that do not happen, each with the reason. */
  readonly skipped: ReadonlyArray<readonly [kind: string, reason: string]>
}

/** All that may happen to a cloud, wherever it is possible. */
export const kinds = [
  ...processFaults(true),
  ...networkFaults,
  ...memberFaults(true),
  ...natsFaults,
  ...postgresFaults,
  fullDisk,
  clockStep
].map(({ kind }) => kind)

/** `noVolumes`: why nodes have no disks that can be filled. `only`: kinds, or beginnings of kinds. */
export const choose = (
  { storage }: { readonly storage: Storage },
  noVolumes: string | undefined,
  only: ReadonlyArray<string> | undefined
): Chosen => {
  const hasDisk = storage !== "memory"
  const inMemory = "nodes that keep all in memory would lose it"
  const reasons = new Map<string, string | undefined>([
    [fullDisk.kind, storage === "disk" ? noVolumes : "nodes have no disks"],
    [clockStep.kind, WallClock.unavailable],
    ...["kill a majority", "kill all", "lose a disk"].map(
      (kind) => [kind, hasDisk ? undefined : inMemory] as const
    )
  ])
  const faults = [
    ...(storage === "PostgreSQL" ? postgresFaults : []),
    ...processFaults(hasDisk),
    ...networkFaults,
    ...memberFaults(hasDisk),
    ...(storage === "JetStream" ? natsFaults : []),
    fullDisk,
    clockStep
  ].filter(
    ({ kind }) =>
      reasons.get(kind) === undefined &&
      (only === undefined || only.some((begin) => kind.startsWith(begin)))
  )
  const skipped = [...reasons].flatMap(([kind, reason]) =>
    reason === undefined ? [] : [[kind, reason] as const]
  )
  return { faults, skipped }
}
