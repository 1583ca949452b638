/**
 * The public API: the simulator, the linearizability checker, simulated disks and the log's contract tests.
 */

export * from "./checker/index.ts"
export * as ReplicatedLogContract from "./contract/ReplicatedLogContract.ts"
export type { DiskHooks, DiskOperation } from "./disk/DiskHooks.ts"
export { DiskImage } from "./disk/DiskImage.ts"
export * as SimDisk from "./disk/SimDisk.ts"
export { Random } from "./random/Random.ts"
export * as Sim from "./program/Sim.ts"
export * as SimPeer from "./peer/SimPeer.ts"
