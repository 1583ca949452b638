/** What a node knows about whether its replica is right. `node/integrity` has the checks and the repair. */
import type * as Effect from "effect/Effect"
import type { Digest } from "../pure/Majority.ts"

export interface IntegrityStatus {
  /**
   * - `damaged`: the replica differs from the majority, or from its own checksums. It serves nothing until it is
   *   repaired.
   * - `disputed`: it differs from another, and no majority agrees. It serves.
   */
  readonly state: "ok" | "disputed" | "damaged"
  /** What the operator should do, if the node cannot help itself. */
  readonly advice: string | undefined
  /** How often `state` has left `ok` since the node started. */
  readonly alarms: number
  readonly repairs: number
}

export interface Integrity {
  readonly status: () => IntegrityStatus
  /** Of the current version and of some earlier ones, the newest first. Empty while the replica does not serve. */
  readonly digests: Effect.Effect<ReadonlyArray<Digest>>
  /** Completes when the replica is damaged. */
  readonly awaitDamage: Effect.Effect<void>
  /** Completes when it is not. */
  readonly awaitRepair: Effect.Effect<void>
  /** Begins to write a snapshot of the log. */
  readonly writeSnapshot: Effect.Effect<unknown>
  /** For tests: the first alarm, or else what a whole audit finds now. Blocks the event loop. */
  readonly findProblem: () => string | undefined
}
