/** What the database needs from the other nodes of its cloud, apart from the log. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Reservation } from "./transaction/protocol.ts"

export interface OtherNodes {
  /** One message for each node that is not known to support the latest language, with its name and why. */
  readonly outdatedReasons: Effect.Effect<ReadonlyArray<string>>
  /**
   * Waits for a transaction's advisory lock (reservation) on the leader. Returns true once it is granted, and
   * false if this node leads or knows no leader, if the call fails, or if the leader changes.
   */
  readonly reserveOnLeader: (reservation: Reservation) => Effect.Effect<boolean>
}

/** `CloudNode` provides this. The default is for a database outside a cloud. */
export const OtherNodes = Context.Reference<OtherNodes>("@distri/core/database/OtherNodes", {
  defaultValue: () => ({
    outdatedReasons: Effect.succeed([]),
    reserveOnLeader: () => Effect.succeed(false)
  })
})
