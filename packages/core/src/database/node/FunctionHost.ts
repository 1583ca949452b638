/** What a node's database offers to the queries and mutations that run on it (`functions/`). */
import type * as Effect from "effect/Effect"
import type { Batch, CommitMutations, Sender } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { Work } from "@distri/store/Work"
import type { ExternalDocuments } from "../../log/ExternalDocuments.ts"
import type { Unavailable } from "../../log/ReplicatedLog.ts"
import type { Task } from "../../rpc/internal/task.ts"
import type { Timeshare } from "../../rpc/internal/timeshare.ts"
import type { Shares } from "../../rpc/pure/Shares.ts"
import type { Overloaded } from "../../rpc/RpcError.ts"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { GroupAt } from "./internal/aggregations.ts"
import type { CascadeGate } from "./internal/cascadeGate.ts"
import type { Censuses } from "./internal/censuses.ts"
import type { ExternalSlots } from "./internal/externalSlots.ts"
import type { References } from "./internal/references.ts"
import type { Gate } from "../caller/Gate.ts"
import type { PacedReads } from "./internal/pacedReads.ts"
import type { MissingIndexes } from "./internal/missingIndexes.ts"
import type { ReadConsistency } from "./internal/readConsistency.ts"
import type { ChangeListener } from "./internal/replica.ts"
import type { Growth } from "./internal/limits.ts"
import type { Observe } from "./internal/slowQueries.ts"
import type { Slot } from "./internal/speculation.ts"
import type { Throttle } from "./internal/throttle.ts"
import type { Triggers } from "./internal/triggers.ts"
import type { Warn } from "./internal/warnings.ts"
import type { Reservation, TransactionHost } from "../protocol/internal/transaction/protocol.ts"

export interface Commit {
  /** Its writes have been validated. */
  readonly operation: typeof Batch.Type | typeof CommitMutations.Type
  readonly sender: Sender
  /** Differs for each commit, because a log engine may drop an append whose id it has seen. */
  readonly id: string
  /** False if the writes do not make the database larger, so that a full one accepts them. */
  readonly grows: Growth
  readonly timeoutMs: number
  /** Gets the size of the command. */
  readonly onEncoded?: ((bytes: number) => void) | undefined
}

export interface FunctionHost {
  /** Whether an engine keeps the documents. A read may then wait for a round trip, or fail. */
  readonly isExternal: boolean
  /** Whether this node's commits go through another node. Absent with an engine. */
  readonly isFollower: (() => boolean) | undefined
  /** The latest applied state, which may be behind the leader's. */
  readonly current: () => State
  /** Calls `listener` with the current state, and then with each published state. */
  readonly onState: (listener: (state: State) => void) => void
  /** `listener` gets the changes of each entry, before the state that contains them is published. */
  readonly onChanges: (listener: ChangeListener) => void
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
  /**
   * For work that may read documents. It may begin in this call. Only an engine that keeps them lets it fail.
   * `slot` is that of an engine, or else as `hasSlot` of `Timeshare.mayRead`.
   */
  readonly run: <A>(
    begin: () => Work<A>,
    task?: Task,
    slot?: boolean | Slot["external"]
  ) => Effect.Effect<A, Unavailable | Overloaded>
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
  readonly installCascadeGate?: (gate: CascadeGate) => void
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
  readonly commit: (commit: Commit) => Effect.Effect<Written, WriteError>
  /** Enables `Language.floor`, unless it is enabled. Gives up after 5 s. */
  readonly enableLanguageFloor: Effect.Effect<void, WriteError>
  /** Lets the result with this name in `State.keys` expire early (DB27). */
  readonly noteGeneratedKey: (name: string) => void
  readonly reserve: TransactionHost["reserve"]
  /** Whether a reservation in this node's queue covers one of the keys. */
  readonly isReserved: (keys: () => ReadonlyArray<string>) => boolean
  /** Sends a reservation without a lease to every node, this one included, for their `onReserve`. Does not wait. */
  readonly showToAll: (reservation: Reservation) => void
  /** `listener` gets each reservation that joins the queue of this node. */
  readonly onReserve: (listener: (reservation: Reservation) => void) => void
}
