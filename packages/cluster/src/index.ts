/** The public API of `@distri/cluster`. */
export * from "./Checkpoint.ts"
export * as ClusterDistri from "./ClusterDistri.ts"
export * from "./errors/ClusterError.ts"
export * as CronJob from "./CronJob.ts"
export * from "./errors/JobError.ts"
export * as Queue from "./Queue.ts"
export * from "./Read.ts"
export * from "./Transact.ts"
