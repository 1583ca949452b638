/**
 * Sends the mutations of a page so that they take effect in their order, without a round trip for each (UI6).
 *
 * The first is an ordinary call, which waits for a connection and retries. The others *follow*: each is sent once,
 * and names the one before it. The gateway runs it after that one, or refuses it (`websocket/chain.ts`). A refused
 * or lost follower is sent again when an earlier call has ended.
 */
import { UnknownOutcome } from "@distri/rpc/calls/CallError"
import { isLackOfRoom } from "@distri/rpc/request/refusedValues"
import type { Countdown } from "@distri/rpc/calls/timeouts"
import type { Position } from "@distri/rpc/request/Position"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { isCallError, isTransient } from "../callErrors.ts"

export interface Call<A, E> extends Countdown {
  /** Whether it may be on its way together with others. */
  readonly canPipeline: () => boolean
  /** Runs once the call has its position, and returns the function that sends it. */
  readonly prepare: Effect.Effect<(position: Position) => Effect.Effect<A, E>>
}

interface Entry {
  readonly seq: number
  /** Whether it is on its way, so that the next may follow. */
  leads: boolean
  /** Completes when another call has ended. */
  progress: Deferred.Deferred<void>
}

/** The most calls on their way. Each takes one of the gateway's places while it waits. */
const windowMax = 64
const resendAfterMs = 250

export class Outbox {
  #page: string | undefined
  #seq = 0
  readonly #entries: Array<Entry> = []

  /** The `page` of the first call names the outbox for good. */
  send<A, E>(page: string, call: Call<A, E>) {
    this.#page ??= page
    return Effect.acquireUseRelease(
      Effect.sync(() => this.#add()),
      (entry) => this.#deliver(entry, call),
      (entry) => Effect.sync(() => this.#remove(entry))
    )
  }

  #add(): Entry {
    const entry = { seq: ++this.#seq, leads: false, progress: Deferred.makeUnsafe<void>() }
    this.#entries.push(entry)
    return entry
  }

  #remove(entry: Entry): void {
    this.#entries.splice(this.#entries.indexOf(entry), 1)
    for (const { progress } of this.#entries.slice(0, windowMax))
      Deferred.doneUnsafe(progress, Exit.void)
  }

  #deliver<A, E>(entry: Entry, { canPipeline, leftMs, notSent, prepare, within }: Call<A, E>) {
    return Effect.gen({ self: this }, function* () {
      const send = yield* within(prepare)
      let unknown: UnknownOutcome | undefined
      while (leftMs() > 0) {
        entry.progress = Deferred.makeUnsafe()
        const at = this.#entries.indexOf(entry)
        const before = this.#entries[at - 1]
        if (before === undefined || (before.leads && at < windowMax && canPipeline())) {
          entry.leads = canPipeline()
          const position = { page: this.#page!, seq: entry.seq, after: before?.seq ?? 0 }
          const result = yield* Effect.result(send(position))
          entry.leads = false
          if (Result.isSuccess(result)) return result.success
          const error = result.failure
          if (error instanceof UnknownOutcome) unknown ??= error
          else if (before === undefined || !isTransient(error))
            return yield* Effect.fail(unknown && isOfAttempt(error) ? unknown : error)
        }
        const waitMs = Math.min(leftMs(), before ? Infinity : resendAfterMs)
        yield* Effect.timeoutOption(Deferred.await(entry.progress), waitMs)
      }
      return yield* Effect.fail(unknown ?? notSent())
    })
  }
}

/** Such an error says nothing of an earlier attempt, which may have taken effect. */
const isOfAttempt = (error: unknown) =>
  isCallError(error) && (error._tag !== "ServiceFailed" || isLackOfRoom(error.code))
