/** The state of a mutation request. A *call* takes one or more *rounds*, each of which runs the handler and commits. */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Mutation } from "@distri/store/command/Command"
import type { Retry, Turn } from "@distri/database/caller/direct/turns"
import type { Holding } from "@distri/log/protocol/ExternalDocuments"
import type { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import type { Position } from "@distri/rpc/request/Position"
import type { Sent } from "../files/attach.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import type { Mutations } from "./mutations.ts"
import type { CallId } from "./outcomes.ts"
import { noLosses } from "./pure/Contention.ts"

export interface Call extends Sent {
  readonly id: CallId
  readonly handler: Effect.Effect<unknown, unknown>
  readonly context: Context.Context<never>
  readonly node: Mutations["Service"]
  /** The call's order among the mutations of one browser (`fence.ts`). */
  readonly position: Position | undefined
  /** The call's place in the queue for hot keys. */
  readonly turn: Turn
  /** Reserves memory for an external engine's documents, through the commit, which loads them again. */
  readonly holding: Holding | undefined
  readonly retries: RetryState
}

/** What a call has learned in its earlier rounds. */
export class RetryState {
  rounds = 0
  /** The number of commits that the store has rejected for a reason other than a conflict. */
  refusals = 0
  /** A rejected commit stores no outcome, so a duplicate of its log entry may still succeed. */
  mayCommitLate = false
  /** Whether the call may join a group commit (`sharedCommits.ts`). */
  mayShare = true
  /** Whether a serial round could not be appended. */
  hasLeftSerial = false
  /** How often the writes that a serial round has seen or made have failed to commit. */
  lostSlots = 0
  /** The number of runs that have only loaded documents for the next, since it last left the serial order. */
  loadingRuns = 0
  /** The time from the first pause of the last run to its end. */
  pausedMs = 0
  losses = noLosses
  /** Whether the replica has all writes that were acknowledged before the request began. */
  isCurrent = false
  hasLookupFailed = false
  /** Whether a search for missing defaults has found none to store. */
  hasAllDefaults = false
  /** Lowered if the outcome was too large with longer pages. */
  pageMaxBytes: number | undefined
}

export interface Round {
  readonly call: Call
  /** Precedes the mutation in its log entry. */
  readonly fence: ReadonlyArray<Mutation>
}

/** A run of the handler that has ended. */
export interface Ran {
  readonly tx: Transaction
  readonly exit: Exit.Exit<unknown, unknown>
}

export type ReplyOrRetry = Effect.Effect<Effect.Effect<unknown, unknown> | Retry, WrappedRpcError>
