/** The public API of `@distri/cluster`. */
export * as ClusterDistri from "./ClusterDistri.ts"
export * from "./ClusterError.ts"
