/** Keeps the names of a released subpath. Distri has no switches for bugs, and does not import this file. */
import type { InjectedBugs } from "@distri/raft/RaftConfig"
import * as Context from "effect/Context"

export type { InjectedBugs }

/** @deprecated Nothing reads it. */
export const CurrentInjectedBugs = Context.Reference<InjectedBugs>(
  "@distri/core/log/raft/Mutations",
  { defaultValue: () => ({}) }
)
