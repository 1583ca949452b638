/** Keeps the names of a released subpath. The bugs are patches of the source, in `harness/mutants`. */
import type { InjectedBugs } from "@distri/raft/RaftConfig"

export type { InjectedBugs, InjectedBugs as IoBugs }

/** @deprecated Empty: no bug can be switched on. */
export const ruleByBug: Record<string, string> = {}

/** @deprecated Always false: no bug can be switched on. */
export const isBugName = (_name: string): boolean => false
