/**
 * Describes the program under test: the user's nodes and clients. They are ordinary programs, and need no
 * change if they take time, randomness and I/O from Effect.
 */
import type { Load } from "@distri/rpc/base/Load"
import type { Transport } from "@distri/rpc/transport/Transport"
import type * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { Operation } from "../checker/Operation.ts"
import type { Random } from "../random/Random.ts"

/**
 * The services that the simulator provides to every process, in addition to Effect's `Clock`, `Random` and
 * loggers.
 *
 * @category services
 */
export type Services = Transport | Load | SecureRandom.SecureRandom

/**
 * Passed to `Program.node` each time a node starts or restarts.
 *
 * @category models
 */
export interface SimNode {
  /** n1, n2, ... */
  readonly name: string
  /** The address to listen on. It stays the same across restarts, except after a `move` fault. */
  readonly address: string
  /** The addresses of the other nodes. */
  readonly others: ReadonlyArray<string>
  /** The start count: 1 at the first start, incremented at each restart. */
  readonly life: number
}

/** @category models */
export interface SimClient<in out Input, in out Output> {
  /** c1, c2, ... */
  readonly name: string
  /** The client's index: 0 for c1, 1 for c2, ... */
  readonly number: number
  /** The addresses of the nodes. */
  readonly nodes: ReadonlyArray<string>
  /** What all clients recorded so far. */
  readonly history: () => ReadonlyArray<Operation<Input, Output>>
  /**
   * Runs an operation and records its call and result for the checks. A failure is recorded as an unknown
   * outcome, unless `isRefused` returns true, meaning that the operation had no effect and never will. A
   * client must not run two calls at once.
   */
  readonly call: <A extends Output, E, R>(
    input: Input,
    operation: Effect.Effect<A, E, R>,
    isRefused?: (error: E) => boolean
  ) => Effect.Effect<A, E, R>
  /**
   * Repeats `round` until the run asks clients to stop. A round must take simulated time, or the clock never
   * advances and the run fails with `Livelock`.
   */
  readonly untilEnd: <A, E, R>(round: Effect.Effect<A, E, R>) => Effect.Effect<void, E, R>
}

/**
 * Additional devices of a machine, such as a disk. They outlive the machine's processes.
 *
 * @category models
 */
export interface Hardware<Extra> {
  /** Provides the services at each start of the process. `life` counts the starts from 1. */
  readonly services: (life: number) => Layer.Layer<Extra>
  /**
   * Called when the process ends: normally (`exit`), killed while the machine keeps running (`kill`), by a
   * power loss (`powerLoss`), or with the loss of the disk (`diskLost`).
   */
  readonly onEnd?: (reason: "exit" | "kill" | "powerLoss" | "diskLost") => void
  /** Called when a `fullDisk` fault fills the disk, and when it has room again. */
  readonly setFull?: (isFull: boolean) => void
}

export interface Program<in out Input, in out Output, Extra = never> {
  /** The layer of a node, which runs until it is stopped or crashed. If the layer fails, the run fails. */
  readonly node: (node: SimNode) => Layer.Layer<never, unknown, Services | Extra>
  /** The program of a client. If it fails, the run fails, so handle expected errors. */
  readonly client: (
    client: SimClient<Input, Output>
  ) => Effect.Effect<unknown, unknown, Services | Extra | Scope.Scope>
  /**
   * A final client. It runs after the nodes have had the time `Options.livenessPhase` to recover from the
   * faults, and all other clients have ended. If it fails or returns `false`, the run fails.
   */
  readonly verify?: (
    client: SimClient<Input, Output>
  ) => Effect.Effect<unknown, unknown, Services | Extra | Scope.Scope>
  /**
   * Computes a summary of a node's state, such as a hash, for `Sim.stateMachinesAgree` to compare. Runs at
   * the end, with each node's services. Without it, that check fails.
   */
  readonly digest?: Effect.Effect<string, unknown, any>
  /**
   * Called before a crash, restart or move of `node`. Return false to skip a fault that the program is not
   * designed to survive. `running`: the services of each running node, by name. `terminations`: the number of
   * earlier crashes, restarts and moves. Default: a drawn fault is skipped unless the cloud promises to
   * survive it.
   */
  readonly canLose?: (
    node: string,
    running: ReadonlyMap<string, Context.Context<any>>,
    terminations: number
  ) => boolean
  /**
   * Called once per machine, for nodes and clients. `random` is specific to the machine. `sharedRandom`
   * yields the same numbers on every machine, for properties that all machines share. Default: a disk
   * that syncs within 10 ms.
   */
  readonly hardware?: (name: string, random: Random, sharedRandom: Random) => Hardware<Extra>
}
