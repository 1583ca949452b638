/** What the database needs from the other nodes of its cloud, apart from the log. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Reservation } from "../../protocol/transactionRequests.ts"
import type { Amounts, Capacity } from "../pure/Capacity.ts"

export interface OtherNodes {
  /** The nodes, this one included, that keep the cloud from enabling `language`, each with the reason. */
  readonly outdatedFor: (language: number) => Effect.Effect<ReadonlyArray<string>>
  /**
   * Waits for a transaction's advisory lock (reservation) on the leader. Returns true once it is granted, and
   * false if this node leads or knows no leader, if the call fails, or if the leader changes.
   */
  readonly reserveOnLeader: (reservation: Reservation) => Effect.Effect<boolean>
  /** Sends the reservation to each other node that runs, in the background, and once. */
  readonly showToOthers: (reservation: Reservation) => void
}

/** `CloudNode` provides this. The default is for a database outside a cloud. */
export const OtherNodes = Context.Reference<OtherNodes>("@distri/core/database/OtherNodes", {
  defaultValue: () => ({
    outdatedFor: () => Effect.succeed([]),
    reserveOnLeader: () => Effect.succeed(false),
    showToOthers: () => {}
  })
})

export interface CloudCapacity {
  /** The lowest limits among the nodes. */
  readonly current: () => Capacity
  /** The limits of each node, as far as this one has learned them. */
  readonly known: () => ReadonlyArray<{ node: string; incarnation: number; limits: Amounts }>
}

/** `CloudNode` provides this. A database outside a cloud has only its own limits. */
export const CloudCapacity = Context.Reference<CloudCapacity | undefined>(
  "@distri/core/database/CloudCapacity",
  { defaultValue: () => undefined }
)
