/** A run of a mutation's handler that has ended. Computes each fact of `pure/EndPolicy.ts` when it is asked for. */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { Turn } from "@distri/database/caller/direct/turns"
import { hasSessionEnded } from "@distri/rpc/request/denial"
import { Redirect } from "@distri/rpc/request/RequestContext"
import { noRoom } from "../meter.ts"
import { canAppend, canCommit, isLarge } from "../transaction/batch.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import type { Call } from "./call.ts"
import { lacksRoom } from "./commit.ts"
import { keyOfRead } from "./hotKeys.ts"
import * as Outcomes from "./outcomes.ts"
import type { Facts } from "./pure/EndPolicy.ts"

export class EndedRun implements Facts {
  readonly tx: Transaction
  readonly exit: Exit.Exit<unknown, unknown>
  readonly lacksTraces: boolean
  readonly #call: Call
  readonly #turn: Turn
  #ending: Outcomes.Ending | undefined

  /** `turn` is that of the call, or of its group. */
  constructor(
    call: Call,
    turn: Turn,
    tx: Transaction,
    exit: Exit.Exit<unknown, unknown>,
    lacksTraces: boolean
  ) {
    this.#call = call
    this.#turn = turn
    this.tx = tx
    this.exit = exit
    this.lacksTraces = lacksTraces
  }

  get ending(): Outcomes.Ending {
    return (this.#ending ??= Outcomes.encode(this.#call.service, this.#call.id, this.exit))
  }

  get redirect(): Redirect | undefined {
    const error = Exit.isFailure(this.exit) ? Cause.squash(this.exit.cause) : undefined
    return error instanceof Redirect ? error : undefined
  }

  /** The hot key whose group the call would join. */
  get groupKey(): string | undefined {
    const { hotKeys, sharing } = this.#call.node
    const { stoppedAt } = this.tx
    return stoppedAt ? keyOfRead(stoppedAt) : hotKeys.writtenBy(this.tx).find(sharing.isShared)
  }

  get hasPaused() {
    return this.tx.run.hasPaused
  }
  get hasOnlyLoaded() {
    const { options, run } = this.tx
    return options.external !== undefined && run.meter.readingMs !== undefined && !run.pausesItself
  }
  get wasOvertaken() {
    return this.tx.options.external?.isOvertaken() === true
  }
  get loadingRuns() {
    return this.#call.retries.loadingRuns
  }
  get wasStopped() {
    return this.tx.stoppedAt !== undefined
  }
  get lacksMemory() {
    return this.tx.overloaded === noRoom
  }
  get lacksRoom() {
    return lacksRoom(this.#call, this.exit)
  }
  get isOverloaded() {
    return this.tx.overloaded !== undefined
  }
  get isRedirected() {
    return this.redirect !== undefined
  }
  get hasSessionEnded() {
    return hasSessionEnded(this.exit)
  }
  get hadSessionEnded() {
    return this.#call.retries.hasLookupFailed
  }
  get lacksDefaults() {
    return this.tx.missingDefaults(this.exit) !== undefined && !this.#call.retries.hasAllDefaults
  }

  get hasSucceeded() {
    return this.ending.outcome.kind === "success"
  }
  get isOutcomeTooLarge() {
    return this.ending.isTooLarge === true
  }
  get hasPages() {
    return this.tx.meter.largestPageBytes > 0
  }
  get hasWrites() {
    return this.tx.writes.length > 0
  }
  get canCommit() {
    return canCommit(this.tx)
  }
  get canAppend() {
    return canAppend(this.tx)
  }
  get isLarge() {
    return isLarge(this.tx)
  }
  get isCurrent() {
    return this.#call.retries.isCurrent
  }

  get readsHotKey() {
    const { node, turn } = this.#call
    return node.hotKeys.concern(turn) && node.hotKeys.readBy(this.tx).length > 0
  }
  get writesGroupKey() {
    const call = this.#call
    const { hotKeys, sharing } = call.node
    return hotKeys.concern(call.turn) && sharing.admits(call) && this.groupKey !== undefined
  }
  get writesReservedKey() {
    return this.#call.node.hotKeys.mustYield(this.#turn, this.tx)
  }
}
