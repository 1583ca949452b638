/**
 * Implements `SimClient`. It records calls and results for the checks, and tracks pending calls so that the
 * report can name a stalled one (SIM2).
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { History } from "../checker/History.ts"
import type { SimKernel } from "../kernel/SimKernel.ts"
import { type Journal, textOf } from "./Journal.ts"
import type { SimClient } from "./Program.ts"

/** A client's call, or round (one repetition of `SimClient.untilEnd`), that is in progress. */
export interface PendingCall {
  readonly client: string
  readonly what: string
  readonly sinceMs: number
}

export class HistoryRecorder<Input, Output> {
  readonly history = new History<Input, Output>()
  readonly pending = new Set<PendingCall>()
  /** When true, `untilEnd` starts no further round. */
  isEnding = false
  /** The highest number of rounds that any client has begun. */
  roundsBegun = 0
  private readonly kernel: SimKernel
  private readonly journal: Journal
  /** The maximum number of `untilEnd` rounds per client. */
  private readonly roundsMax: number

  constructor(kernel: SimKernel, journal: Journal, roundsMax: number) {
    this.kernel = kernel
    this.journal = journal
    this.roundsMax = roundsMax
  }

  client(name: string, number: number, nodes: ReadonlyArray<string>): SimClient<Input, Output> {
    return {
      name,
      number,
      nodes,
      history: () => this.history.operations,
      call: (input, operation, isRefused = isNeverRefused) =>
        Effect.suspend(() => {
          const call = this.history.call(name, input)
          const what = textOf(input)
          this.journal.add(name, `calls ${what}`)
          return this.trackPending(name, what, operation).pipe(
            Effect.onExit((exit) =>
              Effect.sync(() => {
                if (Exit.isSuccess(exit)) call.returned(exit.value)
                else if (failedWith(exit, isRefused)) call.refused()
                else call.lost()
                this.journal.add(name, `${what} -> ${describeExit(exit)}`)
              })
            )
          )
        }),
      untilEnd: (round) => {
        let rounds = 0
        return Effect.suspend(() => {
          rounds++
          this.roundsBegun = Math.max(this.roundsBegun, rounds)
          return this.trackPending(name, "a round", round)
        }).pipe(
          Effect.repeat({ while: () => !this.isEnding && rounds < this.roundsMax }),
          Effect.when(Effect.sync(() => !this.isEnding && this.roundsMax > 0)),
          Effect.asVoid
        )
      }
    }
  }

  private trackPending<A, E, R>(client: string, what: string, effect: Effect.Effect<A, E, R>) {
    const pending: PendingCall = { client, what, sinceMs: this.kernel.nowMs }
    this.pending.add(pending)
    return Effect.ensuring(
      effect,
      Effect.sync(() => this.pending.delete(pending))
    )
  }
}

const isNeverRefused = () => false

const failedWith = <E>(
  exit: Exit.Failure<unknown, E>,
  predicate: (error: E) => boolean
): boolean => {
  const [reason, ...others] = exit.cause.reasons
  return others.length === 0 && reason?._tag === "Fail" && predicate(reason.error)
}

const describeExit = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isSuccess(exit)
    ? textOf(exit.value)
    : exit.cause.reasons
        .map((reason) =>
          reason._tag === "Fail"
            ? textOf(reason.error)
            : reason._tag === "Die"
              ? textOf(reason.defect)
              : "interrupted"
        )
        .join(", ")
