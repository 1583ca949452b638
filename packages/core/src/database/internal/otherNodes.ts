/** What the database needs from the other nodes of its cloud, apart from the log. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Reservation } from "./transaction/protocol.ts"

export interface OtherNodes {
  /** The nodes that keep the cloud from enabling the latest command language, each with the reason. */
  readonly outdated: Effect.Effect<ReadonlyArray<string>>
  /**
   * Requests a transaction's advisory lock (reservation) on the leader. Returns false if this node leads, or
   * reaches no leader.
   */
  readonly reserveOnLeader: (reservation: Reservation) => Effect.Effect<boolean>
}

/** `CloudNode` provides this. The default is for a database outside a cloud. */
export const OtherNodes = Context.Reference<OtherNodes>("@distri/core/database/OtherNodes", {
  defaultValue: () => ({
    outdated: Effect.succeed([]),
    reserveOnLeader: () => Effect.succeed(false)
  })
})
