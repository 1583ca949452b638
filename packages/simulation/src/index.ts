/**
 * The public API: a cloud for tests, the simulator, the linearizability checker, simulated disks, and the
 * contract tests of log and transport.
 */

export * from "./checker/index.ts"
export * as ReplicatedLogContract from "./contract/ReplicatedLogContract.ts"
export * as StorageContract from "./contract/StorageContract.ts"
export * as TransportContract from "./contract/TransportContract.ts"
export type { DiskHooks, DiskOperation } from "./disk/DiskHooks.ts"
export { DiskImage } from "./disk/DiskImage.ts"
export * as SimDisk from "./disk/SimDisk.ts"
export { Random } from "./random/Random.ts"
export * as Sim from "./Sim.ts"
export * as SimPeer from "./peer/SimPeer.ts"
export * as TestCloud from "./TestCloud.ts"
