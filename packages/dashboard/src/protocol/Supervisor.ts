/** Controls the processes of a cloud. `distri dev` provides it, and the page then shows the fault panel. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"

/** `failed`: the process exited by itself. `cut`: it is partitioned from other nodes. @category models */
export type ProcessState =
  | "starting"
  | "running"
  | "stopping"
  | "failed"
  | "killed"
  | "paused"
  | "cut"

/** `start` undoes `kill`, `resume` undoes `pause`, and `reconnect` undoes `cut`. @category models */
export type Action = "kill" | "pause" | "cut" | "start" | "resume" | "reconnect"

/** @category models */
export interface SupervisorStatus {
  readonly processes: ReadonlyArray<{
    readonly name: string
    readonly state: ProcessState
    readonly actions: ReadonlyArray<Action>
  }>
  /** The program's compile error, or why a node has exited or is not ready. */
  readonly problem: string | undefined
  /** What is under way, such as "Switching to 3 nodes". Until it ends, the page does not judge the cloud's health. */
  readonly transition?: string | undefined
  /** The number of nodes that the page offers to run instead. */
  readonly otherCount?: number | undefined
}

/** @category services */
export class Supervisor extends Context.Service<
  Supervisor,
  {
    readonly status: () => SupervisorStatus
    /** Performs one of the `actions` that `status` lists for the process `name`. */
    readonly perform: (name: string, action: Action) => Effect.Effect<void>
    /** Begins to replace the cloud with one of `otherCount` nodes, which has the same data. */
    readonly resize?: ((count: number) => Effect.Effect<void>) | undefined
  }
>()("@distri/dashboard/Supervisor") {}
