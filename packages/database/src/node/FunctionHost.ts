/** What a node's database offers to the queries and mutations that run on it (`functions/`). */
import type * as Effect from "effect/Effect"
import type { State } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Timeshare } from "@distri/rpc/admission/timeshare"
import type { Shares } from "@distri/rpc/base/pure/Shares"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { GroupAt } from "./reads/aggregations.ts"
import type { Censuses } from "./upgrades/censuses.ts"
import type { ExternalSlots } from "./writes/externalSlots.ts"
import type { References } from "./references/references.ts"
import type { Gate } from "../caller/Gate.ts"
import type { PacedReads } from "./reads/pacedReads.ts"
import type { MissingIndexes } from "./missingIndexes.ts"
import type { ReadConsistency } from "./replica/readConsistency.ts"
import type { Observe } from "./reads/slowQueries.ts"
import type { Slot } from "./replica/speculation.ts"
import type { Throttle } from "./bounds/throttle.ts"
import type { Triggers } from "./triggers/triggers.ts"
import type { Warn } from "./replica/warnings.ts"
import type { PreviewHost, Reservation } from "../protocol/transactionRequests.ts"
import type { ReplicaReader } from "./replica/replica.ts"
import type { RunCommit } from "./writes/groupedCommits.ts"

export interface FunctionHost extends ReplicaReader {
  /** Whether an engine keeps the documents. A read may then wait for a round trip, or fail. */
  readonly isExternal: boolean
  /** Whether this node's commits go through another node. Absent with an engine. */
  readonly isFollower: (() => boolean) | undefined
  // Under load, a follower applies a commit up to 20 ms late. Call `hurry` when you wait for other callers' writes.
  /** Asks the leader to delay no entry or commit index for this node, for a second (LM26). */
  readonly hurry: () => void
  readonly stateFor: ReadConsistency["stateFor"]
  readonly stateNow: ReadConsistency["stateNow"]
  /** A state with every write that was acknowledged before this began to run. Gives up after 5 s. */
  readonly latest: Effect.Effect<State, Unavailable>
  readonly groupAt: GroupAt
  /** For work that reads no documents. */
  readonly pace: PacedReads["run"]
  readonly timeshare: Timeshare
  /** How many subscriptions to live queries each party holds on this node. */
  readonly subscriptions: Shares
  /** Present if the states have no keys, because an engine keeps them. */
  readonly recall: ExternalDocuments["recall"] | undefined
  readonly memory?: ExternalDocuments["memory"] | undefined
  readonly gate: Gate
  readonly references: References
  /** @internal */
  readonly triggers: Triggers
  /** @internal */
  readonly throttle?: Throttle
  readonly censuses: Censuses
  readonly observe: Observe
  readonly warn: Warn
  /** Notes that a handler uses the definition, whose indexes the database may lack. */
  readonly onUse: MissingIndexes["onUse"]
  /** Takes the next place in the leader's serial order. If that is impossible, a transaction has to `commit`. */
  readonly takeSlot: () => Slot | undefined
  /** Replaces `takeSlot` with an engine, which has no slots while it writes a commit. */
  readonly externalSlots?: ExternalSlots | undefined
  /** The changes that a slot's draft may have, and that `current` lacks. */
  readonly uncommittedChanges: () => ReadonlyArray<Change | Dropped>
  readonly commit: RunCommit
  /** Enables `Language.floor`, unless it is enabled. Gives up after 5 s. */
  readonly enableLanguageFloor: Effect.Effect<void, WriteError>
  /** Lets the result with this name in `State.keys` expire early (DB27). */
  readonly noteGeneratedKey: (name: string) => void
  readonly reserve: PreviewHost["reserve"]
  /** Whether a reservation in this node's queue covers one of the keys. */
  readonly isReserved: (keys: () => ReadonlyArray<string>) => boolean
  /** Sends a reservation without a lease to every node, this one included, for their `onReserve`. Does not wait. */
  readonly showToAll: (reservation: Reservation) => void
  /** `listener` gets each reservation that joins the queue of this node. */
  readonly onReserve: (listener: (reservation: Reservation) => void) => void
}
